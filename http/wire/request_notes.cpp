#include "http/wire/request_notes.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "actors/recent_events.hpp"
#include "codec/group_name.hpp"
#include "http/wire/request_counts.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {
namespace {

bool is_operators_change(std::string_view method, std::string_view path) {
  if (!path.starts_with("/admin/v1/")) return false;
  // A backup, a sign-out, checks, a processor's own requests, and the many requests of a restore.
  if (path == "/admin/v1/backup" || path == "/admin/v1/sign-in") return false;
  if (method == "DELETE") return true;  // an app or a group may be named like an ending
  constexpr std::array endings{"/members/check", "/sessions", "/command",
                               "/query",         "/contents", "/restore/backup"};
  return std::ranges::none_of(endings, [path](const char* end) { return path.ends_with(end); });
}

bool is_group_of_kind(std::string_view path) {
  constexpr std::string_view groups = "/admin/v1/groups/";
  if (!path.starts_with(groups)) return false;
  const auto name = percent_decode(path.substr(groups.size())).value_or("");
  return !codec::kind_named_by(codec::split_exact_name(name).name).empty();
}

}  // namespace

void note_command(const exchange& call, unsigned status) {
  const auto& r = call.request();
  if (outcome_of_status(status) != request_outcome::ok) return;
  if (!is_operators_change(r.method, r.path)) return;
  if (is_group_of_kind(r.path)) return;  // the directory sums up creations and removals
  if (r.method != "POST" && r.method != "PUT" && r.method != "DELETE") return;
  actors::note_event(actors::event_kind::command, std::string(r.method).append(" ").append(r.path),
                     call.user());
}

}  // namespace troupe::http
