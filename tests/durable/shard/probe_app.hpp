// probe_app: one actor type that does whatever a test lists in a message, and records what it gets.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "troupe/app.hpp"

namespace troupe::durable::shard_test {

enum class verb : std::uint8_t {
  note,           ///< appends `text` to the actor's notes
  note_time,      ///< appends now()
  note_random,    ///< appends random()
  note_caller,    ///< appends caller()
  reject,         ///< with `text`
  fail,           ///< throws std::runtime_error(text)
  fail_before,    ///< throws until now() reaches `number`
  reject_before,  ///< rejects until then
  run_out,        ///< throws std::bad_alloc
  respond,        ///< appends `number` bytes to the response
  send,           ///< `inner` to the actor `text`
  request,        ///< likewise
  bounce,         ///< sends this whole script to the actor `text`
  set_timer,      ///< named `text`, in `number` ms, with `inner`
  cancel_timer,   ///< named `text`
  effect,         ///< charge{text}, whose result the actor receives
  notify,         ///< notice{text}, whose result it does not
  publish,        ///< `text`
  put,            ///< row `text` with `number` bytes
  erase,          ///< row `text`
  get,            ///< appends the row's size, or "none", to the response
  scan,           ///< appends the keys from `text` on to the response, running `inner` at the first
  destroy,
  cancel_effect,  ///< with the ID `number`
  unless_noted,   ///< runs `inner` if the actor has no notes
};

struct step {
  verb what = verb::note;
  std::string text{};
  std::int64_t number = 0;
  std::vector<step> inner{};
  TROUPE_FIELDS(step, what, text, number, inner)
};

struct script {
  std::vector<step> steps{};
  TROUPE_FIELDS(script, steps)
};

struct charge {
  std::string text{};
  TROUPE_FIELDS(charge, text)
};

struct notice {
  std::string text{};
  TROUPE_FIELDS(notice, text)
};

struct read_notes {
  TROUPE_FIELDS(read_notes)
};

/// Notes are separated by spaces. A response is noted as "ID=VALUE" or "ID!ERROR".
struct probe {
  std::string notes{};
  TROUPE_FIELDS(probe, notes)
  using api = list<script, read_notes>;
  using internal = list<response_of<std::string>>;
  using event = notice;

  outcome<std::string> on(context& c, const script& m);
  void on(context& c, const response_of<std::string>& r);
  [[nodiscard]] std::string on(const context& /*c*/, read_notes /*m*/) const { return notes; }
};

/// The effect `charge` throws for "throw", fails permanently for "deny", and otherwise returns its
/// text.
std::shared_ptr<const app_definition> probe_app();

}  // namespace troupe::durable::shard_test
