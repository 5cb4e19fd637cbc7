#include "nacos/grpc/requests/connected.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::grpc {

namespace {

http::connected_client seen(const session& who) {
  const auto& link = *who.link();
  const auto& info = who.info();
  return {link.id(),          info.version, info.app,     link.remote_ip(),
          link.remote_port(), info.ip,      info.since_ms};
}

}  // namespace

std::vector<http::connected_client> connected::all() const {
  std::vector<http::connected_client> out;
  for (const auto& who : of_.sessions->all()) out.push_back(seen(*who));
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  return out;
}

std::optional<http::connected_client> connected::find(std::string_view id) const {
  const auto who = of_.sessions->find(id);
  return who ? std::optional(seen(*who)) : std::nullopt;
}

std::vector<http::connected_clients::publication> connected::published_by(
    std::string_view id) const {
  std::vector<publication> out;
  const auto who = of_.sessions->find(id);
  if (!who) return out;
  for (auto& [service, addresses] : of_.ephemeral->published_by(who->name())) {
    for (auto& address : addresses) out.push_back({service, std::move(address)});
  }
  return out;
}

std::vector<naming::service_key> connected::subscribed_by(std::string_view id) const {
  const auto who = of_.sessions->find(id);
  return who ? of_.subscribers->subscribed_by(who) : std::vector<naming::service_key>();
}

void connected::send_away_all_but(std::size_t left, const std::string& to) {
  auto all = of_.sessions->all();
  std::erase_if(all, [](const session_ptr& who) { return who->is_redirected(); });
  if (all.size() <= left) return;
  std::sort(all.begin(), all.end(), [](const session_ptr& a, const session_ptr& b) {
    return std::tie(b->info().since_ms, b->name()) < std::tie(a->info().since_ms, a->name());
  });
  all.resize(all.size() - left);
  for (const auto& who : all) who->mark_redirected();
  of_.redirects->add(all, to, of_.steady_ms());
}

bool connected::send_away(std::string_view id, const std::string& to) {
  const auto who = of_.sessions->find(id);
  if (!who) return false;
  who->mark_redirected();
  of_.redirects->add({who}, to, of_.steady_ms());
  return true;
}

}  // namespace troupe::grpc
