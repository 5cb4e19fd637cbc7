#include "server/options_values.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <optional>
#include <span>

#include "codec/address.hpp"

namespace troupe::apps {
namespace {

constexpr std::uint64_t port_max = 65535;

raft::unexpected<std::string> because(std::string reason) {
  return raft::unexpected<std::string>(std::move(reason));
}

std::optional<std::uint64_t> digits(std::string_view text) {
  std::uint64_t value = 0;
  const auto end = text.data() + text.size();
  const auto [stopped, failed] = std::from_chars(text.data(), end, value);
  if (failed != std::errc{} || stopped != end) return std::nullopt;
  return value;
}

constexpr std::string_view blanks_of_values = " \t\r\n";

std::string_view trim(std::string_view text) {
  const auto first = text.find_first_not_of(blanks_of_values);
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(blanks_of_values) - first + 1);
}

std::string small_letters(std::string_view text) {
  std::string small(trim(text));
  std::transform(small.begin(), small.end(), small.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return small;
}

struct named_size {
  std::string_view name;
  std::uint64_t size;
};

/// In milliseconds.
constexpr std::array times{named_size{"ms", 1},        named_size{"s", 1'000},
                           named_size{"sec", 1'000},   named_size{"m", 60'000},
                           named_size{"min", 60'000},  named_size{"h", 3'600'000},
                           named_size{"d", 86'400'000}};

/// In bytes. What people call a megabyte of memory or disk is 1024 kilobytes.
std::optional<std::uint64_t> bytes_of_unit(std::string_view name) {
  if (name == "b" || name == "byte" || name == "bytes") return 1;
  const auto power = name.empty() ? std::string_view::npos : std::string_view("kmgt").find(name[0]);
  if (power == std::string_view::npos) return std::nullopt;
  name.remove_prefix(1);
  if (!name.empty() && name != "b" && name != "i" && name != "ib") return std::nullopt;
  return std::uint64_t{1} << (10 * (power + 1));
}

bool is_time(unit in) {
  return in == unit::milliseconds || in == unit::seconds || in == unit::days;
}

std::optional<std::uint64_t> size_of(std::string_view name, unit in) {
  if (!is_time(in)) return bytes_of_unit(name);
  for (const auto& each : times) {
    if (each.name == name) return each.size;
  }
  return std::nullopt;
}

std::string_view usual_name(unit in) {
  switch (in) {
    case unit::milliseconds:
      return "ms";
    case unit::seconds:
      return "s";
    case unit::days:
      return "d";
    case unit::mib:
    case unit::mib_per_second:
      return "mib";
    case unit::bytes:
    case unit::bytes_per_second:
      return "b";
    case unit::none:
      break;
  }
  return "";
}

/// "1.5s" in thousandths of `in`; none when it is no quantity, or more than counts.
std::optional<std::uint64_t> thousandths(std::string_view text, unit in) {
  constexpr std::uint64_t whole_max = 1'000'000'000'000;
  const auto end = std::min(text.find_first_not_of("0123456789"), text.size());
  const auto whole = digits(text.substr(0, end));
  if (!whole || *whole > whole_max) return std::nullopt;
  text.remove_prefix(end);
  std::uint64_t number = *whole * 1'000;
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    const auto after = std::min(text.find_first_not_of("0123456789"), text.size());
    if (after == 0 || after > 3) return std::nullopt;
    std::string part(text.substr(0, after));
    part.resize(3, '0');
    number += *digits(part);
    text.remove_prefix(after);
  }
  const auto given = size_of(trim(text), in);
  const auto counted = size_of(usual_name(in), in);
  if (!given || !counted || number > UINT64_MAX / *given) return std::nullopt;
  number *= *given;
  if (number % *counted != 0) return std::nullopt;
  return number / *counted;
}

bool is_name_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
         c == '_' || c == '-';
}

bool is_host(std::string_view host) {
  return std::all_of(host.begin(), host.end(), is_name_character) || codec::is_ipv6(host);
}

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (std::size_t begin = 0; begin <= text.size();) {
    const auto end = std::min(text.find(separator, begin), text.size());
    parts.push_back(trim(text.substr(begin, end - begin)));
    begin = end + 1;
  }
  return parts;
}

/// Blanks part members as commas do, but for those around an equals sign.
std::vector<std::string_view> split_members(std::string_view text) {
  std::vector<std::string_view> members;
  for (auto rest : split(text, ',')) {
    for (std::size_t at = 1; at < rest.size(); ++at) {
      const bool begins = rest[at] != '=' && blanks_of_values.find(rest[at]) == rest.npos &&
                          blanks_of_values.find(rest[at - 1]) != rest.npos;
      const auto before = trim(rest.substr(0, at));
      if (!begins || before.ends_with('=')) continue;
      members.push_back(before);
      rest.remove_prefix(at);
      at = 0;
    }
    members.push_back(rest);
  }
  return members;
}

parsed<member_address> parse_member(std::string_view element) {
  const auto refuse = [element](const std::string& reason) {
    return because("element \"" + std::string(element) + "\" " + reason);
  };
  const auto equals = element.find('=');
  if (equals == std::string_view::npos) return refuse("must have the form id=host:port");
  const auto id = parse_number(trim(element.substr(0, equals)), 1, node_id_max);
  if (!id) return refuse("has a bad id: " + id.error());
  const auto address = parse_address(trim(element.substr(equals + 1)));
  if (!address) return refuse("has a bad address: " + address.error());
  return member_address{raft::node_id{*id}, *address};
}

/// The reason why `added` cannot stand beside `members`.
std::optional<std::string> clash(const std::vector<member_address>& members,
                                 const member_address& added) {
  for (const auto& member : members) {
    if (member.id == added.id) {
      return "id " + to_string(added.id) + " appears twice; give each member its own id";
    }
    if (member.address == added.address) {
      return "address " + added.address + " appears twice, for " + to_string(member.id) + " and " +
             to_string(added.id) + "; give each member its own address";
    }
  }
  return std::nullopt;
}

/// Without a final slash and without the scheme's default port.
std::optional<std::string> normal_origin(std::string_view url) {
  const auto scheme =
      url.substr(0, url.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789+-."));
  auto rest = url.substr(scheme.size());
  if (scheme.empty() || !rest.starts_with("://")) return std::nullopt;
  rest.remove_prefix(3);
  if (rest.ends_with('/')) rest.remove_suffix(1);
  const auto colon = rest.ends_with(']') ? std::string_view::npos : rest.rfind(':');
  const auto host = rest.substr(0, colon);
  const bool is_name = !host.empty() && std::ranges::all_of(host, is_name_character);
  const bool is_address = host.starts_with('[') && codec::is_ipv6(codec::without_brackets(host));
  if (!is_name && !is_address) return std::nullopt;
  auto origin = std::string(scheme).append("://").append(host);
  if (colon == std::string_view::npos) return origin;
  const auto port = digits(rest.substr(colon + 1));
  if (!port || *port == 0 || *port > port_max) return std::nullopt;
  const bool is_default = (scheme == "http" && *port == 80) || (scheme == "https" && *port == 443);
  return is_default ? origin : origin + ':' + std::to_string(*port);
}

}  // namespace

parsed<std::uint64_t> parse_number(std::string_view text, std::uint64_t least, std::uint64_t most) {
  // TOML parts thousands so: 20_000.
  std::string plain(trim(text));
  std::erase(plain, '_');
  const auto value = digits(plain);
  if (value && *value >= least && *value <= most) return *value;
  return because("must be a whole number from " + std::to_string(least) + " to " +
                 std::to_string(most));
}

parsed<std::uint64_t> parse_quantity(std::string_view text, unit in, std::uint64_t least,
                                     std::uint64_t most) {
  auto plain = parse_number(text, least, most);
  if (plain || in == unit::none) return plain;
  auto named = small_letters(text);
  const bool is_rate = in == unit::mib_per_second || in == unit::bytes_per_second;
  if (is_rate && named.ends_with("/s")) named.resize(named.size() - 2);
  const bool counts_bytes = in == unit::bytes || in == unit::bytes_per_second;
  if (auto bare = parse_number(named, least, most)) return bare;
  const auto value = thousandths(named, in);
  // A size such as 1.1GiB is no whole number of bytes.
  if (value && (counts_bytes || *value % 1'000 == 0) && *value / 1'000 >= least &&
      *value / 1'000 <= most) {
    return *value / 1'000;
  }
  const std::string_view what = in == unit::milliseconds ? "milliseconds"
                                : in == unit::seconds    ? "seconds"
                                : in == unit::days       ? "days"
                                : counts_bytes           ? "bytes"
                                                         : "MiB";
  return because(plain.error() + ", in " + std::string(what) + " or with a unit, as in " +
                 (is_time(in) ? in == unit::days ? "30d" : "5s" : "64MiB"));
}

parsed<bool> parse_switch(std::string_view text) {
  const auto word = small_letters(text);
  for (const auto* yes : {"true", "1", "yes", "on"}) {
    if (word == yes) return true;
  }
  for (const auto* no : {"false", "0", "no", "off"}) {
    if (word == no) return false;
  }
  return because("must be true or false");
}

parsed<std::size_t> parse_choice(std::string_view text, std::initializer_list<const char*> names) {
  const auto* found = std::find(names.begin(), names.end(), small_letters(text));
  if (found != names.end()) return static_cast<std::size_t>(found - names.begin());
  std::string all;
  for (const auto* name : names) all += (all.empty() ? "" : ", ") + std::string(name);
  return because("must be one of " + all);
}

parsed<std::string> parse_address(std::string_view text) {
  text = trim(text);
  const auto at = codec::split_address(text);
  // Without brackets the last part of an IPv6 address could be a port that somebody forgot.
  const bool is_clear = at && codec::join_address(at->host, at->port) == text;
  if (is_clear && is_host(at->host) && parse_number(at->port, 1, port_max)) {
    return std::string(text);
  }
  return because(
      "must be host:port, with a port from 1 to 65535, as in 127.0.0.1:7101 or [::1]:7101");
}

parsed<std::string> parse_header_name(std::string_view text) {
  text = trim(text);
  const bool good = !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return is_name_character(c) ||
           std::string_view("!#$%&'*+^`|~").find(c) != std::string_view::npos;
  });
  if (good) return std::string(text);
  return because("must be the name of a header: letters, digits and -_.!#$%&'*+^`|~");
}

