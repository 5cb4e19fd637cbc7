// log_frames: see the header.
#include "persistence/segments/log_frames.hpp"

#include <random>

#include "codec/checksum.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::persistence {
namespace {

constexpr std::size_t version_bytes = 16;
constexpr std::size_t frame_number_bytes = sizeof(std::uint64_t);
constexpr std::size_t length_at = frame_number_bytes;
constexpr std::size_t number_at = length_at + sizeof(std::uint32_t);
static_assert(number_at + frame_number_bytes == frame_header_bytes);

std::uint64_t checksum_of(std::string_view sealed, segment_salt salt) {
  if (salt == 0) return codec::checksum64(sealed);
  std::string before;
  append_big_endian(before, salt);
  return codec::checksum64(before, sealed);
}

}  // namespace

segment_salt draw_salt() {
  std::random_device device;
  std::uniform_int_distribution<segment_salt> any(1);
  return any(device);
}

std::string encode_segment_header(const segment_header& header) {
  std::string out(header.salt == 0 ? log_version : salted_log_version);
  out.resize(version_bytes);
  append_big_endian(out, header.salt);
  append_big_endian(out, header.number);
  append_big_endian(out, header.first_batch);
  append_big_endian(out, codec::checksum64(out));
  return out;
}

segment_header_view decode_segment_header(std::string_view segment) {
  if (segment.size() < segment_header_bytes) return {};
  const auto sealed = segment.substr(0, segment_header_bytes - frame_number_bytes);
  if (codec::checksum64(sealed) != read_big_endian<std::uint64_t>(segment, sealed.size())) {
    return {};
  }
  const auto version = sealed.substr(0, sealed.substr(0, version_bytes).find_last_not_of('\0') + 1);
  const bool is_salted = version == salted_log_version;
  if (!is_salted && version != log_version) return {std::nullopt, version};
  const auto salt = read_big_endian<segment_salt>(sealed, version_bytes);
  const auto number = read_big_endian<segment_number>(sealed, version_bytes + sizeof salt);
  const auto first_batch =
      read_big_endian<std::uint64_t>(sealed, version_bytes + frame_number_bytes);
  if (is_salted != (salt != 0)) return {};
  return {segment_header{number, first_batch, salt}, {}};
}

segment_salt salt_of_damaged(std::string_view segment) {
  std::string header(segment.substr(0, segment_header_bytes));
  for (char& byte : header) {
    for (unsigned bit = 1; bit < 256; bit <<= 1U) {
      const char whole = byte;
      byte = static_cast<char>(static_cast<unsigned char>(whole) ^ bit);
      if (const auto read = decode_segment_header(header); read.header) return read.header->salt;
      byte = whole;
    }
  }
  return 0;
}

void begin_frame(std::string& out) {
  out.assign(frame_header_bytes, '\0');
}

void seal_frame(std::uint64_t number, std::string& frame, segment_salt salt) {
  const auto length = static_cast<std::uint32_t>(frame.size() - frame_header_bytes);
  codec::store_big_endian(length, frame.data() + length_at);
  codec::store_big_endian(number, frame.data() + number_at);
  codec::store_big_endian(checksum_of(std::string_view(frame).substr(length_at), salt),
                          frame.data());
}

std::uint64_t first_frame_bytes(std::string_view segment) {
  if (segment.size() < segment_header_bytes + frame_header_bytes) return 0;
  return frame_header_bytes +
         std::uint64_t{read_big_endian<std::uint32_t>(segment, segment_header_bytes + length_at)};
}

std::optional<frame_view> read_frame(std::string_view segment, std::size_t at, segment_salt salt) {
  if (at > segment.size() || segment.size() - at < frame_header_bytes) return std::nullopt;
  const auto length = read_big_endian<std::uint32_t>(segment, at + length_at);
  const auto body_at = at + frame_header_bytes;
  if (length == 0 || segment.size() - body_at < length) return std::nullopt;
  const auto sealed = segment.substr(at + length_at, frame_header_bytes - length_at + length);
  if (checksum_of(sealed, salt) != read_big_endian<std::uint64_t>(segment, at)) {
    return std::nullopt;
  }
  return frame_view{read_big_endian<std::uint64_t>(segment, at + number_at), body_at,
                    segment.substr(body_at, length)};
}

std::optional<frame_view> find_frame(std::string_view segment, std::size_t from,
                                     std::uint64_t above, segment_salt salt) {
  for (auto at = from; at + frame_header_bytes < segment.size(); ++at) {
    // Frames are numbered without gaps and none is empty: only so many can lie between.
    const auto number = read_big_endian<std::uint64_t>(segment, at + number_at);
    if (number <= above || number - above > segment.size()) continue;
    if (const auto found = read_frame(segment, at, salt)) return found;
  }
  return std::nullopt;
}

}  // namespace troupe::persistence
