#include "durable/testing/replica_comparison.hpp"

namespace troupe::durable {
namespace {

std::size_t text_hash(std::string_view text) {
  return std::hash<std::string_view>{}(text);
}

std::size_t combined(std::size_t first, std::size_t second) {
  return (first ^ (first >> 29U)) * 0x100000001b3ULL + second;
}

}  // namespace

void recording_batch::put(std::string_view key, std::string_view value) {
  value_hashes_[std::string(key)] = text_hash(value);
  if (copies_ != nullptr) (*copies_)[std::string(key)] = std::string(value);
  target_.put(key, value);
}

void recording_batch::erase(std::string_view key) {
  value_hashes_[std::string(key)] = 0;
  if (copies_ != nullptr) (*copies_)[std::string(key)] = std::nullopt;
  target_.erase(key);
}

std::size_t recording_batch::hash() const {
  std::size_t all = 0;
  for (const auto& [key, value] : value_hashes_) {
    all = combined(combined(all, text_hash(key)), value);
  }
  return all;
}

written_rows recording_batch::rows() const {
  written_rows all;
  for (const auto& [key, hash] : value_hashes_) all[key] = target_.get(key);
  return all;
}

std::string replica_comparison::compare(applier by, const command& entry, const reply& replied,
                                        std::size_t writes_hash) {
  // A rejection undoes the writes. Its text is for people, and may differ.
  const run now{by, entry.version, replied.success ? writes_hash : 0,
                replied.success ? text_hash(replied.data) : static_cast<std::size_t>(replied.code)};
  const run& first = first_runs_.try_emplace(entry.index.value(), now).first->second;
  const char* different = nullptr;
  if (first.reply_hash != now.reply_hash) different = "responses";
  if (first.writes_hash != now.writes_hash) different = "writes";
  if (first.version != now.version) different = "versions";
  if (different == nullptr) return {};
  return std::string("the ") + different + " of entry " + to_string(entry.index) +
         " differ between node " + std::to_string(first.by.node) + " and " +
         (first.by.node == by.node ? "its replay" : "node " + std::to_string(by.node));
}

}  // namespace troupe::durable
