#include "durable/testing/simulated_replica.hpp"

#include <cstring>
#include <utility>

#include "actors/apply_command.hpp"
#include "durable/testing/simulated_cluster.hpp"
#include "persistence/apply_records.hpp"

namespace troupe::durable {
namespace {

command command_in(const raft::entry& e) {
  std::uint32_t version = 0;
  std::memcpy(&version, e.data.view().data(), sizeof version);
  return {.index = e.index,
          .term = e.term,
          .data = raft::bytes(std::string(e.data.view().substr(sizeof version))),
          .version = version,
          .is_stamped = e.type == raft::entry_type::timed};
}

result to_result(reply replied, raft::log_index index = {}, raft::term term = {}) {
  if (!replied.success) {
    return raft::unexpected(error{replied.code, std::move(replied.error), {}, replied.reason});
  }
  return response{raft::bytes(std::move(replied.data)), index, term};
}

std::string handler_text(const actor_address& actor, const std::string& name) {
  return name + " on " + actor.type + '/' + actor.key;
}

}  // namespace

raft::bytes versioned_command(std::uint32_t version, std::string_view data) {
  std::string bytes(sizeof version, '\0');
  std::memcpy(bytes.data(), &version, sizeof version);
  bytes += data;
  return raft::bytes(std::move(bytes));
}

simulated_replica::simulated_replica(simulated_cluster& cluster, int node, std::uint32_t index,
                                     const simulated_program& program,
                                     std::function<std::uint64_t()> cluster_time_ms)
    : cluster_(cluster),
      node_(node),
      index_(index),
      is_app_(program.app != nullptr),
      program_version_(is_app_ ? program.app->version : 0),
      processor_(program.make([this](const commit_summary& s) { summary_ = s; }, index)) {
  if (auto* const hosted = dynamic_cast<shard*>(processor_.get())) {
    hosted->set_query_clock(std::move(cluster_time_ms));
  }
}

void simulated_replica::load(const checkpoint& from) {
  state_ = std::make_unique<persistence::memory_state>();
  applied_ = from.point;
  version_ = from.version;
  if (!from.point.index.is_none()) {
    const auto write = state_->begin();
    for (const auto& [key, value] : from.keys) write->put(key, value);
    if (from.time_ms != 0) persistence::put_time(write->own(), from.time_ms);
    const auto stored = write->commit({from.point.index, from.point.term, {}});
    if (!stored.ok()) cluster_.fail(stored.message());
  }
  processor_->loaded(*state_->view());
  wake_polls();
}

checkpoint_ptr simulated_replica::save() const {
  const auto time_ms = persistence::time_of(*state_->own_view());
  return std::make_shared<const checkpoint>(
      checkpoint{applied_, version_, state_->keys(), time_ms});
}

std::optional<time_point> simulated_replica::next_due() const {
  std::optional<time_point> due;
  try {
    calls_.find_due(*state_->view(), due);
  } catch (const std::exception& e) {
    cluster_.fail(std::string("next_due() threw an exception: ") + e.what());
  }
  return due;
}

std::vector<result> simulated_replica::apply(const raft::entries& committed) {
  std::vector<result> results;
  // Hooks need a summary for each entry.
  const auto step = cluster_.hooks() != nullptr ? 1 : committed.size();
  for (std::size_t first = 0; first < committed.size(); first += step) {
    apply_batch(std::span(committed).subspan(first, step), results);
  }
  return results;
}

void simulated_replica::apply_batch(std::span<const raft::entry_ptr> committed,
                                    std::vector<result>& results) {
  std::optional<committed_entry> observed;
  const auto write = state_->begin();
  for (const auto& e : committed) {
    if (!is_command(e->type)) {
      results.emplace_back(response{});
      continue;
    }
    const auto entry = command_in(*e);
    version_ = entry.version;
    const bool is_observed =
        cluster_.hooks() != nullptr && !cluster_.comparison(index_).has_run(e->index);
    written_rows rows;
    recording_batch recorded(*write, is_observed ? &rows : nullptr);
    auto replied = actors::apply_command(
        entry, *write, [&](const command& c, state_batch&) { return calls_.apply(c, recorded); });
    if (const auto held = write->read_status(); !held.ok()) {
      cluster_.fail("node " + std::to_string(node_) + " cannot apply " + held.message());
    }
    const applier self{node_, program_version_};
    const auto applied = [&](written_rows written) {
      return committed_entry{index_, entry.data, replied.data, {}, std::move(written), e->index,
                             self};
    };
    const auto difference =
        cluster_.comparison(index_).compare(self, entry, replied, recorded.hash());
    if (!difference.empty()) {
      auto own = applied(recorded.rows());
      commit(*write, *e);  // for the summary, which names the handlers
      own.summary = summary_;
      fail_as_diverged(difference, entry, own);
    }
    if (is_observed && replied.success && !rows.empty()) observed = applied(std::move(rows));
    results.push_back(to_result(std::move(replied), e->index, e->term));
  }
  commit(*write, *committed.back());
  if (observed) {
    observed->summary = summary_;
    cluster_.hooks()->committed(*std::move(observed));
  }
  wake_polls();
}

void simulated_replica::fail_as_diverged(const std::string& difference, const command& entry,
                                         const committed_entry& own) const {
  const auto first = cluster_.comparison(index_).first_applier(entry.index);
  auto text = difference + ": " + describe(entry);
  if (first.program_version == program_version_) {
    text += " is not deterministic";
  } else {
    text += " acts differently in the programs of versions " +
            std::to_string(first.program_version) + " and " + std::to_string(program_version_) +
            " while version " + std::to_string(entry.version) +
            " is active; the newer one must test version() before it changes what a handler does";
  }
  auto* const hooks = cluster_.hooks();
  cluster_.fail_as_diverged(hooks == nullptr ? text : text + hooks->diverged(first, own));
}

void simulated_replica::commit(persistence::state_write& write, const raft::entry& last) {
  const auto stored = write.commit({last.index, last.term, {}});
  if (!stored.ok()) cluster_.fail(stored.message());
  applied_.index = last.index;
  applied_.term = last.term;
  processor_->committed();
}

std::string simulated_replica::describe(const command& entry) const {
  constexpr std::size_t bytes_shown = 80;
  constexpr std::size_t handlers_shown = 8;
  if (!is_app_) {
    std::string text(entry.data.view().substr(0, bytes_shown));
    for (char& c : text) c = c < ' ' || c > '~' ? '?' : c;
    return "the command \"" + text + '"';
  }
  // The summary covers the batch up to this entry, whose handlers therefore come last.
  const auto& handlers = summary_.handlers;
  const auto decoded = decode_command(entry.data.view());
  const bool is_call = decoded && std::holds_alternative<call_command>(decoded->command);
  std::string names;
  for (std::size_t i = 1; i <= std::min(handlers.size(), handlers_shown); ++i) {
    const auto& ran = handlers[handlers.size() - i];
    if (!ran.kind && !is_call) break;
    names.insert(0, handler_text(ran.actor, ran.name) + (names.empty() ? "" : " or "));
    if (!ran.kind) return names;
  }
  if (is_call) {
    const auto& call = std::get<call_command>(decoded->command);
    return handler_text(call.actor, call.name) + (names.empty() ? "" : " or ... or " + names);
  }
  return names.empty() ? "the shard" : names;
}

result simulated_replica::query(std::string_view request) const {
  try {
    return to_result(processor_->query(request, *state_->view()));
  } catch (const std::exception& e) {
    return to_result(reply::refused(std::string("the processor failed: ") + e.what()));
  }
}

void simulated_replica::serve(raft::bytes request, completion done) {
  if (!is_app_ || operation_of(request.view()) != operation::poll) {
    return done(query(request.view()));
  }
  const auto decoded = decode_query(request.view());
  if (!decoded) return done(raft::unexpected(decoded.error()));
  waiting_poll poll{std::get<poll_query>(*decoded), std::move(request), std::move(done)};
  // A poll without a cursor starts now, so it cannot be repeated later.
  if (try_poll(poll, poll.asked.after.has_value())) return;

  const auto id = ++last_poll_id_;
  auto end = [weak = weak_from_this(), actor = poll.asked.actor, id] {
    const auto self = weak.lock();
    if (!self) return;
    if (const auto due = self->polls_[actor].extract(id)) self->try_poll(due.mapped(), false);
  };
  cluster_.events().after(std::chrono::milliseconds(poll.asked.wait_ms), std::move(end));
  auto& waiting = polls_[poll.asked.actor];
  waiting.emplace(id, std::move(poll));
}

bool simulated_replica::try_poll(const waiting_poll& poll, bool may_wait) const {
  auto replied = query(poll.request.view());
  if (replied && may_wait) {
    const auto decoded = decode_reply<poll_reply>(replied->data.view());
    if (decoded && !has_update(poll.asked, *decoded)) return false;
  }
  poll.done(std::move(replied));
  return true;
}

void simulated_replica::wake_polls() {
  const auto wake = [&](polls& waiting) {
    std::erase_if(waiting, [&](const auto& poll) { return try_poll(poll.second, true); });
  };
  if (std::exchange(summary_.is_reloaded, false)) {
    for (auto& [actor, waiting] : polls_) wake(waiting);
  }
  for (const auto& ran : std::exchange(summary_.handlers, {})) {
    const auto found = polls_.find(ran.actor);
    if (ran.has_changed && found != polls_.end()) wake(found->second);
  }
}

void simulated_replica::fail_polls(const error& why) {
  for (const auto& [actor, waiting] : std::exchange(polls_, {})) {
    for (const auto& [id, poll] : waiting) poll.done(raft::unexpected(why));
  }
}

void simulated_replica::set_role(const raft::soft_state& role, bool is_ready) {
  if (std::exchange(role_, role) != role) {
    processor_->member_changed(
        {processor_->group(), raft::node_id(node_), role.term, role.role == raft::role::leader});
  }
  if (std::exchange(is_leading_, is_ready) == is_ready) return;
  if (is_ready) {
    processor_->leader_started(role.term);
  } else {
    processor_->leader_stopped();
  }
}

}  // namespace troupe::durable
