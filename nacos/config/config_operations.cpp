#include "nacos/config/config_operations.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "codec/feature.hpp"
#include "http/dialect/request_guarantees.hpp"
#include "processors/configuration.hpp"
#include "processors/md5.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;

/// The texts of `what` point into the call, `storage`, `md5` and `type`.
struct publication {
  caller by;
  std::shared_ptr<const void> storage;
  cfg::publish what;
  std::string md5;
  std::string type;
};
using publication_ptr = std::shared_ptr<publication>;
using publish_callback = std::function<void(bool published)>;

/// Unlike a release, this command creates no configuration when a digest is expected. It does not
/// keep the stored type, so that is read first.
void replace_existing(config_centre& centre, const publication_ptr& p, publish_callback then) {
  const auto propose = [centre = centre.shared_from_this(), p, then = std::move(then)] {
    centre->propose(p->by, cfg::encode(p->what),
                    [then](const cfg::write_reply& done) { then(done.done); });
  };
  if (!p->what.type.empty()) return propose();
  centre.ask<cfg::get_reply>(p->by, consistency::linearizable, cfg::encode(cfg::get{p->what.key}),
                             cfg::decode_get_reply, [p, propose](const cfg::get_reply& found) {
                               p->type = found.item ? found.item->type : cfg::type_default;
                               p->what.type = p->type;
                               propose();
                             });
}

/// A configuration has at most one beta release, whatever its addresses.
constexpr cfg::audience any_beta{cfg::audience_kind::beta, "*"};

using read_callback = std::function<void(const read_config&)>;

read_config read_of(const config_cache::entry& cached) {
  return {cached.found, {}, true, cached.content_json};
}

/// Clients drop their copy of a configuration that is reported as missing. So only a client that
/// asked for a local read learns that from a node that may be behind.
read_callback unless_missing_locally(const caller& by, const read_request& r, read_callback then) {
  if (r.wanted) return then;
  return [by, then = std::move(then)](const read_config& read) {
    if (read.found.item || read.is_agreed) return then(read);
    by.refuse(not_caught_up("no leader has confirmed that the configuration does not exist"));
  };
}

void query_config(config_centre& centre, const caller& by, const read_request& r,
                  std::chrono::milliseconds waited, read_callback then) {
  centre.get(
      by, r.wanted, r.key,
      [centre = centre.shared_from_this(), by, then = std::move(then)](const cfg::get_reply& found,
                                                                       bool is_agreed) {
        if (found.item || is_agreed) return then({found, {}, is_agreed});
        centre->when_current(by, [then] { then({}); });
      },
      waited);
}

void read_release(config_centre& centre, const caller& by, const read_request& r,
                  std::string_view name, bool is_agreed, read_callback then) {
  centre.ask<cfg::release_reply>(
      by, consistency::local, cfg::encode(cfg::get_release{r.key, name}), cfg::decode_release_reply,
      [centre = centre.shared_from_this(), by, r, then = std::move(then),
       is_agreed](const cfg::release_reply& got) {
        if (got.release) {
          then({{got.release->item, got.content}, got.release->to, is_agreed});
        } else if (!trimmed(r.tag).empty()) {
          then({{}, {}, is_agreed});
        } else {  // removed in the meantime
          read_config_of(*centre, by, r, then);
        }
      });
}

/// Caches the configuration unless it has gray releases, since those depend on the reader.
void read_from_group(config_centre& centre, const caller& by, const read_request& r,
                     std::chrono::milliseconds waited, read_callback then) {
  auto key = config_key(r.key);
  const auto version = centre.table().cache().version_of(key);
  query_config(centre, by, r, waited,
               [centre = centre.shared_from_this(), by, r, key = std::move(key), version,
                then = unless_missing_locally(by, r, std::move(then))](const read_config& read) {
                 // The table shows everything that was applied before the reply arrived.
                 const auto& table = centre->table();
                 const auto tag = trimmed(r.tag);
                 if (tag.empty() && read.is_agreed && !table.has_releases(key)) {
                   const auto cached = table.cache().put(key, version, read.found);
                   return then(cached ? read_of(*cached) : read);
                 }
                 const auto name = tag.empty() ? table.release_for(key, r.reader)
                                               : cfg::name_of({cfg::audience_kind::tag, tag});
                 if (name.empty()) return then(read);
                 read_release(*centre, by, r, name, read.is_agreed, then);
               });
}

}  // namespace

cfg::source config_source_of(const exchange& call, std::string_view claimed_user) {
  const std::string_view signed_in = call.user();
  return {call.request().client_address(), signed_in.empty() ? claimed_user : signed_in};
}

void publish_config(config_centre& centre, const caller& by, const publish_request& r,
                    publish_callback then) {
  const auto what = validate_publication(r);
  if (!what) return by.refuse(what.error());
  const auto to = validate_audience(r);
  if (!to) return by.refuse(to.error());
  if (r.must_exist && (!what->expected_md5 || to->kind != cfg::audience_kind::everybody)) {
    return by.refuse(invalid(std::string(if_match_header) +
                             ": needs an MD5, and cannot be used with betaIps or tag"));
  }
  const auto p = std::make_shared<publication>(
      publication{by, r.storage, *what, processors::md5_hex(what->content), {}});
  p->what.md5 = p->md5;
  p->what.source = config_source_of(*by.call, r.user);
  p->what.stamp = centre.next_stamp();
  if (r.must_exist) return replace_existing(centre, p, std::move(then));
  centre.propose(by, cfg::encode(cfg::release{p->what, *to}),
                 [then = std::move(then)](const cfg::write_reply& done) { then(done.done); });
}

