// workflow_traits: what the compiler can find out about a workflow type, and how its runs look as
// actors to those who send them messages. Independent of how runs execute.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "durable/api/define_actor.hpp"
#include "durable/workflow/run_handlers.hpp"
#include "troupe/app.hpp"

namespace troupe::durable {

/// Marks the declaration, because a workflow may have an unrelated type called `progress`.
template <class T>
struct declared_progress : std::type_identity<T> {};
template <class W>
concept declares_progress = is_instance<typename W::progress, declared_progress>;

template <class W>
struct run_progress_type : std::type_identity<void> {};
template <declares_progress W>
struct run_progress_type<W> : W::progress {};
template <class W>
using run_progress_t = typename run_progress_type<W>::type;

template <class Function>
struct run_signature {};
template <class Result, class Input>
struct run_signature<Result (*)(workflow&, Input)> {
  using input = std::remove_cvref_t<Input>;
  using result = typename without_outcome<std::remove_cvref_t<Result>>::type;
};

template <class W>
concept workflow_type = requires {
  typename run_signature<decltype(&W::run)>::input;
};
template <workflow_type W>
inline constexpr bool is_workflow_type<W> = true;

template <class W>
using run_input_t = typename run_signature<decltype(&W::run)>::input;
template <class W>
using run_result_t = typename run_signature<decltype(&W::run)>::result;

template <class W>
struct signals_of : std::type_identity<list<>> {};
template <class W>
requires requires {
  typename W::signals;
}
struct signals_of<W> : std::type_identity<typename W::signals> {};

template <class Request>
struct effect_result_of : std::type_identity<void> {};
template <class Request>
requires requires {
  typename Request::result;
}
struct effect_result_of<Request> : without_outcome<typename Request::result> {};

inline constexpr std::string_view run_status_suffix = "_run_status";
inline constexpr std::string_view run_event_suffix = "_run_event";

/// Such as "booking_run_status".
template <class W, const std::string_view& Suffix>
inline constexpr auto run_struct_name = [] {
  std::array<char, W::troupe_name().size() + Suffix.size() + 1> name{};
  std::size_t size = 0;
  for (const auto part : {W::troupe_name(), Suffix}) {
    for (const char c : part) name[size++] = c;
  }
  return name;
}();
template <class W>
inline constexpr auto run_status_name = run_struct_name<W, run_status_suffix>;
template <class W>
inline constexpr auto run_event_name = run_struct_name<W, run_event_suffix>;

/// An optional cannot hold void or another optional.
template <class Result>
using optional_result =
    std::conditional_t<is_instance<Result, std::optional>, Result,
                       std::optional<std::conditional_t<std::is_void_v<Result>, bool, Result>>>;

template <class W>
struct run_status : run_summary {
  optional_result<run_result_t<W>> result;  ///< once the run has completed; never set for void
  TROUPE_NAMED_FIELDS(run_status, run_status_name<W>.data(), "phase", phase, "version", version,
                      "error", error, "cancel_requested", cancel_requested, "started_ms",
                      started_ms, "ended_ms", ended_ms, "steps", steps, "queued_signals",
                      queued_signals, "waiting_for", waiting_for, "result", result, "troupe_undone",
                      undone)
};
template <declares_progress W>
struct run_status<W> : run_summary {
  optional_result<run_result_t<W>> result;
  optional_result<run_progress_t<W>> progress;  ///< the last value that the run has set
  TROUPE_NAMED_FIELDS(run_status, run_status_name<W>.data(), "phase", phase, "version", version,
                      "error", error, "cancel_requested", cancel_requested, "started_ms",
                      started_ms, "ended_ms", ended_ms, "steps", steps, "queued_signals",
                      queued_signals, "waiting_for", waiting_for, "result", result, "progress",
                      progress, "troupe_undone", undone)
};

template <class W>
struct run_event_with_progress {
  std::string phase;
  std::string error;
  optional_result<run_progress_t<W>> progress;  ///< not set at a change of phase
  TROUPE_NAMED_FIELDS(run_event_with_progress, run_event_name<W>.data(), "phase", phase, "error",
                      error, "progress", progress)
};
template <class W>
using run_event_t = std::conditional_t<declares_progress<W>, run_event_with_progress<W>, run_event>;

template <class Message>
concept is_run_query =
    std::is_same_v<Message, get_run_status> || std::is_same_v<Message, get_run_steps>;

/// Declares a run as if it were a hand-written actor, with the fields that others may read.
template <class W>
struct run_actor {
  std::string phase;
  std::uint32_t version = 0;
  std::string error;
  TROUPE_NAMED_FIELDS(run_actor, W::troupe_name(), "phase", phase, "version", version, "error",
                      error)
  using api =
      decltype(list<run_input_t<W>, cancel_run, resume_run, get_run_status, get_run_steps>{} +
               typename signals_of<W>::type{});
  using event = run_event_t<W>;

  template <class Message, class = std::enable_if_t<!is_run_query<Message>>>
  void on(context&, Message);
  run_status<W> on(const context&, get_run_status) const;
  step_page on(const context&, get_run_steps) const;
};

template <workflow_type W>
struct api_of<W> : api_of<run_actor<W>> {};
template <workflow_type W>
struct event_of<W> : event_of<run_actor<W>> {};
template <workflow_type W, class Message>
struct result_of<W, Message> : result_of<run_actor<W>, Message> {};

template <class W, class Message>
constexpr std::string_view run_handler_name() {
  if (std::is_same_v<Message, run_input_t<W>>) return "start";
  if (std::is_same_v<Message, cancel_run>) return "cancel";
  if (std::is_same_v<Message, resume_run>) return "resume";
  if (std::is_same_v<Message, get_run_status>) return "status";
  if (std::is_same_v<Message, get_run_steps>) return "steps";
  return wire_name<Message>();
}
template <class W, class Message>
inline constexpr std::string_view handler_name<run_actor<W>, Message> =
    run_handler_name<W, Message>();
template <workflow_type W, class Message>
inline constexpr std::string_view handler_name<W, Message> = run_handler_name<W, Message>();

}  // namespace troupe::durable
