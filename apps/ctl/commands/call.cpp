// troupectl group call, group query: text commands and queries for user-defined processors.
#include <unistd.h>

#include <iostream>
#include <optional>
#include <sstream>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "codec/group_name.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

struct call_arguments {
  std::string group;
  std::vector<std::string> words;
  bool local = false;
  std::optional<std::uint64_t> after;

  [[nodiscard]] std::string text() const {
    std::string all;
    for (const auto& word : words) all.append(&word == words.data() ? "" : " ").append(word);
    return all;
  }
};

outcome list_callable(session& s) {
  const auto answer = send_for_json(s, {"GET", "/admin/v1/calls", {}, {}});
  if (!answer) return raft::unexpected<failure>(answer.error());
  if (s.output == output_format::json) return report(s, *answer, {});
  table lines({"GROUP", "TAKES"});
  for (const auto& g : answer->at("groups")) lines.add({cell(g.at("name")), cell(g.at("help"))});
  lines.print(std::cout);
  return {};
}

outcome print_answer_to(session& s, http_request request, bool has_waited = false) {
  request.tells_patience = true;
  const auto answer = s.client.send(request);
  if (!answer) return raft::unexpected<failure>(answer.error());
  const auto index = header_of(*answer, "Troupe-Index");
  if (s.output == output_format::json) {
    nlohmann::json output{{"answer", answer->body}};
    if (!index.empty()) output["index"] = index;
    std::cout << output.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) << '\n';
    return {};
  }
  const bool is_terminal = ::isatty(STDOUT_FILENO) != 0;
  std::istringstream lines(answer->body);
  for (std::string line; std::getline(lines, line);) {
    std::cout << (is_terminal ? printable(line) : line) << '\n';
  }
  if (has_waited) std::cerr << "index " << printable(index) << '\n';
  return {};
}

outcome call_group(session& s, const call_arguments& given) {
  if (given.group.empty()) return list_callable(s);
  if (given.words.empty()) {
    return raft::unexpected<failure>(
        {exit_usage,
         "the command is missing; \"troupectl group call\" lists the commands of each group"});
  }
  return print_answer_to(s, {"POST", group_target(given.group) + "/command", given.text(), {}});
}

outcome query_group(session& s, const call_arguments& given) {
  auto group = given.group;
  if (given.after && !codec::kind_named_by(group).empty()) {
    // The query may be repeated on another node, and the index is only for this group.
    const auto found = send_for_json(s, {"GET", group_target(group) + "/id", {}, {}});
    if (!found) return raft::unexpected<failure>(found.error());
    group = cell(found->at("exact_name"));
  }
  // Proxies commonly limit a request line to 8 KiB.
  constexpr std::size_t text_bytes_max = 7'000;
  http_request request{"GET", group_target(group) + "/query", {}, {}};
  request.is_query = true;
  const auto add = [&request](const std::string& parameter) {
    request.target += (request.target.contains('?') ? '&' : '?') + parameter;
  };
  if (const auto text = http::percent_encode(given.text()); text.size() <= text_bytes_max) {
    add("text=" + text);
  } else {
    request.method = "POST";
    request.body = given.text();
  }
  if (given.local) add("consistency=local");
  if (given.after) add("after=" + std::to_string(*given.after));
  return print_answer_to(s, std::move(request), given.after.has_value());
}

}  // namespace

void add_call_commands(CLI::App& group, command& selected) {
  const auto [call, called] = add_command(
      group, "call", "send a command to a user-defined processor", selected, call_group);
  call->add_option("group", called->group,
                   "name of the group; omit it to list each group's commands");
  call->add_option("text", called->words, "the command");
  const auto [query, asked] =
      add_command(group, "query", "query a user-defined processor", selected, query_group);
  query->add_option("group", asked->group, "name of the group")->required();
  query->add_option("text", asked->words, "the query");
  query->add_flag("--local", asked->local, "read the endpoint's local state, which may be stale");
  query
      ->add_option("--after", asked->after,
                   "wait until the state has passed this index, and print the one that was read")
      ->check(CLI::NonNegativeNumber);
}

}  // namespace troupe::apps
