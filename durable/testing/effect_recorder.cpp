#include "durable/testing/effect_recorder.hpp"

#include <utility>

#include "durable/encoding/schema_builder.hpp"
#include "durable/trace_link.hpp"

namespace troupe::durable {
namespace {

/// Whether the two are one type on the wire, apart from fields that only one version has.
bool are_versions_of_one_type(const type_info& first, const type_info& second) {
  if (&first == &second) return true;
  schema a;
  schema b;
  if (name_of(schema_builder(a).add(first)) != name_of(schema_builder(b).add(second))) return false;
  for (const auto& [type, fields] : a.structs) {
    const auto& others = b.structs[type];
    for (const auto& [name, field] : fields) {
      const auto other = others.find(name);
      if (other != others.end() && name_of(other->second.type) != name_of(field.type)) return false;
    }
  }
  return true;
}

}  // namespace

void effect_recorder::add_stub(effect_definition stub) {
  catch_permanent_errors(stub);
  auto& stored = stubs_.effects[stub.name];
  stored = std::move(stub);
}

outcome<attempt_result> effect_recorder::run(const app_definition& app,
                                             const effect_attempt& effect, time_point now) {
  auto& all = by_name_[effect.name];
  const auto [position, is_new] = positions_.emplace(effect.name + ' ' + effect.key, all.size());
  if (is_new) all.push_back({effect.request, effect.key});
  ++all[position->second].attempts;

  attempt current{effect.key, effect.number, now + std::chrono::milliseconds(effect.timeout_ms)};
  current.stop_flag = effect.stop_flag;
  current.traceparent = traceparent_in(effect.trace);
  const auto* real = app.find_effect(effect.name);
  if (real == nullptr) return run_attempt(app, effect, current);
  const auto* stub = stubs_.find_effect(effect.name);
  if (stub == nullptr) {
    if (real->result == &type_of<void>) {
      return attempt_result{.value = std::string(encoded_nothing)};
    }
    return reject("the effect " + effect.name + " has a result; call stub<" + effect.name + ">()");
  }
  if (!are_versions_of_one_type(stub->result(), real->result())) {
    return reject("the stub for " + effect.name +
                  " must return the same type as the app's handler, or another version of it");
  }
  return run_attempt(stubs_, effect, current);
}

effect_recorder::records effect_recorder::recorded(const std::string& name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? records{} : found->second;
}

std::shared_ptr<effect_slots> effect_recorder::slots_of(int node) {
  auto& slots = slots_[node];
  if (!slots) slots = std::make_shared<effect_slots>();
  return slots;
}

}  // namespace troupe::durable
