// words: a processor that is a CAF actor and counts words. An actor may reply to apply_batch later,
// for example after calling another actor. This one does so while the store is stalled.
#pragma once

#include <chrono>
#include <iostream>
#include <optional>
#include <sstream>
#include <troupe/caf.hpp>

namespace word_count {

using namespace std::chrono_literals;
namespace actors = troupe::actors;
namespace persistence = troupe::persistence;

using words_actor = actors::processor_actor::extend<caf::reacts_to<actors::flush>>;

struct words_state {
  static inline const char* name = "words";
  struct unfinished {
    std::unique_ptr<persistence::state_write> write;
    persistence::applied_change change;
    actors::apply_done done;
    caf::typed_response_promise<actors::apply_done> answer;
  };
  std::optional<unfinished> stalled;
};

using self_pointer = words_actor::stateful_pointer<words_state>;

/// Counts each word of the line; the reply is the new count of its last word.
inline troupe::reply count_words(const troupe::command& line, persistence::state_batch& batch) {
  std::istringstream words{std::string(line.data.view())};
  std::string seen = "0";
  for (std::string word; words >> word;) {
    seen = std::to_string(std::stoul(batch.get(word).value_or("0")) + 1);
    batch.put(word, seen);
  }
  return troupe::reply::ok(seen);
}

inline void commit(self_pointer self, words_state::unfinished job) {
  job.done.status = job.write->commit(job.change);
  if (job.done.status.code() == persistence::status_code::stalled) {
    // The store is stalled and wrote nothing. Retry later without blocking the thread.
    self->state.stalled = std::move(job);
    self->delayed_send(words_actor(self), 5ms, actors::flush{});
    return;
  }
  job.answer.deliver(std::move(job.done));
}

inline caf::result<actors::apply_done> apply(self_pointer self, const actors::apply_batch& batch) {
  words_state::unfinished job{batch.data->begin(), batch.change_at(batch.commands.size()), {}, {}};
  for (const auto& c : batch.commands) {
    job.done.replies.push_back(troupe::actors::apply_command(c, *job.write, count_words));
  }
  job.done.applied = job.change.index;
  job.answer = self->make_response_promise<actors::apply_done>();
  auto answer = job.answer;
  commit(self, std::move(job));
  return answer;
}

inline void answer(actors::query_job& job) {
  const auto view = job.data->view();
  for (auto& query : job.queries) {
    auto count = view->get(query.request.view()).value_or("0");
    if (const auto read = view->read_status(); !read.ok()) {
      query.done->fail(troupe::error_code::storage_failed, read.message());
    } else {
      query.done->answer(troupe::response{troupe::shared_bytes(std::move(count)), {}, {}});
    }
  }
}

inline words_actor::behavior_type words(self_pointer self) {
  return {
      [=](const actors::apply_batch& batch) { return apply(self, batch); },
      [](actors::query_job& job) { answer(job); },
      [](const actors::leadership& l) {
        std::cout << (l.state.is_leader ? "this node leads" : "this node follows") << "\n";
      },
      [=](actors::flush) {
        if (auto again = std::exchange(self->state.stalled, std::nullopt)) {
          commit(self, std::move(*again));
        }
      },
  };
}

inline troupe::error add_to(troupe::node& node, const std::string& group) {
  return troupe::add_actor_processor(
      node, group, [](caf::actor_system& system, const auto&) -> actors::processor_actor {
        return system.spawn(words);
      });
}

}  // namespace word_count
