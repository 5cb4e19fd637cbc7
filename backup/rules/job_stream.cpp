#include "backup/rules/job_stream.hpp"

#include <array>
#include <cstdint>

#include "codec/big_endian.hpp"

namespace troupe::groups {
namespace {

constexpr std::size_t job_header_bytes = 1 + sizeof(std::uint32_t);
constexpr std::uint32_t job_body_bytes_max = 1U << 30U;

}  // namespace

void append_message(std::string& out, job_message kind, std::string_view body) {
  std::array<char, job_header_bytes> header{static_cast<char>(kind)};
  codec::store_big_endian(static_cast<std::uint32_t>(body.size()), &header[1]);
  out.append(header.data(), header.size()).append(body);
}

bool job_stream_reader::feed(std::string_view bytes, const visitor& visit) {
  unfinished_ += bytes;
  std::string_view rest = unfinished_;
  while (rest.size() >= job_header_bytes) {
    const auto size = codec::load_big_endian<std::uint32_t>(&rest[1]);
    if (size > job_body_bytes_max) return false;
    if (rest.size() - job_header_bytes < size) break;
    if (!visit(static_cast<job_message>(rest[0]), rest.substr(job_header_bytes, size))) {
      return false;
    }
    rest.remove_prefix(job_header_bytes + size);
  }
  unfinished_.erase(0, unfinished_.size() - rest.size());
  return true;
}

}  // namespace troupe::groups
