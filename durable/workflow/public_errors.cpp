#include "durable/workflow/public_errors.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "durable/encoding/encoded_parts.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/workflow/messages.hpp"
#include "durable/workflow/run_record.hpp"

namespace troupe::durable {
namespace {

constexpr std::string_view withheld_cause = "; only operators can see the cause";

/// The nodes and the SDKs write these, and runs store them: see public_errors.hpp.
constexpr std::array<std::string_view, 3> exception_phrases{
    "the handler threw", "the validator threw", ") has an unknown outcome"};
/// The SDKs append a rejection's causes and stack after this.
constexpr std::string_view details_separator = "\n\nDetails:\n";

std::string text_member(const encoded_members& all, std::string_view name) {
  const auto found = all.find(name);
  if (found == all.end()) return {};
  auto text = decode_value<std::string>(found->second);
  return text ? *std::move(text) : std::string();
}

/// Returns the struct after `change(members)`.
std::string with_changed_members(std::string_view encoded, const auto& change) {
  try {
    auto members = split_members(encoded);
    change(members);
    return join_members(members, value_reader(encoded).is_partial_struct());
  } catch (const bad_value&) {
    return std::string(encoded);  // it is no struct, so it has no error
  }
}

/// Keeps the attempt's number, by which the console finds the steps that are failing.
std::string public_attempt(std::string_view text) {
  constexpr std::string_view word = "attempt ";
  const auto end = text.starts_with(word) ? text.find_first_not_of("0123456789", word.size()) : 0;
  const bool has_number = end > word.size() && end < text.size() && text[end] == ' ';
  auto shown = has_number ? std::string(text.substr(0, end)) + " failed"
                          : std::string("the step has not succeeded");
  return shown.append(withheld_cause);
}

std::string public_step(std::string_view encoded) {
  return with_changed_members(encoded, [](encoded_members& step) {
    const auto text = text_member(step, "error");
    if (text.empty() || text.starts_with("it waits for the limit ")) return;
    // Any other step has the error of an attempt, without a phrase before it.
    const bool has_failed = text_member(step, "state") == name_of(step_state::failed);
    step["error"] = encode_value(has_failed ? public_text(text) : public_attempt(text));
  });
}

std::string public_step_page(std::string_view encoded) {
  return with_changed_members(encoded, [](encoded_members& page) {
    page.erase("troupe_parent");  // the caller may have no right to that run
    const auto found = page.find("steps");
    if (found == page.end()) return;
    auto steps = split_elements(found->second);
    for (auto& step : steps) step = public_step(step);
    found->second = join_elements(steps);
  });
}

}  // namespace

std::string public_text(std::string_view text) {
  text = text.substr(0, text.find(details_separator));
  auto end = std::string_view::npos;
  for (const auto phrase : exception_phrases) {
    const auto at = text.find(std::string(phrase) + ": ");
    if (at != std::string_view::npos) end = std::min(end, at + phrase.size());
  }
  return std::string(text.substr(0, end)).append(end < text.size() ? withheld_cause : "");
}

error public_error(error failure) {
  failure.message = failure.reason == error_reason::handler_failed
                        ? "the handler failed" + std::string(withheld_cause)
                        : public_text(failure.message);
  return failure;
}

std::string public_run_error(std::string_view phase, std::string_view text) {
  return phase == run_phase::stuck ? "the run is stuck" + std::string(withheld_cause)
                                   : public_text(text);
}

std::string public_run_value(std::string_view encoded) {
  return with_changed_members(encoded, [](encoded_members& run) {
    const auto text = text_member(run, "error");
    if (text.empty()) return;
    run["error"] = encode_value(public_run_error(text_member(run, "phase"), text));
  });
}

call_reply public_reply(call_reply reply, std::string_view run_handler) {
  reply.failure = public_error(std::move(reply.failure));
  if (reply.value.empty()) return reply;
  if (run_handler == "status") reply.value = public_run_value(reply.value);
  if (run_handler == "steps") reply.value = public_step_page(reply.value);
  return reply;
}

}  // namespace troupe::durable
