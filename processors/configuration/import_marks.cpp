// From level 8. tests/processors/account_history_test.cpp pins the bytes.
//
//   command = [1 1 "IMPORT_MARK" [item value item value…]]
//   query   = [1 2 "IMPORT_MARKS" [item…]]
//   reply   = [1 3 5 [value…]]
//
// The row `m` or `i` has the count(8) of the marks with that letter, and the letter and item(8) has
// the value(8).
#include "processors/configuration/import_marks.hpp"

#include "processors/configuration/configuration_part.hpp"
#include "processors/counted_keys.hpp"
#include "processors/payload.hpp"
#include "processors/refusals.hpp"

namespace troupe::processors::auth {

namespace {

/// item → value, each 8 bytes big-endian
counted_keys mark_rows_of(std::uint64_t item) {
  return counted_keys{item % 2 == 1 ? account_marks_letter : service_marks_letter};
}

constexpr payload_format mark_format{configuration_format};
constexpr auto mark_command_type = mark_format.command<mark_numbers>(verb_import_mark);
constexpr auto mark_query_type = mark_format.query<mark_numbers>(query_import_marks);
/// Follows the operation of token_messages.cpp. On the wire: never renumber.
constexpr auto mark_reply_type = mark_format.reply<mark_numbers>(5U);

std::string mark_bytes(std::uint64_t number) {
  std::string bytes;
  append_fixed(bytes, number);
  return bytes;
}

}  // namespace

void fields(auto& f, is<mark_numbers> auto& m) {
  f("numbers", m.all, as::list{mark_numbers_max, "number"});
}

std::string encode_mark_command(const mark_numbers& items_and_values) {
  return mark_command_type.encode(items_and_values);
}

std::string encode_mark_query(const mark_numbers& items) {
  return mark_query_type.encode(items);
}

raft::expected<mark_numbers, codec::decode_error> decode_mark_reply(std::string_view bytes) {
  return mark_reply_type.decode(bytes);
}

reply apply_import_marks(std::string_view bytes, persistence::state_batch& batch) {
  const auto c = mark_command_type.decode(bytes);
  if (!c) return operation_failed("Import", c.error().what);
  if (c->all.size() % 2 != 0) return operation_failed("Import", "the last item has no value");
  for (std::size_t i = 0; i < c->all.size(); i += 2) {
    const auto mark_rows = mark_rows_of(c->all[i]);
    const auto item = mark_bytes(c->all[i]);
    if (c->all[i + 1] == 0) {
      mark_rows.erase(batch, item);
    } else {
      mark_rows.put(batch, item, mark_bytes(c->all[i + 1]));
    }
    if (mark_rows.count(batch) <= import_marks_max) continue;
    return operation_failed("Import",
                            "the limit is " + std::to_string(import_marks_max) + " marks");
  }
  return reply::ok();
}

reply read_import_marks(std::string_view request, const persistence::state_view& view) {
  const auto items = mark_query_type.decode(request);
  if (!items) return operation_failed("Import", items.error().what);
  mark_numbers values;
  for (const auto item : items->all) {
    const auto stored = mark_rows_of(item).get(view, mark_bytes(item));
    values.all.push_back(stored ? read_fixed(*stored) : 0);
  }
  return reply::ok(mark_reply_type.encode(values));
}

}  // namespace troupe::processors::auth
