// programs: the processor and the actor that bench/interfaces loads. Independent of how they are
// loaded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "troupe/actor.hpp"
#include "troupe/processor.hpp"

namespace troupe::bench {

/// Rows whose keys have 16 bytes.
///   commands  KEY VALUE writes a row.   >KEY VALUE also sends that command to `receiver`.
///   queries   KEY gets a value.         >KEY scans it.       An empty one counts the messages.
class rows final : public processor {
 public:
  static constexpr std::size_t key_bytes = 16;
  static constexpr const char* receiver = "rows:receiver";

  explicit rows(std::string name) : name_(std::move(name)) {}

  [[nodiscard]] std::string group() const override { return name_; }

  reply apply(const command& entry, state_batch& batch) override {
    auto text = entry.data.view();
    if (text.starts_with('>')) {
      text.remove_prefix(1);
      batch.send(receiver, text);
    }
    batch.put(text.substr(0, key_bytes), text.substr(key_bytes));
    if (!entry.sender.empty()) {
      batch.put("messages", std::to_string(std::stoull(batch.get("messages").value_or("0")) + 1));
    }
    return reply::ok();
  }

  [[nodiscard]] reply query(std::string_view text, const state_view& view) const override {
    if (text.empty()) return reply::ok(view.get("messages").value_or("0"));
    if (!text.starts_with('>')) return reply::ok(view.get(text).value_or(""));
    std::string found;
    view.scan({}, text.substr(1), [&found](std::string_view /*key*/, std::string_view value) {
      found = value;
      return false;
    });
    return reply::ok(std::move(found));
  }

 private:
  const std::string name_;
};

struct keep {
  std::string text;
  TROUPE_FIELDS(keep, text)
};

struct box {
  std::string text;
  TROUPE_FIELDS(box, text)
  TROUPE_SHARD_SEPARATOR("/")
  using api = list<keep>;

  std::uint64_t on(context& /*c*/, const keep& m) {
    text = m.text;
    return text.size();
  }
};

}  // namespace troupe::bench
