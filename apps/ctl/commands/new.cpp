// troupectl new: writes a project from a template, and prints its commands. Contacts no node.
#include <algorithm>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/starter/instructions.hpp"
#include "apps/ctl/starter/project_folder.hpp"
#include "cluster/health/shell_word.hpp"

namespace troupe::apps {
namespace {

struct project_arguments {
  std::string template_name;
  std::string folder;
  std::string packages;
  std::string prefix;
};

std::vector<starter_file> template_for(const std::string& template_name) {
  const auto folder = template_name + '/';
  std::vector<starter_file> files;
  for (const auto& [name, content] : starter_files()) {
    if (name.starts_with(folder)) files.push_back({name.substr(folder.size()), content});
  }
  return files;
}

/// Adds Troupe's location to the commands that install it. No default is searched, because the
/// commands would install whichever files happen to be there.
outcome locate_troupe(const project_arguments& given, instruction& install) {
  if (given.packages.empty() && given.prefix.empty()) return {};
  if (!given.prefix.empty() && given.template_name != "cpp" && given.template_name != "processor") {
    return raft::unexpected<failure>(
        {exit_usage,
         "--prefix is only for cpp and processor, as a prefix contains no SDK; use --packages"});
  }
  const auto line = given.prefix.empty() ? command_for_packages(given.packages, install)
                                         : command_for_prefix(given.prefix);
  if (!line) return raft::unexpected<failure>({exit_refused, line.error()});
  if (!given.prefix.empty()) install.commands.clear();
  install.commands.insert(install.commands.begin(), *line);
  return {};
}

/// The text is a valid shell script, so that any part of it can be pasted.
outcome report_project(const session& s, const project_arguments& given,
                       const std::vector<starter_file>& files,
                       const std::vector<instruction>& steps) {
  nlohmann::json listed;
  for (const auto& file : files) listed["files"].push_back(file.name);
  std::string text = "# Created the project. Run these commands, which its README.md explains.";
  if (given.packages.empty() && given.prefix.empty()) {
    text += "\n# First set PACKAGES to the absolute path of the folder with the Troupe packages.";
  }
  for (const auto& step : steps) {
    listed["steps"].push_back({{"title", step.title}, {"commands", step.commands}});
    text += "\n\n# " + step.title;
    for (const auto& line : step.commands) text += '\n' + line;
  }
  return report(s, listed, text);
}

outcome create_project(session& s, const project_arguments& given) {
  const auto files = template_for(given.template_name);
  const auto readme = std::ranges::find(files, std::string_view("README.md"), &starter_file::name);
  auto steps = instructions_in(readme->content);
  auto& install = steps.front();
  if (auto located = locate_troupe(given, install); !located) return located;
  const auto folder = write_project(given.folder, files);
  if (!folder) return raft::unexpected<failure>({exit_refused, folder.error()});
  install.commands.insert(install.commands.begin(), "cd " + health::shell_word(*folder));
  return report_project(s, given, files, steps);
}

}  // namespace

void add_new_command(CLI::App& app, command& selected) {
  const auto [project, arguments] =
      add_command(app, "new", "create a project with its tests", selected, create_project);
  project
      ->add_option(
          "template", arguments->template_name,
          "python, typescript or cpp for a durable actor and a workflow; processor for a C++ "
          "server with a processor actor and a kind")
      ->required()
      ->check(CLI::IsMember({"python", "typescript", "cpp", "processor"}));
  project->add_option("folder", arguments->folder, "a new or empty folder")->required();
  auto* packages = project->add_option(
      "--packages", arguments->packages,
      "folder with the files of ./run package (default: the printed commands use $PACKAGES)");
  project
      ->add_option("--prefix", arguments->prefix,
                   "for C++: use the Troupe that is installed there, such as /usr")
      ->excludes(packages);
  project->footer("Prints the commands that install, run, call and test the project.");
}

}  // namespace troupe::apps
