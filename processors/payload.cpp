#include "processors/payload.hpp"

#include "codec/msgpack_walk.hpp"

namespace troupe::processors {

namespace {

/// Nothing that we encode nests deeper; deeper input is somebody's attack or a bug.
constexpr std::size_t depth_max = 8;

/// These texts become replies of apply, so they must be the same in every version.
std::string describe(const codec::walk_result& walked, std::size_t payload_bytes) {
  switch (walked.error) {
    case codec::walk_error::none:
      return std::to_string(payload_bytes - walked.offset) + " bytes too many";
    case codec::walk_error::truncated:
      return "ends too early at byte " + std::to_string(walked.offset);
    case codec::walk_error::signed_number:
      return "negative numbers have no meaning";
    case codec::walk_error::extension:
      return "extension types have no meaning";
    case codec::walk_error::too_deep:
      return "nested too deeply";
    case codec::walk_error::too_many_values:
      return "more fields than allowed";
    default:
      return "not msgpack at byte " + std::to_string(walked.offset);
  }
}

}  // namespace

payload_writer::payload_writer(std::uint32_t version, payload_kind kind, std::uint32_t fields,
                               std::size_t bytes)
    : field_writer(bytes) {
  array(fields + 2).integer(version).integer(static_cast<std::uint64_t>(kind));
}

payload_reader::payload_reader(std::string_view bytes, std::uint32_t version, payload_kind kind,
                               std::size_t fields_max)
    : field_reader(bytes) {
  const auto walked = codec::walk_object<depth_max>(
      bytes, fields_max, [](const codec::msgpack_head&) { return true; });
  if (walked.error != codec::walk_error::none || walked.offset != bytes.size()) {
    fail("payload", describe(walked, bytes.size()));
    return;
  }
  if (array("payload", fields_max) < 2) fail("payload: lacks version and kind");
  if (const auto found = integer("version"); ok() && found != version) {
    fail("version: " + std::to_string(found) + " is unknown, this node knows " +
         std::to_string(version));
  }
  if (const auto found = integer("kind"); ok() && found != static_cast<std::uint64_t>(kind)) {
    fail("kind: " + std::to_string(found) + " where " +
         std::to_string(static_cast<unsigned>(kind)) + " belongs");
  }
}

void payload_reader::expect(std::uint64_t operation) {
  if (integer("operation") != operation) fail("operation: answers something else");
}

void payload_header::write(codec::field_writer& w) const {
  w.open_array();
  w.integer(version);
  w.integer(static_cast<std::uint64_t>(kind));
  if (tag.kind == codec::head_kind::number) w.integer(tag.operation);
  if (tag.kind == codec::head_kind::text) w.text(tag.verb);
}

payload_tag payload_header::read_tag(payload_reader& r) const {
  if (tag.kind == codec::head_kind::number) return r.integer("operation");
  if (tag.kind == codec::head_kind::text) return r.text("verb", verb_bytes_max);
  return {};
}

void payload_header::expect_tag(payload_reader& r) const {
  if (tag.kind == codec::head_kind::number) return r.expect(tag.operation);
  if (read_tag(r) != tag) r.fail("verb: is not " + std::string(tag.verb));
}

void fail_unknown(payload_reader& r, const payload_tag& found) {
  if (found.kind == codec::head_kind::number) {
    r.fail("operation", std::to_string(found.operation) + " is unknown");
  } else {
    r.fail("verb", std::string(found.verb) + " is unknown");
  }
}

}  // namespace troupe::processors
