// troupectl app remove: deletes an app with all its data.
#include <iostream>

#include "apps/ctl/backup/app_lists.hpp"
#include "apps/ctl/terminal.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

struct removal_arguments {
  std::string app;
  bool is_confirmed = false;
};

/// The nodes refuse to remove a program's app while it runs. Nothing else protects a worker app.
outcome confirm_removal(session& s, const std::string& name) {
  const auto apps = ask_for_apps(s);
  if (!apps) return raft::unexpected(apps.error());
  const auto found = apps->find(name);
  if (found != apps->end() && found->second.is_kind()) {
    std::cerr << "This permanently deletes all groups of kind " << name << ".\n";
    return ask_to_confirm("remove it");
  }
  if (found == apps->end() || !found->second.has_workers) return {};
  std::cerr << "This permanently deletes all actors, timers and pending calls of app " << name
            << ", even if its workers are running.\n";
  return ask_to_confirm("remove it");
}

outcome remove_app(session& s, const removal_arguments& given) {
  if (!given.is_confirmed) {
    if (auto confirmed = confirm_removal(s, given.app); !confirmed) return confirmed;
  }
  const auto done =
      send_for_json(s, {"DELETE", "/admin/v1/apps/" + http::percent_encode(given.app), {}, {}});
  if (!done) return raft::unexpected<failure>(done.error());
  return report(s, {{"removed", true}},
                "app " + given.app + " is removed; each node deletes its replicas");
}

}  // namespace

void add_app_removal(CLI::App& parent, command& selected) {
  const auto [remove, given] =
      add_command(parent, "remove", "delete an app or a kind with all its data", selected,
                  remove_app);
  remove->add_option("app", given->app, "name of the app")->required();
  remove->add_flag("--yes", given->is_confirmed, "do not ask before removing a worker app or kind");
  remove->footer(
      "A C++ app or a kind can be removed only if no running node registers it. A\n"
      "running worker stays idle, but one that starts later creates its app again. A\n"
      "node that is down deletes its replicas when it returns. The app's users and\n"
      "permissions remain.");
}

}  // namespace troupe::apps
