#include "nacos/grpc/wire/payload.hpp"

#include <cstdint>
#include <utility>

namespace troupe::grpc {

namespace {

/// The lowest three bits of a field's tag, which determine its length.
enum class wire_type : std::uint8_t { varint = 0, fixed64 = 1, delimited = 2, fixed32 = 5 };

struct field {
  std::uint64_t number;
  std::string_view value;
};

/// Reads the length-delimited fields of one message and skips the others.
class field_reader {
 public:
  /// `count` is shared with the readers of enclosing and nested messages.
  field_reader(std::string_view bytes, std::size_t& count) : left_(bytes), count_(&count) {}

  /// Returns nothing at the end or after an error.
  std::optional<field> next() {
    while (!left_.empty() && !broken_) {
      const auto tag = varint();
      if (tag >> 3U == 0 || tag >> 32U != 0 || ++*count_ > fields_max) broken_ = true;
      switch (static_cast<wire_type>(tag & 7U)) {
        case wire_type::varint:
          varint();
          break;
        case wire_type::fixed64:
          take(8);
          break;
        case wire_type::fixed32:
          take(4);
          break;
        case wire_type::delimited: {
          const auto value = take(varint());
          if (!broken_) return field{tag >> 3U, value};
          break;
        }
        default:
          broken_ = true;
      }
    }
    return std::nullopt;
  }

  [[nodiscard]] bool is_broken() const { return broken_; }

 private:
  std::string_view take(std::uint64_t bytes) {
    if (bytes > left_.size()) broken_ = true;
    if (broken_) return {};
    const auto taken = left_.substr(0, bytes);
    left_.remove_prefix(bytes);
    return taken;
  }

  std::uint64_t varint() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
      const auto next = take(1);
      if (broken_) return 0;
      const auto byte = static_cast<std::uint8_t>(next.front());
      value |= std::uint64_t{byte & 0x7FU} << shift;
      if (byte < 0x80U) return value;
    }
    broken_ = true;
    return 0;
  }

  std::string_view left_;
  std::size_t* count_;
  bool broken_ = false;
};

/// Calls `take` for each field. Returns false if the bytes are not protobuf or `take` fails.
template <class Take>
bool read_fields(std::string_view bytes, std::size_t& count, Take take) {
  field_reader fields(bytes, count);
  while (const auto f = fields.next()) {
    if (!take(f->number, f->value)) return false;
  }
  return !fields.is_broken();
}

bool read_header(std::string_view bytes, std::size_t& count, message& to) {
  if (to.headers.size() == headers_max) return false;
  auto& [name, value] = to.headers.emplace_back();
  return read_fields(bytes, count, [&name = name, &value = value](auto number, auto text) {
    if (number == 1) name = text;
    if (number == 2) value = text;
    return true;
  });
}

bool read_metadata(std::string_view bytes, std::size_t& count, message& to) {
  return read_fields(bytes, count, [&](auto number, auto value) {
    if (number == 3) to.type = value;
    if (number == 8) to.client_ip = value;
    return number != 7 || read_header(value, count, to);
  });
}

bool read_any(std::string_view bytes, std::size_t& count, message& to) {
  return read_fields(bytes, count, [&to](auto number, auto value) {
    if (number == 2) to.body = value;
    return true;
  });
}

std::size_t varint_size(std::size_t value) {
  std::size_t size = 1;
  while (value >>= 7U) ++size;
  return size;
}

/// Includes the tag, which is one byte for all fields used here.
std::size_t field_size(std::size_t value_bytes) {
  return 1 + varint_size(value_bytes) + value_bytes;
}

/// Protobuf omits empty strings.
std::size_t text_size(const std::string& text) {
  return text.empty() ? 0 : field_size(text.size());
}

std::size_t header_size(const std::pair<std::string, std::string>& header) {
  return field_size(header.first.size()) + field_size(header.second.size());
}

std::size_t metadata_size(const message& m) {
  auto size = text_size(m.type) + text_size(m.client_ip);
  for (const auto& header : m.headers) size += field_size(header_size(header));
  return size;
}

void append_tag(std::string& to, unsigned number, std::size_t value_bytes) {
  to.push_back(static_cast<char>(number << 3U | static_cast<unsigned>(wire_type::delimited)));
  for (; value_bytes >= 0x80U; value_bytes >>= 7U) {
    to.push_back(static_cast<char>(value_bytes | 0x80U));
  }
  to.push_back(static_cast<char>(value_bytes));
}

void append_field(std::string& to, unsigned number, const std::string& value) {
  append_tag(to, number, value.size());
  to += value;
}

void append_text(std::string& to, unsigned number, const std::string& text) {
  if (!text.empty()) append_field(to, number, text);
}

}  // namespace

std::optional<message> decode_payload(std::string_view bytes) {
  std::optional<message> read(std::in_place);
  std::size_t count = 0;
  const bool is_whole = read_fields(bytes, count, [&](auto number, auto value) {
    if (number == 2) return read_metadata(value, count, *read);
    return number != 3 || read_any(value, count, *read);
  });
  if (!is_whole) read.reset();
  return read;
}

std::size_t payload_size(const message& m) {
  return field_size(metadata_size(m)) + field_size(text_size(m.body));
}

void append_payload_head(std::string& to, const message& m) {
  append_tag(to, 2, metadata_size(m));
  append_text(to, 3, m.type);
  for (const auto& header : m.headers) {
    append_tag(to, 7, header_size(header));
    append_field(to, 1, header.first);
    append_field(to, 2, header.second);
  }
  append_text(to, 8, m.client_ip);
  append_tag(to, 3, text_size(m.body));
  if (!m.body.empty()) append_tag(to, 2, m.body.size());
}

void append_payload(std::string& to, const message& m) {
  append_payload_head(to, m);
  to += m.body;
}

}  // namespace troupe::grpc
