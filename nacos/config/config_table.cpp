#include "nacos/config/config_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "codec/big_endian.hpp"

namespace troupe::http {

namespace {

constexpr std::string_view digits = "0123456789abcdef";

std::string_view tenant_of(std::string_view key) {
  return key.substr(0, key.find('\0'));
}

using tenant_counts = std::map<std::string, std::size_t, std::less<>>;

void count_in(tenant_counts& all, std::string_view key, int change) {
  const auto tenant = tenant_of(key);
  auto found = all.find(tenant);
  if (found == all.end()) found = all.emplace(tenant, 0).first;
  found->second = change > 0 ? found->second + 1 : found->second - 1;
  if (found->second == 0) all.erase(found);
}

}  // namespace

std::string config_key(const processors::config::item_key& key) {
  std::string out;
  out.reserve(key.tenant.size() + key.config_group.size() + key.data_id.size() + 2);
  out.append(key.tenant).push_back('\0');
  out.append(key.config_group).push_back('\0');
  return out.append(key.data_id);
}

processors::config::item_key config_names(std::string_view key) {
  const auto first = key.find('\0');
  const auto second = key.find('\0', first + 1);
  return {key.substr(0, first), key.substr(first + 1, second - first - 1), key.substr(second + 1)};
}

config_table::digest config_table::parse(std::string_view md5) {
  digest out{};
  for (std::size_t i = 0; i < out.size() && 2 * i + 1 < md5.size(); ++i) {
    out[i] = static_cast<std::uint8_t>(digits.find(md5[2 * i]) << 4U | digits.find(md5[2 * i + 1]));
  }
  return out;
}

std::string config_table::text_of(const digest& d) {
  // As two numbers, which is faster than byte by byte: a listener asks for thousands at once.
  const auto* const bytes = reinterpret_cast<const char*>(d.data());
  return fmt::format("{:016x}{:016x}", codec::load_big_endian<std::uint64_t>(bytes),
                     codec::load_big_endian<std::uint64_t>(bytes + sizeof(std::uint64_t)));
}

const std::pair<const std::string, config_table::release>* config_table::find_release(
    std::string_view key, const processors::config::config_reader& who) const {
  if (released_.empty()) return nullptr;
  const auto found = released_.find(key);
  if (found == released_.end()) return nullptr;
  for (const auto& named : found->second) {
    if (processors::config::reaches(named.second.to(), who)) return &named;
  }
  return nullptr;
}

std::string config_table::md5(std::string_view key,
                              const processors::config::config_reader& who) const {
  const std::lock_guard lock(mutex_);
  if (const auto* own = find_release(key, who)) return text_of(own->second.md5);
  const auto found = standing_.find(key);
  return found == standing_.end() ? std::string() : text_of(found->second);
}

std::string config_table::release_for(std::string_view key,
                                      const processors::config::config_reader& who) const {
  const std::lock_guard lock(mutex_);
  const auto* own = find_release(key, who);
  return own == nullptr ? std::string() : own->first;
}

bool config_table::has_releases(std::string_view key) const {
  const std::lock_guard lock(mutex_);
  return released_.contains(key);
}

std::size_t config_table::size() const {
  const std::lock_guard lock(mutex_);
  return standing_.size();
}

std::size_t config_table::size(std::string_view tenant) const {
  const std::lock_guard lock(mutex_);
  const auto found = in_tenant_.find(tenant);
  return found == in_tenant_.end() ? 0 : found->second;
}

std::vector<std::string> config_table::keys(std::string_view tenant) const {
  constexpr std::size_t looked_at_once = 4'096;
  std::vector<std::string> out;
  std::size_t buckets = 0;
  for (std::size_t at = 0;;) {
    const std::lock_guard lock(mutex_);
    if (std::exchange(buckets, standing_.bucket_count()) != standing_.bucket_count()) {
      // All have another place now.
      out.clear();
      at = 0;
    }
    for (const auto end = std::min(at + looked_at_once, buckets); at < end; ++at) {
      for (auto each = standing_.begin(at); each != standing_.end(at); ++each) {
        if (config_names(each->first).tenant == tenant) out.push_back(each->first);
      }
    }
    if (at == buckets) return out;
  }
}

bool config_table::is_loaded() const {
  const std::lock_guard lock(mutex_);
  return loaded_;
}

void config_table::watch(std::function<void(const changed_keys&)> changed) {
  const std::lock_guard lock(mutex_);
  watchers_.push_back(std::move(changed));
}

void config_table::count(std::string_view key, int change) {
  count_in(in_tenant_, key, change);
}

void config_table::items_begin() {
  cache_.invalidate_all();
  loading_ = true;
  arriving_.clear();
  arriving_releases_.clear();
  news_.clear();
}

void config_table::item_put(const processors::config::item_key& key, std::string_view md5) {
  auto name = config_key(key);
  cache_.invalidate(name);  // also with the same digest: the type or the encrypted key may differ
  if (loading_) {
    arriving_.insert_or_assign(std::move(name), parse(md5));
    return;
  }
  const auto now = parse(md5);
  const std::lock_guard lock(mutex_);
  const auto [at, is_new] = standing_.try_emplace(name, now);
  if (is_new) count(name, 1);
  if (!is_new && at->second == now) return;
  at->second = now;
  news_.push_back(std::move(name));
}

void config_table::item_erased(const processors::config::item_key& key) {
  auto name = config_key(key);
  cache_.invalidate(name);
  const std::lock_guard lock(mutex_);
  if (standing_.erase(name) == 0) return;
  count(name, -1);
  news_.push_back(std::move(name));
}

void config_table::release_put(const processors::config::item_key& key,
                               const processors::config::audience& to, std::string_view md5) {
  auto name = config_key(key);
  release put{to.kind, std::string(to.who), parse(md5)};
  if (loading_) {
    arriving_releases_[std::move(name)].insert_or_assign(name_of(to), std::move(put));
    return;
  }
  const std::lock_guard lock(mutex_);
  released_[name].insert_or_assign(name_of(to), std::move(put));
  cache_.invalidate(name);
  news_.push_back(std::move(name));
}

void config_table::release_erased(const processors::config::item_key& key,
                                  const processors::config::audience& to) {
  auto name = config_key(key);
  const std::lock_guard lock(mutex_);
  const auto found = released_.find(name);
  if (found == released_.end() || found->second.erase(name_of(to)) == 0) return;
  if (found->second.empty()) released_.erase(found);
  news_.push_back(std::move(name));
}

/// Behind a snapshot what stands may differ in any way from what stood before. Readers wait for the
/// exchange alone: nobody else changes what they see.
void config_table::items_loaded() {
  changed_keys differing;
  for (const auto& [key, before] : standing_) {
    if (arriving_.find(key) == arriving_.end()) differing.push_back(key);
  }
  const auto differs_in = [&differing](const all_releases& these, const all_releases& those) {
    for (const auto& [key, all] : these) {
      const auto other = those.find(key);
      if (other == those.end() || other->second != all) differing.push_back(key);
    }
  };
  differs_in(released_, arriving_releases_);
  differs_in(arriving_releases_, released_);
  tenant_counts arriving_in;
  for (const auto& [key, now] : arriving_) {
    const auto before = standing_.find(key);
    if (before == standing_.end() || before->second != now) differing.push_back(key);
    count_in(arriving_in, key, 1);
  }
  {
    const std::lock_guard lock(mutex_);
    standing_.swap(arriving_);
    released_.swap(arriving_releases_);
    in_tenant_.swap(arriving_in);
    loaded_ = true;
    cache_.invalidate_all();
  }
  arriving_ = {};
  arriving_releases_ = {};
  loading_ = false;
  tell(differing);
}

void config_table::committed() {
  tell(std::exchange(news_, {}));
}

void config_table::tell(const changed_keys& keys) {
  if (keys.empty()) return;
  std::vector<std::function<void(const changed_keys&)>> watchers;
  {
    const std::lock_guard lock(mutex_);
    watchers = watchers_;
  }
  for (const auto& hear : watchers) hear(keys);
}

}  // namespace troupe::http
