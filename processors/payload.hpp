// payload: the outer form of every command, query and reply of the built-in processors: one msgpack
// array [version, kind, operation, fields…]. Independent of what operations and fields mean.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "codec/decode_error.hpp"
#include "codec/fields.hpp"
#include "raft/expected.hpp"

namespace troupe::processors {

namespace as = codec::as;
using codec::is;

/// Values are in the log and on disk: never renumber.
enum class payload_kind : std::uint8_t {
  command = 1,
  query = 2,
  reply = 3,
  record = 4,  ///< what a processor keeps as the value of a key
};

/// For hand-written encoders. Second element of the array is a payload_kind, first the version of
/// the processor's format.
class payload_writer : public codec::field_writer {
 public:
  /// `fields` counts what follows version and kind, the operation included; `bytes` is about what
  /// all of it will have.
  payload_writer(std::uint32_t version, payload_kind kind, std::uint32_t fields,
                 std::size_t bytes = 0);

  payload_writer& integer(std::uint64_t value) { return field_writer::integer(value), *this; }
  payload_writer& boolean(bool value) { return field_writer::boolean(value), *this; }
  payload_writer& number(double value) { return field_writer::number(value), *this; }
  payload_writer& text(std::string_view value) { return field_writer::text(value), *this; }
  payload_writer& binary(std::string_view value) { return field_writer::binary(value), *this; }
  payload_writer& array(std::uint32_t elements) { return field_writer::array(elements), *this; }
  payload_writer& map(std::uint32_t pairs) { return field_writer::map(pairs), *this; }
  payload_writer& nil() { return field_writer::nil(), *this; }
};

/// Validates the whole payload and checks its version and kind; the operation is read next.
class payload_reader : public codec::field_reader {
 public:
  /// Anything flat that a client may send has few fields; replies of lists have many.
  static constexpr std::size_t fields_max_default = 8'192;

  payload_reader(std::string_view bytes, std::uint32_t version, payload_kind kind,
                 std::size_t fields_max = fields_max_default);

  /// The number of the operation that the payload has to be of.
  void expect(std::uint64_t operation);
};

/// The third element of a payload, which identifies the message: an operation number or a verb.
/// Empty for messages that have neither, or whose field list starts with a variable verb.
struct payload_tag {
  constexpr payload_tag() = default;
  template <class Operation>
  requires std::is_enum_v<Operation> || std::is_unsigned_v<Operation>
  constexpr payload_tag(Operation o)
      : kind(codec::head_kind::number), operation(static_cast<std::uint64_t>(o)) {}
  constexpr payload_tag(std::string_view v) : kind(codec::head_kind::text), verb(v) {}
  friend bool operator==(const payload_tag&, const payload_tag&) = default;

  codec::head_kind kind = codec::head_kind::none;
  std::uint64_t operation = 0;
  std::string_view verb;
};

/// The elements before a message's fields, and the limits for reading it.
struct payload_header {
  std::uint32_t version = 0;
  payload_kind kind = payload_kind::command;
  payload_tag tag;
  std::size_t verb_bytes_max = SIZE_MAX;
  std::size_t fields_max = payload_reader::fields_max_default;

  void write(codec::field_writer& w) const;
  [[nodiscard]] payload_reader open(std::string_view bytes) const {
    return {bytes, version, kind, fields_max};
  }
  /// Reads a tag of the same kind as `tag`.
  payload_tag read_tag(payload_reader& r) const;
  /// Reads the tag and fails unless it is `tag`.
  void expect_tag(payload_reader& r) const;
};

/// Fails with "operation: 7 is unknown" or "verb: X is unknown".
void fail_unknown(payload_reader& r, const payload_tag& found);

/// Encodes and decodes `Message` from its field list (codec/fields.hpp).
template <class Message>
struct payload_type : payload_header {
  /// `reserved_bytes`: the expected size, to avoid reallocation.
  [[nodiscard]] std::string encode(const Message& m, std::size_t reserved_bytes = 0) const {
    codec::field_writer w(reserved_bytes);
    write(w);
    fields(w, m);
    w.close_array();
    return std::move(w).take();
  }
  [[nodiscard]] raft::expected<Message, codec::decode_error> decode(std::string_view bytes) const {
    auto r = open(bytes);
    expect_tag(r);
    return r.finish(r.template read<Message>());
  }
};

/// Creates the payload types of one processor.
struct payload_format {
  std::uint32_t version = 0;
  std::size_t verb_bytes_max = SIZE_MAX;

  template <class Message>
  [[nodiscard]] constexpr payload_type<Message> command(
      payload_tag tag = {}, std::size_t fields_max = payload_reader::fields_max_default) const {
    return {{version, payload_kind::command, tag, verb_bytes_max, fields_max}};
  }
  template <class Message>
  [[nodiscard]] constexpr payload_type<Message> query(payload_tag tag) const {
    return {{version, payload_kind::query, tag, verb_bytes_max}};
  }
  template <class Message>
  [[nodiscard]] constexpr payload_type<Message> reply(
      payload_tag tag, std::size_t fields_max = payload_reader::fields_max_default) const {
    return {{version, payload_kind::reply, tag, verb_bytes_max, fields_max}};
  }
  template <class Message>
  [[nodiscard]] constexpr payload_type<Message> record(
      payload_tag tag = {}, std::size_t fields_max = payload_reader::fields_max_default) const {
    return {{version, payload_kind::record, tag, verb_bytes_max, fields_max}};
  }
};

/// Decodes the message whose tag the payload has. The types must differ only in their tags.
template <class Result, class First, class... Others>
raft::expected<Result, codec::decode_error> decode_any(std::string_view bytes,
                                                       const payload_type<First>& first,
                                                       const payload_type<Others>&... others) {
  auto r = first.open(bytes);
  const auto found = first.read_tag(r);
  Result result;
  const auto read_as = [&]<class Message>(const payload_type<Message>& type) {
    if (found != type.tag) return false;
    result = r.template read<Message>();
    return true;
  };
  if (!(read_as(first) || ... || read_as(others))) fail_unknown(r, found);
  return r.finish(std::move(result));
}

}  // namespace troupe::processors
