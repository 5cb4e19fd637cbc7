// import_marks: what `troupectl import nacos` last wrote for each account and service, so that a
// repetition can tell which of them were changed or deleted in Troupe. Items and values are numbers
// that only troupectl interprets. Independent of HTTP. import_marks.cpp has the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"
#include "troupe/processor.hpp"

namespace troupe::processors::auth {

constexpr std::size_t import_marks_max = 1'000'000;  ///< of accounts, and again of services
constexpr std::size_t mark_numbers_max = 2'000;      ///< in one message
/// The first letters of their keys. An odd item is an account, whose mark a restore treats like the
/// accounts; the others go back with the services. On disk: do not change.
constexpr char account_marks_letter = 'm';
constexpr char service_marks_letter = 'i';

// Verbs are texts in the log: never change.
constexpr std::string_view import_verb_prefix = "IMPORT_";
constexpr std::string_view verb_import_mark = "IMPORT_MARK";
constexpr std::string_view query_import_marks = "IMPORT_MARKS";

/// A command has each item followed by its value, a query the items, and its reply their values.
/// The value 0 stands for no mark.
struct mark_numbers {
  std::vector<std::uint64_t> all;
};

std::string encode_mark_command(const mark_numbers& items_and_values);
std::string encode_mark_query(const mark_numbers& items);
raft::expected<mark_numbers, codec::decode_error> decode_mark_reply(std::string_view bytes);

reply apply_import_marks(std::string_view bytes, persistence::state_batch& batch);
reply read_import_marks(std::string_view request, const persistence::state_view& view);

}  // namespace troupe::processors::auth
