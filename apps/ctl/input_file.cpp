#include "apps/ctl/input_file.hpp"

#include <array>
#include <cerrno>
#include <fstream>
#include <iostream>
#include <system_error>
#include <utility>

#include "codec/saved_text.hpp"

namespace troupe::apps {

raft::expected<std::string, failure> read_raw_input(const std::string& file) {
  constexpr std::size_t bytes_max = 32U << 20U;  // the limit of a request body
  std::ifstream opened;
  if (file != "-") opened.open(file, std::ios::binary);
  std::istream& in = file == "-" ? std::cin : opened;
  std::string bytes;
  std::array<char, 65'536> block{};
  while (in) {
    in.read(block.data(), block.size());
    bytes.append(block.data(), static_cast<std::size_t>(in.gcount()));
    if (bytes.size() > bytes_max) {
      return raft::unexpected<failure>({exit_refused, file + " exceeds the request limit of " +
                                                          std::to_string(bytes_max) + " bytes"});
    }
  }
  // A directory opens, and fails when it is read.
  if (in.eof() && !in.bad()) return bytes;
  return raft::unexpected<failure>(
      {exit_usage, file + " cannot be read: " + std::system_category().message(errno)});
}

raft::expected<std::string, failure> read_input(const std::string& file) {
  auto bytes = read_raw_input(file);
  if (!bytes) return bytes;
  auto decoded = codec::decode_saved_text(*bytes);
  if (!decoded.fault) return std::move(decoded.text);
  return raft::unexpected<failure>(
      {exit_refused, (file == "-" ? "stdin" : file) + ": " + codec::describe(*decoded.fault)});
}

}  // namespace troupe::apps
