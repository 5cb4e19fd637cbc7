// troupectl certificates: creates a CA and each node's certificate. Contacts no node.
#include <algorithm>
#include <sstream>

#include "actors/tls/authority.hpp"
#include "apps/ctl/commands.hpp"
#include "codec/address.hpp"
#include "server/options_values.hpp"

namespace troupe::apps {
namespace {

struct certificates_arguments {
  std::string directory;
  std::vector<std::string> nodes;
  int days = 730;
};

std::string host_without_port(const std::string& text) {
  const auto address = codec::is_ipv6(text) ? std::nullopt : codec::split_address(text);
  return address ? address->host : std::string(codec::without_brackets(text));
}

/// Accepts "1=a,b 2=c", and therefore also the --members format "1=a:7101,2=c:7101".
parsed<std::vector<actors::wanted_certificate>> certificates_wanted(
    const certificates_arguments& arguments) {
  std::string list;
  for (const auto& node : arguments.nodes) list += node + ' ';
  std::replace(list.begin(), list.end(), ',', ' ');
  std::vector<actors::wanted_certificate> all;
  std::istringstream words(list);
  for (std::string word; words >> word;) {
    if (const auto sign = word.find('='); sign != std::string::npos) {
      const auto id = parse_number(word.substr(0, sign), 1, node_id_max);
      if (!id) return raft::unexpected("the id in \"" + word + "\" " + id.error());
      const auto name = "node-" + std::to_string(*id);
      if (std::any_of(all.begin(), all.end(), [&](const auto& one) { return one.name == name; })) {
        return raft::unexpected("node " + std::to_string(*id) + " is listed twice");
      }
      all.push_back({name, {}, arguments.days});
      word.erase(0, sign + 1);
    }
    if (all.empty()) break;
    all.back().hosts.push_back(host_without_port(word));
  }
  if (all.empty()) return raft::unexpected<std::string>("nodes must be ID=HOST, as in 1=127.0.0.1");
  return all;
}

outcome make_certificates(session& s, const certificates_arguments& arguments) {
  const auto wanted = certificates_wanted(arguments);
  if (!wanted) return raft::unexpected<failure>({exit_usage, wanted.error()});
  const auto paths = actors::issue_certificates(arguments.directory, *wanted);
  if (!paths) return raft::unexpected<failure>({exit_refused, paths.error()});
  std::string text;
  for (const auto& path : *paths) text += "wrote " + path + '\n';
  return report(
      s, {{"files", *paths}},
      text +
          "Each node needs authority.pem and its own two files; clients need only authority.pem. "
          "Keep authority.key off the nodes.");
}

}  // namespace

void add_certificates_command(CLI::App& app, command& selected) {
  const auto [certificates, arguments] = add_command(
      app, "certificates", "create a CA and TLS certificates for nodes; run again to renew them",
      selected, make_certificates);
  certificates
      ->add_option("directory", arguments->directory, "output directory; an existing CA is reused")
      ->required();
  certificates
      ->add_option("nodes", arguments->nodes,
                   "ID=HOST,HOST for each node: all of its host names and IP addresses")
      ->required();
  certificates
      ->add_option("--days", arguments->days, "days until the certificates expire (default 730)")
      ->check(CLI::Range(1, actors::authority_days));
}

}  // namespace troupe::apps
