// The msgpack of a configuration entry's data, which tests/codec/membership_test.cpp pins.
//
//   context = book                                   until the leader has followed the directory
//           | [term index book:bin]                  with that generation
//           | [term index book:bin [former_voter…]]  in a closed group; 0 0 without a generation
#include "codec/configuration_context.hpp"

#include <cstdint>
#include <utility>

#include "codec/entry_form.hpp"
#include "codec/packing.hpp"
#include "codec/tape.hpp"

namespace troupe::codec {
namespace {

constexpr std::uint32_t context_fields = 3;
constexpr std::uint32_t closed_context_fields = 4;

configuration_context take_context(cursor& c) {
  configuration_context context;
  const bool is_closed = c.array("context", context_fields, closed_context_fields) > context_fields;
  context.generation_term = raft::term{c.number("context.generation_term")};
  context.generation_index = raft::log_index{c.number("context.generation_index")};
  auto book = decode_book(c.binary("context.book"));
  if (is_closed) context.former_voters = take_nodes(c, "context.former_voters");
  if (!c.ok()) return context;
  if (is_closed && context.former_voters.empty()) {
    c.refuse("context.former_voters", "must not be empty");
  } else if (!is_closed && context.generation_index.is_none()) {
    c.refuse("context.generation_index", "must not be 0");
  } else if (!book) {
    c.refuse("context.book", book.error().what);
  } else {
    context.book = *std::move(book);
  }
  return context;
}

}  // namespace

std::string encode_context(const configuration_context& context) {
  auto book = encode_book(context.book);
  const bool is_closed = !context.former_voters.empty();
  if (!is_closed && context.generation_index.is_none()) return book;
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  p.pack_array(is_closed ? closed_context_fields : context_fields);
  pack(p, context.generation_term);
  pack(p, context.generation_index);
  pack_binary(p, book);
  if (is_closed) pack_nodes(p, context.former_voters);
  return out;
}

raft::expected<configuration_context, decode_error> decode_context(std::string_view record) {
  if (auto book = decode_book(record)) return configuration_context{*std::move(book)};
  return decode_whole(record, "context", 1 + closed_context_fields + configuration_nodes_max,
                      take_context);
}

}  // namespace troupe::codec
