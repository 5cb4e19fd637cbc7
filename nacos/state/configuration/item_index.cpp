#include "nacos/state/configuration/item_index.hpp"

#include <boost/multi_index/identity.hpp>
#include <boost/multi_index/ranked_index.hpp>
#include <boost/multi_index_container.hpp>
#include <utility>

#include "nacos/state/configuration/configuration_state.hpp"

namespace troupe::processors::config {

struct item_index::ranked_names {
  using by_name = boost::multi_index::ranked_unique<boost::multi_index::identity<std::string>>;
  boost::multi_index_container<std::string, boost::multi_index::indexed_by<by_name>> all;
};

item_index::item_index() : names_(std::make_unique<ranked_names>()) {}
item_index::~item_index() = default;

std::optional<item_index::position> item_index::locate(std::string_view prefix,
                                                       std::uint64_t offset) const {
  const auto by_prefix = [size = prefix.size()](std::string_view a, std::string_view b) {
    return a.substr(0, size) < b.substr(0, size);
  };
  const std::scoped_lock lock(mutex_);
  if (!is_loaded_) return std::nullopt;
  const auto [first, end] = names_->all.equal_range_rank(prefix, by_prefix);
  position found{end - first, {}};
  if (offset < found.total) found.name = *names_->all.nth(first + offset);
  return found;
}

void item_index::items_begin() {
  const std::scoped_lock lock(mutex_);
  is_loaded_ = false;
  names_->all.clear();
}

void item_index::item_put(const item_key& key, std::string_view /*md5*/) {
  auto name = joined(key);
  const std::scoped_lock lock(mutex_);
  names_->all.insert(std::move(name));
}

void item_index::item_erased(const item_key& key) {
  const auto name = joined(key);
  const std::scoped_lock lock(mutex_);
  names_->all.erase(name);
}

void item_index::items_loaded() {
  const std::scoped_lock lock(mutex_);
  is_loaded_ = true;
}

}  // namespace troupe::processors::config
