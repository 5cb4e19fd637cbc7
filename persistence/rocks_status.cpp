// rocks_status: see the header.
#include "persistence/rocks_status.hpp"

#include <rocksdb/status.h>

#include <string>

namespace troupe::persistence {
namespace {

/// RocksDB has no codes for these: the system's own words stand in its text.
bool names_shortage(const std::string& text) {
  return text.find(no_descriptors_text) != std::string::npos ||
         text.find("Cannot allocate memory") != std::string::npos;
}

status_code code_of(const rocksdb::Status& outcome, const std::string& text) {
  if (outcome.IsIncomplete()) {
    return status_code::stalled;
  }
  // The store is closing or has failed to open, so this is no reason to stop the node.
  if (text.find(descriptor_wait_ended) != std::string::npos) {
    return status_code::lacking;
  }
  // After such an error RocksDB writes nothing until it is opened again, whatever the cause was.
  if (outcome.IsIOError() && !outcome.IsPathNotFound() &&
      outcome.severity() >= rocksdb::Status::kFatalError) {
    return status_code::io_error;
  }
  if (outcome.IsNoSpace() || text.find("No space left") != std::string::npos ||
      text.find("Disk quota exceeded") != std::string::npos) {
    return status_code::no_space;
  }
  if (outcome.IsMemoryLimit() || names_shortage(text)) {
    return status_code::lacking;
  }
  // RocksDB has no code of its own for a held lock; both of its texts name the LOCK file.
  if (outcome.IsIOError() && text.find("lock ") != std::string::npos &&
      text.find("LOCK") != std::string::npos) {
    return status_code::locked;
  }
  // A file that was there: nothing of ours asks for others.
  if (outcome.IsCorruption() || outcome.IsPathNotFound()) {
    return status_code::corrupt;
  }
  return status_code::io_error;
}

}  // namespace

status to_status(const rocksdb::Status& outcome, std::string_view doing, std::string_view path) {
  if (outcome.ok()) {
    return {};
  }
  const std::string text = outcome.ToString();
  std::string message(doing);
  message.append(" ").append(path).append(": ").append(text);
  const status_code code = code_of(outcome, text);
  if (code == status_code::locked) {
    message += "; another process uses it: stop that process or give another directory";
  }
  return {code, std::move(message)};
}

}  // namespace troupe::persistence
