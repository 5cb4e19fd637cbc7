#include "durable/workflow/run_waiters.hpp"

#include <string>
#include <utility>

#include "codec/feature.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/workflow/journal.hpp"
#include "durable/workflow/messages.hpp"

namespace troupe::durable {
namespace {

/// It has the count, and the responses under the decimal numbers from 1.
constexpr std::string_view waiters_table = "troupe_waiters";
constexpr std::string_view waiter_count_key = "count";
/// A command ends with the response that reaches this.
constexpr std::size_t waiter_batch_bytes_max = std::size_t{256} << 10U;

}  // namespace

std::uint32_t count_waiters(const context_backend& backend) {
  if (!backend.supports(codec::feature::reading_steps)) return 0;
  const auto row = backend.get_row(waiters_table, waiter_count_key);
  if (!row) return 0;
  const auto count = decode_value<std::uint32_t>(*row);
  if (!count) fail_as_damaged(count.error().message);
  return *count;
}

void add_waiter(context_backend& backend, const work_item& response) {
  const std::uint32_t count = count_waiters(backend) + 1;
  backend.put_row(waiters_table, std::to_string(count), encode_fields(response));
  backend.put_row(waiters_table, waiter_count_key, encode_value(count));
}

void respond_to_waiters(context_backend& backend, std::string_view result, const error& failure) {
  auto count = count_waiters(backend);
  for (std::size_t bytes = 0; count > 0 && bytes < waiter_batch_bytes_max; --count) {
    const auto key = std::to_string(count);
    const auto row = backend.get_row(waiters_table, key).value_or("");
    auto stored = decode_fields<work_item>(row);
    if (!stored) fail_as_damaged(stored.error().message);
    auto response = *std::move(stored);
    response.payload = result;
    response.failure = failure;
    if (failure.code != error_code::ok) response.name = run_result_name;  // as in a rejection
    backend.respond(response);
    backend.erase_row(waiters_table, key);
    bytes += row.size() + result.size() + failure.message.size();
  }
  backend.put_row(waiters_table, waiter_count_key, encode_value(count));
}

}  // namespace troupe::durable
