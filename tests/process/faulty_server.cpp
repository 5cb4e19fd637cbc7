// A server whose processors make the mistakes that process tests ask for. A group holds one number;
// a command adds 1 to it unless it is one of the words below, and a query returns it.
//
//   FAULTY_GROUPS    the groups' names, separated by commas; "faulty" unless set
//   FAULTY_VERSIONS  "LOWEST HIGHEST" for every group; from version 2 on a command adds 10
//   FAULTY_HEALTHY   if set, the words below add like any other command
//   FAULTY_ACTOR     if set, the processors are CAF actors that know "silent", "quit" and "hang"
//
//   clock, reply     stores, or only returns, the time
//   throw, segfault, abort, overflow, exit, hang
//   wait GROUP       proposes to the group and waits for the result
//   send GROUP       proposes to the group without waiting
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

#include "actors/apply_command.hpp"
#include "actors/plain_spawn.hpp"
#include "troupe/caf.hpp"
#include "troupe/server.hpp"

namespace {

using namespace troupe;

std::string setting(const char* name, const char* otherwise = "") {
  const char* value = std::getenv(name);
  return value != nullptr ? value : otherwise;
}

std::string_view mistake_in(const command& c) {
  static const bool is_healthy = !setting("FAULTY_HEALTHY").empty();
  return is_healthy ? std::string_view{} : c.data.view();
}

std::string clock_text() {
  return std::to_string(std::chrono::system_clock::now().time_since_epoch().count());
}

[[noreturn]] void hang() {
  for (;;) pause();
}

std::size_t overflow_stack(std::size_t depth) {  // NOLINT(misc-no-recursion)
  const volatile std::size_t kept = depth;
  return depth == SIZE_MAX ? 0 : overflow_stack(depth + 1) + kept;
}

reply add_to_sum(const command& c, persistence::state_batch& batch) {
  const auto sum = std::stoll(batch.get("sum").value_or("0")) + (c.version >= 2 ? 10 : 1);
  batch.put("sum", std::to_string(sum));
  return reply::ok(std::to_string(sum));
}

class faulty : public processor {
 public:
  faulty(std::string name, node& on) : name_(std::move(name)), node_(on) {}
  [[nodiscard]] std::string group() const override { return name_; }

  reply apply(const command& c, persistence::state_batch& batch) override {
    const auto word = mistake_in(c);
    if (word == "clock") {
      batch.put("sum", clock_text());
      return reply::ok();
    }
    if (word == "reply") return reply::ok(clock_text());
    if (word == "throw") throw std::runtime_error("told to throw");
    if (word == "segfault") static_cast<void>(std::raise(SIGSEGV));
    if (word == "abort") std::abort();
    if (word == "overflow") overflow_stack(0);
    if (word == "exit") std::exit(1);
    if (word == "hang") hang();
    if (word.starts_with("wait ") || word.starts_with("send ")) {
      auto done = node_.group(std::string(word.substr(5)))
                      .propose("add", {.timeout = std::chrono::seconds(3), .expected_term = {}});
      if (word.starts_with("send ")) return reply::ok("sent");
      const auto answer = done.get();
      return reply::ok(answer ? "applied" : std::string(name_of(answer.error().code)));
    }
    return add_to_sum(c, batch);
  }

  [[nodiscard]] reply query(std::string_view request,
                            const persistence::state_view& view) const override {
    if (request == "hang") hang();
    return reply::ok(view.get("sum").value_or("0"));
  }

 private:
  std::string name_;
  node& node_;
};

struct unanswered {
  caf::typed_response_promise<actors::apply_done> batch;
};

actors::processor_actor::behavior_type faulty_actor(
    actors::processor_actor::stateful_pointer<unanswered> self) {
  return {
      [self](const actors::apply_batch& batch) -> caf::result<actors::apply_done> {
        const auto write = batch.data->begin();
        actors::apply_done done;
        for (const auto& c : batch.commands) {
          if (mistake_in(c) == "hang") hang();
          if (mistake_in(c) == "quit") self->quit();
          if (mistake_in(c) == "quit" || mistake_in(c) == "silent") {
            return self->state.batch = self->make_response_promise<actors::apply_done>();
          }
          done.replies.push_back(actors::apply_command(c, *write, add_to_sum));
        }
        done.applied = batch.last;
        done.status = write->commit(batch.change_at(batch.commands.size()));
        return done;
      },
      [](actors::query_job& job) {
        const auto sum = job.data->view()->get("sum").value_or("0");
        for (auto& q : job.queries) q.done->answer(response{raft::bytes(std::string(sum)), {}, {}});
      },
      [](const actors::leadership&) {},
  };
}

error add_faulty(node& on, const std::string& name) {
  if (setting("FAULTY_ACTOR").empty()) return on.add(std::make_shared<faulty>(name, on));
  return add_actor_processor(on, name, [](caf::actor_system& system, const auto&) {
    return actors::processor_actor(system.spawn(faulty_actor));
  });
}

}  // namespace

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  troupe::server server;
  std::istringstream names(setting("FAULTY_GROUPS", "faulty"));
  for (std::string name; std::getline(names, name, ',');) {
    server.add(name, add_faulty, text_form{});
    std::istringstream range(setting("FAULTY_VERSIONS"));
    std::uint32_t lowest = 0;
    std::uint32_t highest = 0;
    if (range >> lowest >> highest) server.versions(name, lowest, highest);
  }
  return server.run(argc, argv);
}
