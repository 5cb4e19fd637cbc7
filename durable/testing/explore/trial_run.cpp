// trial_run, and the functions of testing::trial.
#include "durable/testing/explore/trial_run.hpp"

#include <utility>

#include "durable/testing/explore/plan_generator.hpp"

namespace troupe::durable::explorer {
namespace {

constexpr raft::node_id plan_stream{200};
constexpr raft::node_id stub_stream{201};

finding finding_of(const testing::failure& thrown) {
  std::string text = thrown.what();
  if (text.starts_with("seed ")) text.erase(0, text.find(": ") + 2);
  const bool diverges = text.ends_with("is not deterministic");
  return {diverges ? "makes the replicas diverge" : "fails the simulation", std::move(text)};
}

}  // namespace

trial_run::trial_run(const exploration& shared, plan given, bool generates)
    : shared_(shared),
      plan_(std::move(given)),
      generates_(generates),
      declared_{{shared.tested}},
      random_(plan_.seed, stub_stream) {
  try {
    testing::trial own(*this);
    shared.test(own);
  } catch (const has_failed&) {
    // It is recorded.
  } catch (const testing::failure& e) {
    if (!run_) throw misuse{e.what()};
    fail(finding_of(e));
  } catch (const std::exception& e) {
    if (!run_) throw misuse{std::string("the test threw before its run began: ") + e.what()};
    fail({"makes the test throw", e.what()});
  }
  if (!run_) throw misuse{"the test must call trial::run()"};
  failure_ = run_->monitor().failure();
}

void trial_run::run() {
  if (run_) throw misuse{"the test must call trial::run() only once"};
  declared_.check();
  if (generates_) {
    // Stubs must get the same numbers when the plan is given.
    const auto for_stubs = std::exchange(random_, raft::chance(plan_.seed, plan_stream));
    plan_.actions =
        generate_actions(declared_, random_, shared_.options.nodes, shared_.options.actions);
    random_ = for_stubs;
  }
  run_.emplace(declared_, shared_.options, events_);
  try {
    run_->run(plan_);
  } catch (const testing::failure& e) {
    fail(finding_of(e));
  }
  if (run_->monitor().failure()) throw has_failed{};
  has_drained_ = true;
}

plan_run& trial_run::finished(std::string_view function) {
  if (!has_drained_) throw misuse{"call " + std::string(function) + "() after trial::run()"};
  return *run_;
}

void trial_run::fail(finding found) {
  run_->monitor().fail(std::move(found));
}

}  // namespace troupe::durable::explorer

namespace troupe::testing {

durable::explorer::scenario& trial::declare(std::string_view function) {
  if (own_.run_) {
    throw durable::explorer::misuse{"call " + std::string(function) + "() before trial::run()"};
  }
  return own_.declared_;
}

void trial::may_upgrade(const app& next) {
  auto& programs = declare("may_upgrade").programs;
  if (programs.size() > 1) throw durable::explorer::misuse{"call may_upgrade() only once"};
  programs.push_back(std::make_shared<const durable::explorer::program>(next));
}

std::uint64_t trial::draw(bool has_choice, std::uint64_t highest) {
  if (!has_choice) throw durable::explorer::misuse{"number() or pick() has no value to choose"};
  auto& random = own_.random_;
  if (highest > 8 && random.below(4) == 0) return random.below(2) == 0 ? 0 : highest;
  return highest == UINT64_MAX ? random.draw() : random.draw() % (highest + 1);
}

void trial::run() {
  own_.run();
}

void trial::check(const std::string& name, bool holds, const std::string& detail) {
  if (!own_.run_) throw durable::explorer::misuse{"call check() in a stub, or after trial::run()"};
  if (holds) return;
  own_.fail({"breaks \"" + name + '"', detail});
  // In a stub, the run ends with the current event.
  if (own_.has_drained_) throw durable::explorer::trial_run::has_failed{};
}

std::map<std::string, std::string> trial::states_of(const durable::type_info& type) const {
  const auto& all = own_.finished("actors").monitor().states();
  own_.declared_.check_actor(type);
  std::map<std::string, std::string> found;
  for (const auto& [actor, state] : all) {
    if (actor.type == type.name) found.emplace(actor.key, state);
  }
  return found;
}

std::vector<durable::explorer::finished_call> trial::calls_of(
    std::string_view actor_type, const durable::type_info& message) const {
  auto found = own_.finished("results").calls();
  const auto handler = own_.declared_.receiver_of(actor_type, message).handler;
  std::erase_if(found, [&](const auto& one) {
    return one.actor.type != actor_type || one.message.name != handler;
  });
  return found;
}

simulation& trial::drained() {
  return own_.finished("call").sim();
}

}  // namespace troupe::testing
