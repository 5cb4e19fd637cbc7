#include "cluster/founding/legacy_probe.hpp"

#include <utility>

#include "actors/gather.hpp"
#include "cluster/founding/address_finder.hpp"
#include "codec/request_codec.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {
namespace {

struct legacy_answers {
  std::size_t missing = 0;
  legacy_report report;
  bool was_added = false;
};

/// `take` returns false if the response is inconclusive.
template <class Take>
completion collect_into(const actors::gather<legacy_answers>& all, Take take) {
  return all.callback([take](legacy_answers& answers, const result& response) {
    if (take(answers, response)) --answers.missing;
  });
}

bool take_legacy_members(legacy_answers& all, const result& response) {
  if (!response) return false;
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"  // for programs, not for this purpose
  const auto members = codec::decode_members(response->data.view());
#pragma GCC diagnostic pop
  if (!members) return false;
  for (const auto& member : *members) all.report.members.push_back(member.id);
  return true;
}

}  // namespace

void probe_legacy_peer(const actors::peer_links& links, raft::node_id self, raft::node_id peer,
                       const std::vector<group_entry_ptr>& groups,
                       std::chrono::milliseconds timeout, std::function<void(legacy_report)> done) {
  auto conclude = [peer, done = std::move(done)](legacy_answers answers) {
    if (answers.missing > 0) return;
    answers.report.peer = peer;
    // A node that was added is not an initial member, whatever the flags say.
    if (answers.was_added) answers.report.members.clear();
    done(std::move(answers.report));
  };
  const actors::gather<legacy_answers> all(std::move(conclude), {2 + groups.size(), {}, false});
  const auto ask = [&](codec::request_kind kind, std::string_view group, completion answered) {
    codec::request request;
    request.kind = kind;
    request.group = group;
    ask_node(links, peer, std::move(request), clock::now(), timeout, std::move(answered));
  };
  ask(codec::request_kind::members, {}, collect_into(all, take_legacy_members));
  ask(codec::request_kind::query_local, addresses_question,
      collect_into(all, [self](legacy_answers& answers, const result& response) {
        if (!response) return response.error().code == error_code::unknown_group;
        const auto known = codec::decode_roster(response->data.view());
        if (!known || !known->contains(self)) return false;
        answers.was_added = known->at(self).added != 0;
        return true;
      }));
  // A leadership transfer that names no node fails, with one of two codes.
  for (const auto& group : groups) {
    ask(codec::request_kind::transfer, group->name(),
        collect_into(all, [id = group->id()](legacy_answers& answers, const result& response) {
          const auto code = response ? error_code::ok : response.error().code;
          if (code == error_code::unparsable_peer) answers.report.registered.insert(id);
          return code == error_code::unparsable_peer || code == error_code::unknown_group;
        }));
  }
}

}  // namespace troupe::groups
