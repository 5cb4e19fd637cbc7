#include "nacos/http/connection_balance.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::http {

std::vector<connection_move> balance(std::vector<connection_load> nodes, double tolerance) {
  std::vector<connection_move> moves;
  if (nodes.empty()) return moves;
  std::sort(nodes.begin(), nodes.end(), [](const auto& a, const auto& b) {
    return std::tie(a.connections, a.address) < std::tie(b.connections, b.address);
  });
  double total = 0;
  for (const auto& n : nodes) total += static_cast<double>(n.connections);
  const auto average = total / static_cast<double>(nodes.size());
  const auto most = static_cast<std::size_t>(average * (1 + tolerance));
  const auto least = static_cast<std::size_t>(average * (1 - tolerance));
  auto empty = nodes.begin();
  for (auto full = nodes.rbegin(); full != nodes.rend() && full->connections > most; ++full) {
    if (empty->connections >= least) break;
    moves.push_back({full->address, most, empty->address});
    ++empty;
  }
  return moves;
}

}  // namespace troupe::http