parsed<std::string> parse_cluster_name(std::string_view text) {
  text = trim(text);
  const bool good = !text.empty() && text.size() <= cluster_name_bytes_max &&
                    std::all_of(text.begin(), text.end(), is_name_character);
  if (good) return std::string(text);
  return because("must be 1 to " + std::to_string(cluster_name_bytes_max) +
                 " letters, digits, '.', '_' or '-'");
}

parsed<std::vector<std::string>> parse_host_names(std::string_view text) {
  std::vector<std::string> names;
  for (const auto name : split_members(text)) {
    if (name != "*" && (name.empty() || !is_host(name))) {
      return because("element \"" + std::string(name) +
                     "\" must be a host name without a scheme or port, or * for any name");
    }
    names.emplace_back(name);
  }
  return names;
}

parsed<std::vector<std::string>> parse_origins(std::string_view text) {
  std::vector<std::string> origins;
  for (const auto element : split_members(text)) {
    auto origin = normal_origin(small_letters(element));
    if (!origin) {
      return because("element \"" + std::string(element) +
                     "\" must be a scheme, an ASCII host and an optional port, such as "
                     "https://app.example.com, without a path or wildcard");
    }
    origins.push_back(*std::move(origin));
  }
  return origins;
}

parsed<std::vector<member_address>> parse_members(std::string_view text) {
  std::vector<member_address> members;
  for (const auto element : split_members(text)) {
    const auto member = parse_member(element);
    if (!member) return because(member.error());
    if (const auto reason = clash(members, *member)) return because(*reason);
    members.push_back(*member);
  }
  std::sort(members.begin(), members.end(),
            [](const auto& left, const auto& right) { return left.id < right.id; });
  return members;
}

bool is_wildcard(std::string_view address) {
  const auto at = codec::split_address(address);
  return at && (at->host == "0.0.0.0" || at->host == "::");
}

}  // namespace troupe::apps
