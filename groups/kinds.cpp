#include "troupe/kinds.hpp"

#include <set>
#include <utility>

#include "actors/callback.hpp"
#include "actors/watched_future.hpp"
#include "codec/catalog.hpp"
#include "codec/group_name.hpp"

namespace troupe {
namespace {

group_catalog::listed page_in(const result& replied) {
  if (!replied) return raft::unexpected(replied.error());
  auto page = codec::decode_catalog_page(replied->data.view());
  if (!page) return raft::unexpected(error{error_code::invalid_argument, page.error().what, {}});
  auto next = page->has_more && !page->groups.empty() ? page->groups.back() : std::string{};
  return group_page{std::move(page->groups), std::move(next)};
}

completion with_identity(std::function<void(group_catalog::identified)> done) {
  return [done = std::move(done)](const result& r) {
    if (!r) return actors::call_back(done, group_catalog::identified(raft::unexpected(r.error())));
    const auto [name, id] = codec::split_exact_name(r->data.view());
    const bool created = r->index == codec::index_if_created;
    actors::call_back(done,
                      group_catalog::identified(group_identity{std::string(name), id, created}));
  };
}

}  // namespace

std::string group_identity::exact_name() const {
  return codec::exact_group_name(name, id);
}

void group_catalog::change(const codec::catalog_request& request, std::chrono::milliseconds timeout,
                           std::function<void(error)> done) {
  ask_catalog(request, timeout, [done = std::move(done)](const result& r) {
    actors::call_back(done, r ? error{} : r.error());
  });
}

void group_catalog::create_group(const std::string& group, std::function<void(error)> done) {
  create_group(group, group_change_timeout, std::move(done));
}

void group_catalog::create_group(const std::string& group, std::chrono::milliseconds timeout,
                                 std::function<void(error)> done) {
  change({codec::catalog_action::create, group}, timeout, std::move(done));
}

std::future<error> group_catalog::create_group(const std::string& group,
                                               std::chrono::milliseconds timeout) {
  return watched_future::of<error>([&](const auto& done) { create_group(group, timeout, done); });
}

void group_catalog::find_or_create_group(const std::string& group,
                                         std::chrono::milliseconds timeout,
                                         std::function<void(identified)> done) {
  ask_catalog({codec::catalog_action::create, group}, timeout, with_identity(std::move(done)));
}

std::future<group_catalog::identified> group_catalog::find_or_create_group(
    const std::string& group, std::chrono::milliseconds timeout) {
  return watched_future::of<identified>(
      [&](const auto& done) { find_or_create_group(group, timeout, done); });
}

void group_catalog::create_new_group(const std::string& group, const std::string& idempotency_key,
                                     std::chrono::milliseconds timeout,
                                     std::function<void(identified)> done) {
  ask_catalog({.action = codec::catalog_action::create_new, .name = group, .key = idempotency_key},
              timeout, with_identity(std::move(done)));
}

std::future<group_catalog::identified> group_catalog::create_new_group(
    const std::string& group, const std::string& idempotency_key,
    std::chrono::milliseconds timeout) {
  return watched_future::of<identified>(
      [&](const auto& done) { create_new_group(group, idempotency_key, timeout, done); });
}

void group_catalog::find_group(const std::string& group, std::chrono::milliseconds timeout,
                               std::function<void(identified)> done) {
  ask_catalog({codec::catalog_action::find, group}, timeout, with_identity(std::move(done)));
}

std::future<group_catalog::identified> group_catalog::find_group(
    const std::string& group, std::chrono::milliseconds timeout) {
  return watched_future::of<identified>(
      [&](const auto& done) { find_group(group, timeout, done); });
}

void group_catalog::remove_group(const std::string& group, std::function<void(error)> done) {
  remove_group(group, group_change_timeout, std::move(done));
}

void group_catalog::remove_group(const std::string& group, std::chrono::milliseconds timeout,
                                 std::function<void(error)> done) {
  change({codec::catalog_action::remove, group}, timeout, std::move(done));
}

std::future<error> group_catalog::remove_group(const std::string& group,
                                               std::chrono::milliseconds timeout) {
  return watched_future::of<error>([&](const auto& done) { remove_group(group, timeout, done); });
}

void group_catalog::place_kind(const std::string& kind, const kind_placement& wanted,
                               std::chrono::milliseconds timeout, std::function<void(error)> done) {
  const std::set<std::string> zones(wanted.zones.begin(), wanted.zones.end());
  change({.action = codec::catalog_action::place,
          .name = kind,
          .layout = {wanted.replicas, {zones.begin(), zones.end()}, wanted.one_per_zone}},
         timeout, std::move(done));
}

std::future<error> group_catalog::place_kind(const std::string& kind, const kind_placement& wanted,
                                             std::chrono::milliseconds timeout) {
  return watched_future::of<error>(
      [&](const auto& done) { place_kind(kind, wanted, timeout, done); });
}

void group_catalog::set_quota(const std::string& name, const quota& wanted,
                              std::chrono::milliseconds timeout, std::function<void(error)> done) {
  change({.action = codec::catalog_action::set_quota, .name = name, .limits = wanted}, timeout,
         std::move(done));
}

std::future<error> group_catalog::set_quota(const std::string& name, const quota& wanted,
                                            std::chrono::milliseconds timeout) {
  return watched_future::of<error>(
      [&](const auto& done) { set_quota(name, wanted, timeout, done); });
}

void group_catalog::list_groups(const std::string& kind, const group_list_options& options,
                                std::function<void(listed)> done) {
  ask_catalog({codec::catalog_action::list, kind, options.after, options.limit}, options.timeout,
              [done = std::move(done)](const result& r) { actors::call_back(done, page_in(r)); });
}

std::future<group_catalog::listed> group_catalog::list_groups(const std::string& kind,
                                                              const group_list_options& options) {
  return watched_future::of<listed>([&](const auto& done) { list_groups(kind, options, done); });
}

}  // namespace troupe