void describe_config(config_centre& centre, const caller& by, const publish_request& r,
                     publish_callback then) {
  const auto key = validate_key(r.name);
  if (!key) return by.refuse(key.error());
  centre.get(
      by, consistency::linearizable, *key,
      [centre = centre.shared_from_this(), by, r, then = std::move(then)](
          const cfg::get_reply& found, bool) {
        if (!found.item) {
          return by.refuse({404, nacos_code::resource_not_found, std::string(config_not_found)});
        }
        publish_request same;
        same.name = r.name;
        same.description = r.description;
        same.tags = r.tags;
        same.user = r.user;
        same.client_address = r.client_address;
        same.content = found.content;
        same.encrypted_key = found.item->encrypted_key;
        same.expected_md5 = found.item->md5;
        auto what = validate_publication(same);
        if (!what) return by.refuse(what.error());
        what->type = found.item->type;
        what->md5 = found.item->md5;
        what->source = config_source_of(*by.call, r.user);
        what->stamp = centre->next_stamp();
        centre->propose(by, cfg::encode(*what),
                        [then](const cfg::write_reply& done) { then(done.done); });
      });
}

void remove_config(config_centre& centre, const caller& by, const remove_request& r,
                   std::function<void()> then) {
  const auto source = config_source_of(*by.call, r.user);
  const auto tag = trimmed(r.tag);
  if (!r.is_beta && tag.empty()) {
    return centre.propose(by, cfg::encode(cfg::remove{r.key, source, centre.next_stamp()}),
                          [then = std::move(then)](const cfg::write_reply&) { then(); });
  }
  const auto of = r.is_beta ? any_beta : cfg::audience{cfg::audience_kind::tag, tag};
  centre.propose(by, cfg::encode(cfg::release_remove{r.key, of, source, centre.next_stamp()}),
                 [then = std::move(then)](const cfg::write_reply&) { then(); });
}

void remove_matching_config(config_centre& centre, const caller& by, const remove_request& r,
                            std::string_view expected_md5, const std::function<void(bool)>& then) {
  if (expected_md5.empty() || expected_md5.size() > cfg::md5_bytes || r.is_beta ||
      !trimmed(r.tag).empty()) {
    return by.refuse(invalid(std::string(if_match_header) +
                             ": needs an MD5, and cannot be used with beta or tag"));
  }
  const auto self = centre.shared_from_this();
  const auto send = [self, by, then](const std::string& command) {
    self->propose(by, command, [then](const cfg::write_reply& done) { then(done.done); });
  };
  const cfg::remove plain{r.key, config_source_of(*by.call, r.user), centre.next_stamp()};
  const std::function<void()> in_one_command =
      [send, command = cfg::encode(cfg::remove_matching{plain, expected_md5})] { send(command); };
  // Below level 8, a publication between the read and the command is removed too.
  const std::function<void()> after_a_read =
      [self, by, then, send, query = cfg::encode(cfg::get{r.key}), command = cfg::encode(plain),
       md5 = std::string(expected_md5)] {
        self->ask<cfg::get_reply>(by, consistency::linearizable, query, cfg::decode_get_reply,
                                  [then, send, command, md5](const cfg::get_reply& found) {
                                    const bool differs = found.item && found.item->md5 != md5;
                                    differs ? then(false) : send(command);
                                  });
      };
  const std::string name(processors::configuration::group_name);
  centre.view()->status_of(name, [by, name, in_one_command, after_a_read](const node_status& node) {
    const bool has_command = std::ranges::any_of(node.groups, [&name](const auto& one) {
      return one.name == name && codec::supports(one.level, codec::feature::conditional_removals);
    });
    by.call->post(has_command ? in_one_command : after_a_read);
  });
}

void find_config(config_centre& centre, const caller& by, const read_request& r,
                 std::function<void(const read_config&)> then) {
  query_config(centre, by, r, {}, unless_missing_locally(by, r, std::move(then)));
}

void read_config_of(config_centre& centre, const caller& by, const read_request& r,
                    std::function<void(const read_config&)> then) {
  const bool is_ordinary = !r.wanted && trimmed(r.tag).empty();
  auto cached = is_ordinary ? centre.table().cache().find(config_key(r.key)) : nullptr;
  if (!cached) return read_from_group(centre, by, r, {}, std::move(then));
  centre.after_barrier(by.call,
                       [centre = centre.shared_from_this(), by, r, cached = std::move(cached),
                        then = std::move(then)](bool passed, std::chrono::milliseconds waited) {
                         if (passed && cached->at.is_current()) return then(read_of(*cached));
                         read_from_group(*centre, by, r, waited, then);
                       });
}

}  // namespace troupe::http
