// scenario: what a test has declared for one run of the explorer, without its C++ types.
// Independent of plans and of the simulation.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "durable/api/app_client.hpp"
#include "durable/app_definition.hpp"
#include "durable/testing/explore/finding.hpp"
#include "troupe/app.hpp"

namespace troupe::durable::explorer {

struct call_source {
  std::string actor_type;
  std::vector<std::string> keys;
  const type_info* message = nullptr;
  std::function<encoded_message()> make;
};

/// A call before the plan.
struct preparation {
  actor_address actor;
  const type_info* type = nullptr;
  encoded_message message;
};

struct invariant {
  std::string name;
  const type_info* state = nullptr;
  std::function<bool(const std::string& key, std::string_view state)> holds;
};

struct finished_call {
  actor_address actor;
  encoded_message message;
  encoded_outcome result;
};

/// One version of the app.
struct program {
  /// Throws misuse if the app is invalid.
  explicit program(const app& given);

  app source;
  std::shared_ptr<const app_definition> definition;
};

struct receiver {
  const app_definition* app = nullptr;
  std::string handler;  ///< a workflow's handlers are not named like their messages
};

struct scenario {
  /// The version that the cluster starts with, and then the upgrade, if there is one.
  std::vector<std::shared_ptr<const program>> programs;
  std::vector<call_source> calls{};
  std::vector<invariant> invariants{};
  std::vector<effect_definition> stubs{};
  std::set<std::string> failing_effects{};  ///< may fail permanently
  std::vector<preparation> preparations{};

  [[nodiscard]] const app_definition& first() const { return *programs.front()->definition; }
  [[nodiscard]] const app_definition& last() const { return *programs.back()->definition; }
  /// The program that describes the data of this active version.
  [[nodiscard]] const app_definition& at(std::uint32_t version) const {
    return version <= first().version ? first() : last();
  }

  // These throw misuse if the app has no such thing.
  /// The public handler that takes this C++ type.
  [[nodiscard]] receiver receiver_of(std::string_view actor_type, const type_info& message) const;
  void check_actor(const type_info& state) const;
  void check_effect(const std::string& name) const;
  /// Of all declarations.
  void check() const;
};

}  // namespace troupe::durable::explorer
