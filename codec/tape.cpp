#include "codec/tape.hpp"

#include <array>

#include "codec/msgpack_walk.hpp"

namespace troupe::codec {
namespace {

const char* name_of(token_kind kind) {
  constexpr std::array names = {"nil", "a boolean", "a number", "a string", "binary", "an array"};
  return names[static_cast<std::size_t>(kind)];
}

std::string describe(walk_error error, head_kind last, std::size_t tokens_max) {
  switch (error) {
    case walk_error::truncated:
      return "truncated";
    case walk_error::signed_number:
      return "a negative number is not allowed";
    case walk_error::extension:
      return "an extension is not allowed";
    case walk_error::rejected:
      return last == head_kind::map ? "a map is not allowed" : "a float is not allowed";
    case walk_error::too_deep:
      return "nesting deeper than " + std::to_string(nesting_max) + " is not allowed";
    case walk_error::too_many_values:
      return "more than " + std::to_string(tokens_max) + " values in one object is not allowed";
    default:
      return "an invalid type byte is not allowed";
  }
}

token token_of(const msgpack_head& head) {
  token t;
  switch (head.kind) {
    case head_kind::boolean:
      t.kind = token_kind::boolean;
      t.number = head.number;
      break;
    case head_kind::number:
      t.kind = token_kind::number;
      t.number = head.number;
      break;
    case head_kind::text:
    case head_kind::binary:
      t.kind = head.kind == head_kind::text ? token_kind::text : token_kind::binary;
      t.size = static_cast<std::uint32_t>(head.run.size());
      t.data = head.run.data();
      break;
    case head_kind::array:
      t.kind = token_kind::array;
      t.size = static_cast<std::uint32_t>(head.number);
      break;
    default:
      break;
  }
  return t;
}

}  // namespace

[[gnu::flatten]] raft::expected<void, decode_error> tape::parse(std::string_view bytes,
                                                                std::size_t& offset,
                                                                std::size_t tokens_max) {
  tokens_.clear();
  auto last = head_kind::none;
  const auto walked =
      walk_object<nesting_max>(bytes.substr(offset), tokens_max, [&](const msgpack_head& head) {
        last = head.kind;
        if (head.kind == head_kind::real || head.kind == head_kind::map) return false;
        if (tokens_.size() < tokens_max) tokens_.push_back(token_of(head));
        return true;
      });
  if (walked.error != walk_error::none) {
    return raft::unexpected(decode_error{"msgpack: " + describe(walked.error, last, tokens_max)});
  }
  offset += walked.offset;
  return {};
}

raft::expected<void, decode_error> tape::parse_whole(std::string_view record,
                                                     std::size_t tokens_max) {
  std::size_t offset = 0;
  auto parsed = parse(record, offset, tokens_max);
  if (parsed && offset != record.size()) {
    return raft::unexpected(decode_error{"msgpack: " + std::to_string(record.size() - offset) +
                                         " bytes after the object"});
  }
  return parsed;
}

const token* cursor::take(const char* field, token_kind wanted) {
  if (!ok()) {
    return nullptr;
  }
  if (next_ == end_) {
    refuse(field, "missing");
    return nullptr;
  }
  if (next_->kind != wanted) {
    refuse(field, std::string("must be ") + name_of(wanted) + ", is " + name_of(next_->kind));
    return nullptr;
  }
  return next_++;
}

std::uint64_t cursor::number(const char* field, std::uint64_t max) {
  const token* t = take(field, token_kind::number);
  if (t == nullptr) {
    return 0;
  }
  if (t->number > max) {
    refuse(field, std::to_string(t->number) + ", at most " + std::to_string(max));
    return 0;
  }
  return t->number;
}

bool cursor::boolean(const char* field) {
  const token* t = take(field, token_kind::boolean);
  return t != nullptr && t->number != 0;
}

std::string_view cursor::text(const char* field, std::size_t bytes_max) {
  const token* t = take(field, token_kind::text);
  if (t == nullptr) {
    return {};
  }
  if (t->size > bytes_max) {
    refuse(field, std::to_string(t->size) + " bytes, at most " + std::to_string(bytes_max));
    return {};
  }
  return {t->data, t->size};
}

std::string_view cursor::binary(const char* field) {
  const token* t = take(field, token_kind::binary);
  return t == nullptr ? std::string_view() : std::string_view(t->data, t->size);
}

std::uint32_t cursor::array(const char* field, std::uint32_t min, std::uint32_t max) {
  const token* t = take(field, token_kind::array);
  if (t == nullptr) {
    return 0;
  }
  if (t->size < min || t->size > max) {
    refuse(field, std::to_string(t->size) + " elements, must be " + std::to_string(min) + " to " +
                      std::to_string(max));
    return 0;
  }
  return t->size;
}

bool cursor::nil() {
  if (!ok() || next_ == end_ || next_->kind != token_kind::nil) {
    return false;
  }
  ++next_;
  return true;
}

void cursor::refuse(const char* field, std::string why) {
  if (ok()) {
    error_.what = std::string(field) + ": " + std::move(why);
  }
}

}  // namespace troupe::codec
