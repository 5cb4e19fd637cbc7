// The digest of a replica's writes, its log of faults, and the threads for processors.
#include <unistd.h>

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <future>
#include <sstream>

#include "actors/apply_command.hpp"
#include "actors/applying/apply_gate.hpp"
#include "actors/applying/control_entry.hpp"
#include "actors/applying/monitored_state.hpp"
#include "actors/applying/processor_threads.hpp"
#include "codec/control.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/memory_state.hpp"

namespace applying_test {
namespace {

using namespace troupe;
using raft::log_index;

/// Each word of a command is "KEY=VALUE", "KEY" to erase it, "*PREFIX" to discard those keys, or
/// "no" to reject the command.
reply write_words(const command& c, persistence::state_batch& batch) {
  std::istringstream words{std::string(c.data.view())};
  for (std::string word; words >> word;) {
    if (word == "no") return reply::refused("no");
    if (word.starts_with('*')) {
      persistence::discard_prefix(batch, word.substr(1));
      continue;
    }
    const auto is = word.find('=');
    is == std::string::npos ? batch.erase(word)
                            : batch.put(word.substr(0, is), word.substr(is + 1));
  }
  return reply::ok();
}

using batches = std::vector<std::vector<std::string>>;

/// The replica restarts before each batch.
std::uint64_t digest_after(const batches& all,
                           codec::group_level level = codec::group_level::level_2) {
  const auto stored = std::make_shared<persistence::memory_state>();
  log_index index{1};
  const auto first = stored->begin();
  persistence::agree(first->own(), {level, 1});
  REQUIRE(first->commit({index, raft::term{1}, {}}).ok());
  for (const auto& batch : all) {
    const auto write = actors::monitored_state::of(stored)->begin();
    for (const auto& text : batch) {
      index = next(index);
      actors::apply_command({{index, raft::term{1}, raft::bytes(text)}, raft::entry_type::data},
                            *write, write_words);
    }
    REQUIRE(write->commit({index, raft::term{1}, {}}).ok());
  }
  return persistence::digest_of(*stored->own_view()).writes;
}

struct fault_file {
  fault_file() { std::filesystem::remove(path); }
  fault_file(const fault_file&) = delete;
  fault_file& operator=(const fault_file&) = delete;
  ~fault_file() { ::unlink(path.c_str()); }

  void crash(actors::process_identity as, actors::entry_id at) const {
    actors::fault_log(path, as).record_crash(group, at);
  }
  [[nodiscard]] bool suspends(actors::process_identity as, actors::entry_id at) const {
    return actors::fault_log(path, as).suspends(group, at);
  }

