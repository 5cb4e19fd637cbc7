#include "tests/cluster/simulation/relay_app.hpp"

#include <random>
#include <utility>

#include "groups/requests/timed_backend.hpp"
#include "troupe/actor.hpp"

namespace troupe::simulated {
namespace {

// clang-format off
struct pass_on { std::string text; std::string to; TROUPE_FIELDS(pass_on, text, to) };
struct passed  { std::string text;                 TROUPE_FIELDS(passed, text) };
struct show    {                                   TROUPE_FIELDS(show) };
// clang-format on

struct relay {
  std::string calls;
  std::string messages;
  TROUPE_FIELDS(relay, calls, messages)
  using api = list<pass_on, show>;
  using internal = list<passed>;

  void on(context& c, const pass_on& m) {
    relay_app::record(calls, m.text);
    c.send<relay>(m.to, passed{m.text});
  }
  void on(context& /*c*/, const passed& m) { relay_app::record(messages, m.text); }
  [[nodiscard]] std::vector<std::string> on(const context& /*c*/, show /*m*/) const {
    return {calls, messages};
  }
};

std::string key_in(std::uint32_t shard, std::uint32_t shards) {
  std::string key = "k";
  while (durable::shard_of("relay", key, shards) != shard) key += "k";
  return key;
}

class node_scheduler final : public durable::scheduler {
 public:
  explicit node_scheduler(group app) : app_(std::move(app)) {}

  [[nodiscard]] std::chrono::milliseconds now() const override {
    return std::chrono::duration_cast<std::chrono::milliseconds>(
        std::chrono::steady_clock::now().time_since_epoch());
  }
  void after(std::chrono::milliseconds delay, std::function<void()> task) override {
    groups::call_after(*app_.backend(), delay, std::move(task));
  }
  std::uint64_t random() override {
    return std::uniform_int_distribution<std::uint64_t>()(source_);
  }

 private:
  group app_;
  std::random_device source_;
};

/// Not durable::connect(), whose clients share lanes by their node's address in memory: a run would
/// depend on the ones before it.
ref<relay> relay_in(const relay_app& wanted, node& via, std::uint32_t shard) {
  const auto shards = via.group(wanted.name);
  return {std::make_shared<durable::app_client>(shards, std::make_shared<node_scheduler>(shards)),
          key_in(shard, wanted.shards)};
}

}  // namespace

void relay_app::record(std::string& all, const std::string& text) {
  const auto at = all.find(text + "+");
  if (at == std::string::npos) {
    all += text + "+ ";
  } else {
    all.insert(at + text.size(), "+");
  }
}

error relay_app::add_to(node& host, std::uint32_t version) const {
  return host.add(app(name, {.version = version}).actors<relay>().shards(static_cast<int>(shards)));
}

void relay_app::call(node& via, std::uint32_t shard, const std::string& text,
                     std::chrono::milliseconds limit, completion done) const {
  relay_in(*this, via, shard)
      .call(pass_on{text, key_in(next(shard), shards)}, {.timeout = limit},
            [done = std::move(done)](const outcome<void>& r) {
              if (!r) return done(raft::unexpected(r.error()));
              done(response{});
            });
}

void relay_app::read(node& via, std::uint32_t shard,
                     std::function<void(outcome<records>)> done) const {
  relay_in(*this, via, shard)
      .call(show{}, {}, [done = std::move(done)](const outcome<std::vector<std::string>>& r) {
        if (!r) return done(raft::unexpected(r.error()));
        done(records{r->at(0), r->at(1)});
      });
}

}  // namespace troupe::simulated
