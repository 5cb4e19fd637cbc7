#include "http/wire/request_notes.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "actors/recent_events.hpp"
#include "http/wire/request_counts.hpp"

namespace troupe::http {
namespace {

bool is_operators_change(std::string_view path) {
  if (!path.starts_with("/admin/v1/")) return false;
  // Checks, a processor's own commands, and the many requests of a backup or its upload.
  constexpr std::array endings{"/members/check", "/command",  "/copies",
                               "/views",         "/contents", "/restore/backup"};
  return !path.starts_with("/admin/v1/copies/") && !path.starts_with("/admin/v1/views/") &&
         std::ranges::none_of(endings, [path](const char* end) { return path.ends_with(end); });
}

}  // namespace

void note_command(const exchange& call, unsigned status) {
  const auto& r = call.request();
  if (outcome_of_status(status) != request_outcome::ok || !is_operators_change(r.path)) return;
  if (r.method != "POST" && r.method != "PUT" && r.method != "DELETE") return;
  actors::note_event(actors::event_kind::command, std::string(r.method).append(" ").append(r.path),
                     call.user());
}

}  // namespace troupe::http
