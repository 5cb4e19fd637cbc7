#include "tests/durable/shard/test_shard.hpp"

#include <algorithm>
#include <stdexcept>

#include "codec/applied_level.hpp"

namespace troupe::durable::shard_test {
namespace {

class counting_batch final : public state_batch {
 public:
  counting_batch(state_batch& batch, test_shard& counts) : batch_(batch), counts_(counts) {
    counts.reads = counts.scans = counts.writes = 0;
  }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    ++counts_.reads;
    return batch_.get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    ++counts_.scans;
    batch_.scan(prefix, from, visit);
  }
  void put(std::string_view key, std::string_view value) override {
    ++counts_.writes;
    batch_.put(key, value);
  }
  void erase(std::string_view key) override {
    ++counts_.writes;
    batch_.erase(key);
  }

 private:
  state_batch& batch_;
  test_shard& counts_;
};

}  // namespace

test_shard::test_shard(shard_limits limits, std::shared_ptr<const app_definition> app,
                       bool declares, std::uint32_t shard_index, codec::group_level first_level)
    : level(first_level), limits_(limits), shard_index_(shard_index) {
  const declare_command declare{encode_schema(app->schema), {shard_index, app->shard_count}};
  restart(std::move(app));
  if (declares && !apply(declare).success) throw std::runtime_error("declare failed");
}

void test_shard::restart(std::shared_ptr<const app_definition> app) {
  processor = std::make_unique<shard>(
      std::move(app), [this](const commit_summary& latest) { summary = latest; }, limits_,
      shard_index_);
  processor->loaded(*state.view());
}

reply test_shard::apply_bytes(std::string bytes) {
  set_stamp(bytes, stamp);
  persistence::memory_batch batch(state);
  counting_batch counted(batch, *this);
  const raft::bytes data(std::move(bytes));
  const codec::applying_at applying(level);
  auto response =
      processor->apply({raft::log_index{index}, raft::term{term}, data, version}, counted);
  ++index;
  if (response.success) state.apply(batch.take_changes());
  processor->committed();
  return response;
}

reply test_shard::apply(const shard_command& command) {
  return apply_bytes(encode(command));
}

reply test_shard::query(const shard_query& request) const {
  return processor->query(encode(request), *state.view());
}

call_command test_shard::call_of(const std::string& key, std::vector<step> steps) {
  return {{"probe", key}, "script", encode_value(script{std::move(steps)})};
}

call_reply test_shard::call(const call_command& command) {
  const auto result = apply(command);
  if (!result.success) throw std::runtime_error(result.error);
  return decode_reply<call_reply>(result.data).value();
}

call_reply test_shard::call(const std::string& key, std::vector<step> steps) {
  return call(call_of(key, std::move(steps)));
}

std::string test_shard::response(const std::string& key, std::vector<step> steps) {
  const auto result = call(key, std::move(steps));
  if (result.failure.code != error_code::ok) throw std::runtime_error(result.failure.message);
  return decode_value<std::string>(result.value).value();
}

std::string test_shard::notes(const std::string& key) const {
  const actor_query request{{"probe", key}, "read_notes", std::string(encoded_defaults)};
  return decode_value<std::string>(read<call_reply>(request).value).value();
}

std::vector<work_item> test_shard::effects() const {
  return read<work_reply>(effects_query{}).items;
}

std::vector<work_item> test_shard::dead_letters() const {
  return read<work_reply>(dead_letters_query{}).items;
}

void test_shard::tick(std::uint64_t elapsed_ms) {
  stamp.time_ms += elapsed_ms;
  apply(tick_command{});
}

std::size_t test_shard::drain() {
  for (std::size_t entries = 0; entries < 1000; ++entries) {
    const auto now = status();
    if (now.has_deliveries()) {
      apply(deliver_command{});
    } else if (now.next_tick_ms <= stamp.time_ms) {
      apply(tick_command{});
    } else {
      return entries;
    }
  }
  throw std::runtime_error("the shard does not drain");
}

std::size_t test_shard::rows(char kind) const {
  const auto& keys = state.keys();
  return static_cast<std::size_t>(std::count_if(
      keys.begin(), keys.end(), [&](const auto& row) { return row.first.front() == kind; }));
}

void copy_state(const test_shard& from, test_shard& to) {
  persistence::memory_changes changes;
  for (const auto& row : to.state.keys()) changes[row.first] = std::nullopt;
  for (const auto& [key, value] : from.state.keys()) changes[key] = value;
  to.state.apply(std::move(changes));
  to.index = from.index;
  to.term = from.term;
  to.stamp = from.stamp;
  to.processor->loaded(*to.state.view());
}

}  // namespace troupe::durable::shard_test
