// item_index: the names of all configurations, in key order and with their positions. A search uses
// it to find its page and its total without visiting the other pages. It is derived from the state
// and not stored. Independent of records and contents.
//
// Thread-safe. Limit: configuration_limits::items_max names, each with about 70 bytes of overhead.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "nacos/state/configuration/configuration_observer.hpp"

namespace troupe::processors::config {

class item_index final : public configuration_observer {
 public:
  item_index();
  ~item_index() override;

  struct position {
    std::uint64_t total = 0;  ///< of the names with the prefix
    std::string name;         ///< empty if the offset is not below the total
  };
  /// The name at `offset` among those that start with `prefix`. Names are in the form of joined().
  /// Returns nothing until the state is loaded.
  [[nodiscard]] std::optional<position> locate(std::string_view prefix, std::uint64_t offset) const;

  void items_begin() override;
  void item_put(const item_key& key, std::string_view md5) override;
  void item_erased(const item_key& key) override;
  void items_loaded() override;
  void committed() override {}

 private:
  struct ranked_names;

  mutable std::mutex mutex_;
  std::unique_ptr<ranked_names> names_;
  bool is_loaded_ = false;
};

}  // namespace troupe::processors::config