  std::string path =
      std::filesystem::temp_directory_path() / ("troupe-faults-" + std::to_string(getpid()));
  raft::group_id group{7};
};

constexpr actors::entry_id poison{log_index{5}, raft::term{2}};

}  // namespace

TEST_CASE("the digest covers a discarded prefix, but not the keys that it had") {
  const auto expected = digest_after({{"ab=1", "*a"}});
  CHECK(digest_after({{"ab=1"}, {"*a"}}) == expected);
  for (const auto* other : {"", "a", "ab", "*b"}) {
    CHECK(digest_after({{"ab=1", other}}) != expected);
  }
}

TEST_CASE("the digest depends on each command's net writes, not on their order or on batches") {
  const auto expected = digest_after({{"a=1 b=2", "a"}});
  CHECK(digest_after({{"b=2 a=1"}, {"a"}}) == expected);
  CHECK(digest_after({{"a=0 b a=1 b=2", "a=5 a"}}) == expected);
  CHECK(digest_after({{"a=2 b=1", "a"}}) != expected);
  CHECK(digest_after({{"a=1 b=2", "a="}}) != expected);
  CHECK(digest_after({{"a", "a=1 b=2"}}) != expected);
  CHECK(digest_after({{"a=1 no"}}) == digest_after({{""}}));
}

TEST_CASE("the digest is stored from level 2 on, and its value never changes") {
  CHECK(digest_after({{"a=1 b"}}, codec::group_level::level_1) == 0);
  CHECK(digest_after({{"a=1 b"}}) == 0x79ad2d08f7af122eULL);
}

TEST_CASE("replicas that report at different moments choose common checkpoints") {
  const auto chosen = [](std::uint64_t from, std::uint64_t to) {
    actors::checkpoint_window window;
    for (auto i = from; i <= to; ++i) window.add(log_index{i - 1}, {log_index{i}});
    std::vector<std::uint64_t> indexes;
    for (const auto& at : window.chosen()) indexes.push_back(at.index.value());
    return indexes;
  };
  CHECK(chosen(1000, 4200) == std::vector<std::uint64_t>{1024, 2048, 3072, 4096, 4200});
  CHECK(chosen(2001, 5300) == std::vector<std::uint64_t>{2048, 3072, 4096, 5120, 5300});
  CHECK(chosen(7, 8) == std::vector<std::uint64_t>{7, 8});
}

TEST_CASE("the checkpoint from which a replica starts is reported, once") {
  actors::checkpoint_window window;
  window.add_base({log_index{0}});
  window.add_base({log_index{0}});
  window.add(log_index{0}, {log_index{3}, 1, 1});
  CHECK(window.chosen() == std::vector<codec::checkpoint>{{log_index{0}}, {log_index{3}, 1, 1}});
}

TEST_CASE("a pin blocks a newer version but cannot revert the active one") {
  persistence::memory_state state;
  const auto write = state.begin();
  const auto decide = [&](codec::control_kind kind, std::uint64_t number) {
    raft::entry e;
    e.type = raft::entry_type::control;
    e.data = raft::bytes(codec::encode_control({kind, number}));
    return actors::apply_control(write->own(), e).success;
  };
  CHECK(decide(codec::control_kind::pin, 2));
  CHECK(decide(codec::control_kind::activate, 3));
  CHECK(persistence::version_of(write->own()) == persistence::version_record{1, 2});
  CHECK(decide(codec::control_kind::activate, 2));
  CHECK_FALSE(decide(codec::control_kind::pin, 1));
  CHECK(decide(codec::control_kind::activate, 1));
  CHECK(write->own().get("version") == std::string("\0\0\0\2\0\0\0\2", 8));
}

TEST_CASE("two crashes of one program at one entry suspend it, and only that program") {
  const fault_file file;
  file.crash({1, 1}, poison);
  file.crash({1, 1}, {log_index{6}, raft::term{2}});
  CHECK_FALSE(file.suspends({1, 1}, poison));
  file.crash({1, 2}, poison);
  CHECK(file.suspends({1, 3}, poison));
  CHECK(file.suspends({1, 3}, poison));
  CHECK_FALSE(file.suspends({1, 3}, {poison.index, raft::term{3}}));
  CHECK_FALSE(file.suspends({2, 3}, poison));
}

TEST_CASE("other settings get one more attempt at a suspended entry") {
  const fault_file file;
  file.crash({1, 1}, poison);
  file.crash({1, 1}, poison);
  REQUIRE(file.suspends({1, 1}, poison));
  CHECK_FALSE(file.suspends({1, 2}, poison));
  file.crash({1, 2}, poison);
  CHECK(file.suspends({1, 3}, poison));
}

TEST_CASE("the handler of a crash or a hang outlives the process, whatever its key holds") {
  const fault_file file;
  const std::string key = std::string("a b\n%41\xff/") + std::string(247, '"');
  const actors::handler_site site{"type", key, "add"};
  CHECK(actors::percent_decoded(site.name().actor) == "type/" + key);
  const bool hangs = GENERATE(true, false);
  if (hangs) {
    actors::fault_log(file.path, {1, 1}).record_hang(file.group, poison, site.name());
  } else {
    actors::fault_log(file.path, {1, 1}).record_crash(file.group, poison, &site);
  }
  CHECK(file.suspends({1, 1}, poison) == hangs);
  CHECK(actors::fault_log(file.path, {1, 1}).handler_at(file.group, poison) == site.name());
  CHECK_FALSE(file.suspends({2, 1}, poison));
}

TEST_CASE("the crashes before the first entry of a log are forgotten, also in the file") {
  const fault_file file;
  const actors::entry_id later{next(poison.index), poison.term};
  file.crash({1, 1}, poison);
  file.crash({1, 1}, later);
  REQUIRE(actors::fault_log(file.path, {1, 1}).forget_compacted({{file.group, later.index}}).ok());
  const auto left = actors::fault_log(file.path, {1, 1}).crashes(file.group);
  CHECK(left.size() == 1);
  CHECK(left.contains(later));
}

TEST_CASE("two crashes in an actor's queries reject them until a later entry allows them") {
  const fault_file file;
  const actors::handler_site site{"type", "key", "read"};
  const auto reopened = [&file] { return actors::fault_log(file.path, {1, 1}); };
  reopened().record_query_crash(file.group, log_index{5}, site);
  CHECK(reopened().rejected_queries(file.group).empty());
  reopened().record_query_crash(file.group, log_index{5}, site);
  reopened().allow_queries(file.group, "type/key", log_index{5});
  CHECK(reopened().rejected_queries(file.group) == std::vector{site.name()});
  reopened().allow_queries(file.group, "type/key", log_index{6});
  CHECK(reopened().rejected_queries(file.group).empty());
}

TEST_CASE("a replica that has run an actor which a second decision sets aside applies no more") {
  const auto stored = std::make_shared<persistence::memory_state>();
  const auto write = stored->begin();
  persistence::put_skipped(write->own(), poison.index, " t/first ");
  REQUIRE(write->commit({poison.index, poison.term, {}}).ok());
  const auto* const actor = GENERATE(as<const char*>(), "t/first", "t/second");
  raft::entry decision;
  decision.index = next(poison.index);
  decision.type = raft::entry_type::control;
  decision.data = raft::bytes(codec::encode_control(
      {codec::control_kind::set_aside, poison.index.value(), poison.term, {{actor, "add"}}}));
  const auto decided = actors::apply_gate(actors::monitored_state::of(stored)).decide(decision);
  CHECK((decided == actors::apply_gate::decision::halt) == (std::string(actor) == "t/second"));
}

TEST_CASE("a suspended replica resumes only when the actor of its own fault is set aside") {
  const auto node = std::make_shared<actors::apply_monitors>();
  const raft::group_id group{7};
  const auto monitor = std::make_shared<actors::apply_monitor>("app", group);
  const auto started = [&] {
    return actors::apply_gate(actors::monitored_state::open(
        std::make_shared<persistence::memory_state>(), monitor, node));
  };
  const auto set_aside = [](const char* actor) {
    auto decision = std::make_shared<raft::entry>();
    decision->type = raft::entry_type::control;
    decision->data = raft::bytes(codec::encode_control(
        {codec::control_kind::set_aside, poison.index.value(), poison.term, {{actor, "add"}}}));
    return raft::entries{decision};
  };
  raft::entry bad;
  bad.index = poison.index;
  bad.term = poison.term;
  bad.type = raft::entry_type::data;
  node->faults().record_hang(group, poison, {"t/second", "add"});

  auto gate = started();
  gate.read_ahead(set_aside("t/first"));
  CHECK(gate.decide(bad) == actors::apply_gate::decision::halt);
  CHECK_FALSE(gate.may_resume());
  gate.read_ahead(set_aside("t/second"));
  CHECK(gate.may_resume());
  gate = started();
  CHECK(gate.decide(bad) == actors::apply_gate::decision::skip);
  CHECK(gate.skip_with_next_batch(bad) == std::set<std::string>{"t/first", "t/second"});
}

TEST_CASE("a held command is either halted or committed, but never both") {
  const auto state = actors::monitored_state::of(std::make_shared<persistence::memory_state>());
  auto& monitor = state->monitor();
  monitor.hold({.at = poison, .is_skippable = true}, {}, {});
  const auto attempt = state->begin();
  actors::apply_command({{poison.index, poison.term, raft::bytes("a=1")}, raft::entry_type::data},
                        *attempt, write_words);
  const bool halts_first = GENERATE(true, false);
  if (!halts_first) REQUIRE(monitor.begin_commit());
  monitor.halt_held(poison);
  CHECK((monitor.state() == codec::replica_state::suspended) == halts_first);
  CHECK(attempt->commit({poison.index, poison.term, {}}).ok() == !halts_first);
  CHECK(state->view()->get("a").has_value() == !halts_first);
}

TEST_CASE("only the command that is held for memory can be halted, and that outlasts a restart") {
  const auto node = std::make_shared<actors::apply_monitors>();
  const auto monitor = std::make_shared<actors::apply_monitor>("group", raft::group_id{7});
  const auto decide_after_start = [&] {
    raft::entry next;
    next.index = poison.index;
    next.term = poison.term;
    next.type = raft::entry_type::data;
    const auto stored = std::make_shared<persistence::memory_state>();
    return actors::apply_gate(actors::monitored_state::open(stored, monitor, node)).decide(next);
  };
  monitor->hold({.at = poison, .is_skippable = false}, {}, {});
  monitor->halt_held(poison);
  monitor->hold({.at = poison, .is_skippable = true}, {}, {});
  monitor->halt_held({poison.index, next(poison.term)});
  CHECK(decide_after_start() == actors::apply_gate::decision::apply);
  monitor->halt_held(poison);
  CHECK(decide_after_start() == actors::apply_gate::decision::halt);
}

TEST_CASE("a difference outlives the process, and lines that cannot be read are ignored") {
  const fault_file file;
  const actors::replica_fault open{codec::replica_state::no_majority, {log_index{9}, {}}};
  actors::fault_log(file.path, {}).record_difference(file.group, open);
  std::ofstream(file.path, std::ios::app) << "\xff nonsense\ndata 7 0 0 0";
  CHECK(actors::fault_log(file.path, {}).difference(file.group) == open);
  actors::fault_log(file.path, {}).record_difference(file.group, {});
  CHECK(actors::fault_log(file.path, {}).difference(file.group) == actors::replica_fault{});
  CHECK_FALSE(std::filesystem::exists(file.path));
}

TEST_CASE("a job for processors runs although more jobs hang than there are usual threads") {
  std::promise<void> last_ran;
  const auto released = last_ran.get_future().share();
  std::atomic<int> begun = 0;
  std::atomic<int> timed_out = 0;
  actors::processor_threads threads(1, 1, [&](auto) {
    if (++begun == 4) last_ran.set_value();
    timed_out += released.wait_for(std::chrono::minutes(1)) == std::future_status::ready ? 0 : 1;
    return false;
  });
  for (int i = 0; i < 4; ++i) threads.add(nullptr);
  released.wait_for(std::chrono::minutes(1));
  CHECK(threads.stop().empty());
  CHECK(timed_out == 0);
}

}  // namespace applying_test
