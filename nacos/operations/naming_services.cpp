#include "nacos/operations/naming_services.hpp"

#include <algorithm>

namespace troupe::http {

std::vector<naming::subscriber> subscribers_of(const naming_services& in,
                                               const naming::service_key& key) {
  std::vector<naming::subscriber> all;
  if (in.subscriptions) all = in.subscriptions->subscribers(key);
  if (in.clients) {
    for (auto& who : in.clients->subscribers(key)) all.push_back(std::move(who));
  }
  return all;
}

std::vector<naming::service_key> subscribed_by(const naming_services& in, std::string_view client) {
  auto all = in.subscriptions ? in.subscriptions->subscribed_by(client)
                              : std::vector<naming::service_key>();
  return all.empty() && in.clients ? in.clients->subscribed_by(client) : all;
}

naming::push_counts pushes_of(const naming_services& in) {
  naming::push_counts all;
  if (in.subscriptions) all = in.subscriptions->counts();
  if (!in.clients) return all;
  const auto more = in.clients->pushes();
  all.pushed += more.pushed;
  all.failed += more.failed;
  all.acked += more.acked;
  all.repeated += more.repeated;
  all.cost_ms_total += more.cost_ms_total;
  all.cost_ms_max = std::max(all.cost_ms_max, more.cost_ms_max);
  all.subscribers += more.subscribers;
  all.subscriptions += more.subscriptions;
  return all;
}

}  // namespace troupe::http
