#include "durable/workflow/run_progress.hpp"

#include "codec/feature.hpp"
#include "durable/workflow/live_schema.hpp"

namespace troupe::durable {
namespace {

constexpr std::string_view progress_table = "troupe_progress";

}  // namespace

void store_progress(context_backend& backend, std::string_view encoded) {
  if (!backend.supports(codec::feature::run_progress)) {
    throw handler_failure(error_code::refused,
                          needs_level_message(codec::feature::run_progress, "a run's progress"));
  }
  if (encoded.size() > progress_bytes_max) {
    throw handler_failure(error_code::too_large, "the run's progress has more than " +
                                                     std::to_string(progress_bytes_max) + " bytes");
  }
  if (encoded == load_progress(backend)) return;
  backend.put_row(progress_table, progress_name, std::string(encoded));
  backend.publish(progress_event(encoded));
}

void erase_progress(context_backend& backend) {
  backend.erase_row(progress_table, progress_name);
}

std::string load_progress(const context_backend& backend) {
  return backend.get_row(progress_table, progress_name).value_or("");
}

std::string progress_event(std::string_view encoded) {
  return with_encoded_field(encode_value(run_event{std::string(run_phase::running), {}}),
                            progress_name, encoded);
}

}  // namespace troupe::durable
