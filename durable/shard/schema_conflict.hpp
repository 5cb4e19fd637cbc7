// schema_conflict: the exception with which a shard holds an entry back. Independent of what the
// conflict is.
#pragma once

#include <new>
#include <stdexcept>
#include <string>

namespace troupe::durable {

/// A replica with the wrong program must neither apply nor reject an entry, because the others may
/// do the opposite. Only a lack of resources makes the node hold an entry back.
class schema_conflict final : public std::bad_alloc {
 public:
  explicit schema_conflict(const std::string& message) : message_(message) {}
  [[nodiscard]] const char* what() const noexcept override { return message_.what(); }

 private:
  std::runtime_error message_;  ///< can be copied without throwing
};

}  // namespace troupe::durable
