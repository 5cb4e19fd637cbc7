// options_values: from the text of a setting to its value, or to the reason why it has
// none. A reason completes the sentence `--name is "text": …`. Knows neither which settings there
// are nor where their text comes from.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::apps {

struct member_address {
  raft::node_id id;
  std::string address;  ///< host:port; an IPv6 host stands in brackets
  friend bool operator==(const member_address&, const member_address&) = default;
};

template <class T>
using parsed = raft::expected<T, std::string>;

/// Node ids stay within 63 bits: on disk and in JSON they travel as signed numbers.
constexpr std::uint64_t node_id_max = (std::uint64_t{1} << 63U) - 1;
constexpr std::size_t cluster_name_bytes_max = 64;

/// What a number counts when its text does not say it.
enum class unit : std::uint8_t {
  none,
  milliseconds,
  seconds,
  days,
  mib,
  mib_per_second,
  bytes,
  bytes_per_second
};

/// Blanks around a text never count, nor does the case of words.
parsed<std::uint64_t> parse_number(std::string_view text, std::uint64_t least, std::uint64_t most);
/// A number of `in`: "5000", "5s" and "0.5 min" are times, "64", "64MiB" and "1G" sizes.
parsed<std::uint64_t> parse_quantity(std::string_view text, unit in, std::uint64_t least,
                                     std::uint64_t most);
parsed<bool> parse_switch(std::string_view text);
/// The index of `text` among `names`, which are in small letters.
parsed<std::size_t> parse_choice(std::string_view text, std::initializer_list<const char*> names);
parsed<std::string> parse_address(std::string_view text);
/// What HTTP allows as the name of a header (RFC 7230 §3.2.6).
parsed<std::string> parse_header_name(std::string_view text);
parsed<std::string> parse_cluster_name(std::string_view text);
/// "a.example,b.example", without ports; "*" is a name too.
parsed<std::vector<std::string>> parse_host_names(std::string_view text);
/// "https://a.example,http://localhost:5173". Returns each as a browser sends it (RFC 6454 §6.2).
parsed<std::vector<std::string>> parse_origins(std::string_view text);
/// "1=host:port,2=host:port", with commas, blanks or both: sorted by id; ids and addresses are
/// unique.
parsed<std::vector<member_address>> parse_members(std::string_view text);

/// True for all addresses of this machine at once: 0.0.0.0 and [::].
bool is_wildcard(std::string_view address);

}  // namespace troupe::apps
