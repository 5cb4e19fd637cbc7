// The stream in which a node sends a backup, or the progress of a rescue, to troupectl.
#include <algorithm>

#include "backup/rules/job_stream.hpp"
#include "tests/fuzz/demands.hpp"

using namespace troupe;

namespace {

struct read_stream {
  std::string messages;  ///< those that the reader has found, encoded again
  bool is_valid = true;
  friend bool operator==(const read_stream&, const read_stream&) = default;
};

read_stream read_in_parts(std::string_view bytes, std::size_t part_bytes) {
  const fuzz::memory_meter meter({.bytes_per_byte = 8}, bytes.size());
  read_stream found;
  groups::job_stream_reader reader;
  const auto keep = [&found](groups::job_message kind, std::string_view body) {
    groups::append_message(found.messages, kind, body);
    return true;
  };
  for (std::size_t at = 0; at < bytes.size() && found.is_valid; at += part_bytes) {
    found.is_valid = reader.feed(bytes.substr(at, part_bytes), keep);
  }
  return found;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto bytes = fuzz::view_of(data, size);
  const auto whole = read_in_parts(bytes, size);
  fuzz::demand(bytes.starts_with(whole.messages), "the messages are the start of the stream");
  for (const std::size_t part_bytes : {1U, 4U, 7U, 64U}) {
    fuzz::demand(read_in_parts(bytes, part_bytes) == whole,
                 "the messages do not depend on how the stream is split");
  }
  const auto rest = read_in_parts(bytes.substr(whole.messages.size()), size);
  fuzz::demand(rest.messages.empty(), "every complete message is found");

  std::size_t calls = 0;
  const bool goes_on = groups::job_stream_reader().feed(bytes, [&calls](auto, auto) {
    ++calls;
    return false;
  });
  fuzz::demand(calls == std::min<std::size_t>(whole.messages.size(), 1) && (calls == 0 || !goes_on),
               "the reader stops when its visitor does");
  return 0;
}
