#include "tests/cluster/simulation/transfers.hpp"

#include <algorithm>
#include <memory>

#include "groups/channels/channel_calls.hpp"
#include "groups/channels/channel_pause.hpp"
#include "node/node_internals.hpp"
#include "tests/cluster/simulation/advice.hpp"

namespace troupe::simulated {
namespace {

constexpr std::uint64_t bank_count = 4;

std::string bank_name(std::uint64_t number) {
  return "bank:" + std::to_string(number);
}

void open_bank(cluster& c, const std::string& group) {
  const auto found = std::make_shared<raft::group_id>();
  c.insist("create " + group, [&](const node_access& n, const auto& done) {
    n.self.catalog().find_or_create_group(group, 10 * timeout,
                                          [found, done](const group_catalog::identified& r) {
                                            if (r) *found = r->id;
                                            done(r ? error{} : r.error());
                                          });
  });
  c.banks.opened(group, *found);
}

/// Returns the exact name, so that no late request can remove a later bank.
std::string retire_bank(cluster& c, const std::string& group) {
  const auto id = c.banks.open().at(group);
  c.banks.closing(group);
  c.removed_tenants.insert(id);
  return codec::exact_group_name(group, id);
}

void remove_bank(cluster& c, const std::string& exact_name) {
  c.insist("remove " + exact_name, [&](const node_access& n, const auto& done) {
    n.self.catalog().remove_group(exact_name, 20 * timeout, [done](const error& why) {
      done(why.code == error_code::unknown_group ? error{} : why);  // an earlier attempt has won
    });
  });
}

/// Also from and to names that have no bank at the moment, or never have one.
void keep_transferring(cluster& c) {
  if (!c.has_transfers) return;
  c.w.after(c.w.up_to(timeout), [&c] { keep_transferring(c); });
  if (c.w.running().empty()) return;
  const auto from = bank_name(c.w.below(bank_count));
  const auto to = bank_name(c.w.below(bank_count + 1));
  c.w.on(c.w.one_of(c.w.running()), [&](const node_access& n) {
    for (auto burst = 1 + c.w.below(3); burst > 0; --burst) {
      const auto units = static_cast<std::int64_t>(1 + c.w.below(20));
      const auto next = c.w.below(2) == 0 ? bank_name(c.w.below(bank_count)) : "";
      n.self.group(from).propose(raft::bytes(c.banks.transfer(units, to, next)), {2 * timeout, {}},
                                 [](const result& /*seen_by_the_ledger*/) {});
    }
  });
}

void pay(cluster& c, const std::string& from, const std::string& to) {
  c.insist(from + " pays " + to, [&](const node_access& n, const auto& done) {
    n.self.group(from).propose(raft::bytes(c.banks.transfer(1, to)), {2 * timeout, {}},
                               [done](const result& r) { done(r ? error{} : r.error()); });
  });
}

/// As a backup does. Zero ends the pause.
void pause_all_channels(cluster& c, std::chrono::milliseconds length) {
  c.ask<groups::node_replies>(c.w.one_of(c.members), [&](const node_access& n, const auto& done) {
    const auto& inside = n.self.inside();
    groups::pause_channels(*inside.others, inside.facts->self, 1, length, timeout, done);
  });
}

std::string unused_bank(cluster& c) {
  return "bank:at-" + std::to_string(c.w.now().count());
}

void await_messages(cluster& c) {
  c.w.pass_until([&] { return c.banks.in_flight().empty(); }, patience);
  require(c.banks.in_flight().empty(), "message " + c.banks.in_flight() + " is lost");
}

void await_empty_queues(cluster& c, const std::string& group) {
  c.insist("emptying the queues of " + group, [&](const node_access& n, const auto& done) {
    groups::ask_channel_rows(
        *n.self.inside().backend, group, {}, {}, [done](const groups::channel_page_result& page) {
          if (!page) return done(page.error());
          const bool is_clean = page->summary.queued.count == 0 && page->summary.gaps == 0;
          done(is_clean ? error{} : error{error_code::refused, "it has messages or gaps", {}});
        });
  });
}

}  // namespace

void start_transfers(cluster& c) {
  for (std::uint64_t i = 0; i < bank_count; ++i) open_bank(c, bank_name(i));
  c.has_transfers = true;
  keep_transferring(c);
}

void replace_banks(cluster& c, const std::function<void()>& disturb) {
  const auto repaired_at = c.w.now() + (8 * timeout);
  const names chosen{bank_name(c.w.below(bank_count)), bank_name(c.w.below(bank_count))};
  names removed;
  for (const auto& group : chosen) {
    if (!c.banks.open().contains(group)) continue;
    const auto exact_name = *removed.insert(retire_bank(c, group)).first;
    c.w.on(c.w.one_of(c.w.running()), [&](const node_access& n) {
      n.self.catalog().remove_group(exact_name, 20 * timeout, [](const error& /*repeated*/) {});
    });
  }
  disturb();
  for (const auto& exact_name : removed) remove_bank(c, exact_name);
  for (const auto& group : chosen) {
    if (c.w.below(4) != 0) open_bank(c, group);
  }
  c.w.pass_until([&] { return c.w.now() >= repaired_at; }, patience);
}

void move_bank(cluster& c) {
  const auto via = c.w.one_of(c.w.running());
  const auto state = c.directory_on(via);
  const auto* id = placement::lookup(state->group_ids, bank_name(c.w.below(bank_count)));
  if (id == nullptr) return;
  const auto& group = state->groups.at(*id);
  const auto& voters = group.desired.voters;
  const auto target = c.w.one_of(c.members);
  if (placement::has(voters, target)) return;
  const auto others = placement::without(voters, c.w.one_of({voters.begin(), voters.end()}));
  const placement::move_group move{*id, group.generation, placement::with(others, target)};
  c.ask<groups::directory_result>(
      via, [&](auto& n, const auto& done) { n.directory.propose(move, std::nullopt, done); });
}

void replace_bank_before_delivery(cluster& c) {
  const auto sender = unused_bank(c) + "-from";
  const auto receiver = unused_bank(c);
  open_bank(c, sender);
  open_bank(c, receiver);
  pause_all_channels(c, 25 * timeout);
  pay(c, sender, receiver);
  remove_bank(c, retire_bank(c, receiver));
  open_bank(c, receiver);
  pay(c, sender, receiver);
  pause_all_channels(c, {});
}

void abandon_removal(cluster& c) {
  const auto sender = unused_bank(c) + "-from";
  const auto receiver = unused_bank(c);
  open_bank(c, sender);
  open_bank(c, receiver);
  pay(c, sender, receiver);
  await_messages(c);
  pause_all_channels(c, 25 * timeout);
  const auto exact_name = retire_bank(c, receiver);
  const auto why = c.ask<error>(c.w.one_of(c.members), [&](auto& n, const auto& done) {
    n.self.catalog().remove_group(exact_name, 10 * timeout, done);
  });
  require(why && why->message.contains(sender), "a removal does not wait for its sender");
  c.w.pass(std::chrono::seconds{11});
  recover(c);
  require(!c.directory_on(*c.members.begin())->group_ids.contains(receiver),
          "no finding names an unfinished removal");
}

void verify_transfers(cluster& c) {
  if (!std::exchange(c.has_transfers, false)) return;
  c.w.pass(3 * timeout);  // for the clients' last commands
  await_messages(c);
  const auto total = std::make_shared<std::int64_t>(0);
  for (const auto& bank : c.banks.open()) {
    const auto& group = bank.first;
    await_empty_queues(c, group);
    c.insist("reading " + group, [&](const node_access& n, const auto& done) {
      n.self.group(group).query({}, {}, [total, done](const result& r) {
        if (r) *total += std::stoll(std::string(r->data.view()));
        done(r ? error{} : r.error());
      });
    });
  }
  require(*total == c.banks.expected_total(), "the banks have " + std::to_string(*total) +
                                                  " units instead of " +
                                                  std::to_string(c.banks.expected_total()));
}

}  // namespace troupe::simulated
