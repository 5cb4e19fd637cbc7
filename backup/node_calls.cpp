#include "backup/node_calls.hpp"

#include <set>
#include <utility>

#include "codec/bounded_json.hpp"
#include "groups/requests/ask_all.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

raft::bytes encode_call(const call_message& m) {
  const auto fields = m.fields.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return raft::bytes(fields + '\n' + m.bytes);
}

call_result decode_call(std::string_view payload) {
  const auto end = payload.find('\n');
  auto fields = read_json<nlohmann::json>(payload.substr(0, end)).value;
  if (end == std::string_view::npos || !fields.is_object()) {
    return raft::unexpected(error{error_code::invalid_argument, "malformed message", {}});
  }
  return call_message{std::move(fields), std::string(payload.substr(end + 1))};
}

result handle_call(const node_calls::handler& answer, std::string_view payload) {
  try {
    const auto request = decode_call(payload);
    const auto reply = request ? answer(*request) : request;
    if (!reply) return raft::unexpected(reply.error());
    return response{encode_call(*reply), {}, {}};
  } catch (const std::exception& failed) {
    return raft::unexpected(error{error_code::refused, failed.what(), {}});
  }
}

}  // namespace

call_result pending_call::wait() {
  const auto reply = reply_.wait(raft::unexpected(no_response()), timeout_);
  auto decoded = reply ? decode_call(reply->data.view()) : raft::unexpected(reply.error());
  if (decoded) return decoded;
  const auto& why = decoded.error();
  // All requests may be repeated.
  const auto code = why.code == error_code::outcome_unknown ? error_code::read_timed_out : why.code;
  return raft::unexpected(error{code, "node " + to_string(node_) + ": " + why.message, {}});
}

node_calls::node_calls(node& running, std::string part, handler answer)
    : self_(running.inside().facts->self), peers_(running.inside().others), part_(std::move(part)) {
  peers_->serve(part_, [work = work_, answer = std::move(answer)](const raft::bytes& payload,
                                                                  const completion& done) {
    if (work->post([answer, payload, done] { done(handle_call(answer, payload.view())); })) return;
    done(raft::unexpected(error{error_code::overloaded, "it is busy or stopping", {}}));
  });
}

void node_calls::stop() {
  work_->stop();
}

pending_call node_calls::start(raft::node_id to, const call_message& request,
                               std::chrono::milliseconds timeout) const {
  pending_call call;
  call.node_ = to;
  call.timeout_ = timeout;
  if (to == self_) {
    peers_->answer(part_, encode_call(request), call.reply_.taker());
  } else {
    peers_->ask(to, part_, encode_call(request), timeout, call.reply_.taker());
  }
  return call;
}

// Not ask_all(): these handlers block, so this node's own needs the timeout too.
std::map<raft::node_id, call_result> node_calls::call_all(const call_message& request,
                                                          std::chrono::milliseconds timeout) const {
  std::map<raft::node_id, pending_call> calls;
  for (const auto id : reached()) calls.emplace(id, start(id, request, timeout));
  std::map<raft::node_id, call_result> replies;
  for (auto& [id, call] : calls) replies.emplace(id, call.wait());
  return replies;
}

std::vector<raft::node_id> node_calls::reached() const {
  return nodes_to_ask(*peers_, self_, asked_nodes::connected);
}

void call_connected(node& running, const std::string& part, const call_message& request,
                    std::chrono::milliseconds timeout,
                    std::function<void(std::map<raft::node_id, call_message>)> done) {
  const auto& inside = running.inside();
  ask_all(*inside.others, inside.facts->self, asked_nodes::connected, part, encode_call(request),
          timeout, [done = std::move(done)](const node_replies& replies) {
            std::map<raft::node_id, call_message> messages;
            for (const auto& [id, reply] : replies) {
              if (!reply) continue;
              if (auto one = decode_call(reply->data.view())) messages[id] = *std::move(one);
            }
            done(std::move(messages));
          });
}

nlohmann::json json_of(const std::vector<raft::node_id>& nodes) {
  auto list = nlohmann::json::array();
  for (const auto id : nodes) list.push_back(id.value());
  return list;
}

std::vector<raft::node_id> nodes_in(const nlohmann::json& list) {
  std::vector<raft::node_id> nodes;
  for (const auto id : list.get<std::set<std::uint64_t>>()) nodes.emplace_back(id);
  return nodes;
}

}  // namespace troupe::groups
