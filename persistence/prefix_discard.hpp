// prefix_discard: deletes all keys with a prefix, in constant time if the batch supports that.
// Independent of how a batch stores its changes.
#pragma once

#include <string_view>

#include "troupe/processor.hpp"

namespace troupe::persistence {

/// An additional base class for a state_batch.
class discards_prefixes {
 public:
  /// See discard_prefix().
  virtual void discard(std::string_view prefix) = 0;

 protected:
  ~discards_prefixes() = default;
};

/// Erases the keys one by one. They may be written again.
inline void erase_prefix(state_batch& batch, std::string_view prefix) {
  batch.scan(prefix, {}, [&](std::string_view key, std::string_view /*value*/) {
    batch.erase(key);
    return true;
  });
}

/// No key with this prefix may ever be written again: a later write could be lost. It costs a flush
/// and some compactions, so use erase_prefix() for a few thousand keys.
inline void discard_prefix(state_batch& batch, std::string_view prefix) {
  auto* const in_bulk = dynamic_cast<discards_prefixes*>(&batch);
  in_bulk != nullptr ? in_bulk->discard(prefix) : erase_prefix(batch, prefix);
}

}  // namespace troupe::persistence
