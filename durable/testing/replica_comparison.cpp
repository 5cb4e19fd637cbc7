#include "durable/testing/replica_comparison.hpp"

namespace troupe::durable {

std::string replica_comparison::compare(applier by, const command& entry, const reply& replied,
                                        std::size_t writes_hash) {
  // A rejection undoes the writes. Its text is for people, and may differ.
  const auto reply_hash = replied.success ? std::hash<std::string>{}(replied.data)
                                          : static_cast<std::size_t>(replied.code);
  const run now{by, entry.version, replied.success ? writes_hash : 0, reply_hash};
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
