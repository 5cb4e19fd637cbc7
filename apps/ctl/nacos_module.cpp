#include "apps/ctl/nacos_module.hpp"

#include <algorithm>

namespace troupe::apps {

outcome require_nacos(session& s) {
  const auto response = send_for_json(s, {"GET", "/console/modules", {}, {}});
  if (!response || !response->contains("modules")) return {};
  const auto& modules = response->at("modules");
  if (std::find(modules.begin(), modules.end(), "nacos") != modules.end()) return {};
  return raft::unexpected<failure>(
      {exit_refused,
       "this command needs the Nacos module, but the cluster runs without Nacos; check "
       "--endpoints"});
}

failure explain_nacos_failure(session& s, const failure& failed) {
  if (failed.exit_code != exit_refused) return failed;
  const auto present = require_nacos(s);
  return present ? failed : present.error();
}

void add_nacos_commands(CLI::App& app, command& selected) {
  add_config_commands(app, selected);
  add_service_commands(app, selected);
  add_instance_commands(app, selected);
  add_namespace_commands(app, selected);
  add_import_command(app, selected);
  // CLI11 calls a family's callback after that of its subcommand, which has set `selected`.
  const auto explain_failures = [&selected] {
    selected = [run = selected](session& s) -> outcome {
      const auto done = run(s);
      if (done) return {};
      return raft::unexpected<failure>(explain_nacos_failure(s, done.error()));
    };
  };
  for (const auto* family : {"config", "service", "instance", "namespace", "import"}) {
    app.get_subcommand(family)->group("Nacos subcommands")->callback(explain_failures);
  }
}

}  // namespace troupe::apps
