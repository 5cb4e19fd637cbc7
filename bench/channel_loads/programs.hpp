// programs: the processor and the actor that bench/channels loads. Both count, so that a lost
// message or call fails the run. Independent of how they are loaded.
#pragma once

#include <cstdint>
#include <string>

#include "troupe/actor.hpp"
#include "troupe/processor.hpp"

namespace troupe::bench {

/// Every command writes one row. `>GROUP` also sends a command there, which is counted.
class relay final : public processor {
 public:
  reply apply(const command& entry, state_batch& batch) override {
    const auto text = entry.data.view();
    if (text.starts_with('>')) batch.send(text.substr(1), "a command of thirty-two bytes...");
    const auto* const key = entry.sender.empty() ? "commands" : "messages";
    batch.put(key, std::to_string(std::stoull(batch.get(key).value_or("0")) + 1));
    return reply::ok();
  }
  [[nodiscard]] reply query(std::string_view /*request*/, const state_view& view) const override {
    return reply::ok(view.get("messages").value_or("0"));
  }
};

struct visit {
  TROUPE_FIELDS(visit)
};

struct page {
  std::uint64_t visits = 0;
  TROUPE_FIELDS(page, visits)
  TROUPE_SHARD_SEPARATOR("/")
  using api = list<visit>;

  std::uint64_t on(context& /*c*/, visit /*m*/) { return ++visits; }
};

}  // namespace troupe::bench
