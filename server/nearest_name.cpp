#include "server/nearest_name.hpp"

#include <algorithm>
#include <cctype>
#include <vector>

namespace troupe::apps {
namespace {

constexpr std::size_t name_bytes_max = 64;

std::string without_case_and_separators(std::string_view name) {
  std::string plain;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if (c != '-' && c != '_' && c != ' ') plain += static_cast<char>(std::tolower(byte));
  }
  return plain;
}

/// The edit distance: insertions, deletions, substitutions and adjacent transpositions.
std::size_t slips_between(std::string_view left, std::string_view right) {
  std::vector<std::vector<std::size_t>> slips(left.size() + 1,
                                              std::vector<std::size_t>(right.size() + 1));
  for (std::size_t i = 0; i <= left.size(); ++i) {
    for (std::size_t k = 0; k <= right.size(); ++k) {
      if (i == 0 || k == 0) {
        slips[i][k] = i + k;
        continue;
      }
      const std::size_t change = left[i - 1] == right[k - 1] ? 0 : 1;
      slips[i][k] =
          std::min({slips[i - 1][k] + 1, slips[i][k - 1] + 1, slips[i - 1][k - 1] + change});
      const bool are_exchanged =
          i > 1 && k > 1 && left[i - 1] == right[k - 2] && left[i - 2] == right[k - 1];
      if (are_exchanged) slips[i][k] = std::min(slips[i][k], slips[i - 2][k - 2] + 1);
    }
  }
  return slips[left.size()][right.size()];
}

}  // namespace

std::string nearest_name(std::string_view typed, std::span<const std::string> known) {
  const auto meant = without_case_and_separators(typed);
  if (meant.empty() || meant.size() > name_bytes_max) return {};
  std::string nearest;
  // A third of a name may be wrong; beyond that the suggestion would be a guess.
  std::size_t fewest = std::min<std::size_t>(3, 1 + meant.size() / 3);
  for (const auto& name : known) {
    const auto plain = without_case_and_separators(name);
    auto slips = slips_between(meant, plain);
    // "election-timeout" for "election-timeout-ms": a correct prefix.
    if (meant.size() > 3 && plain.starts_with(meant)) slips = std::min<std::size_t>(slips, 1);
    if (slips >= fewest) continue;
    fewest = slips;
    nearest = name;
  }
  return nearest;
}

}  // namespace troupe::apps
