#include "durable/testing/effect_recorder.hpp"

#include <utility>

#include "durable/trace_link.hpp"

namespace troupe::durable {

void effect_recorder::add_stub(effect_definition stub) {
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
  if (const auto parent = parent_in(effect.trace)) {
    current.traceparent = codec::encode_traceparent(*parent);
  }
  const auto* real = app.find_effect(effect.name);
  if (real == nullptr) return run_attempt(app, effect, current);
  const auto* stub = stubs_.find_effect(effect.name);
  if (stub == nullptr) {
    if (real->result == &type_of<void>) {
      return attempt_result{.value = std::string(encoded_nothing)};
    }
    return reject("the effect " + effect.name + " has a result; call stub<" + effect.name + ">()");
  }
  if (stub->result != real->result) {
    return reject("the stub for " + effect.name +
                  " must return the same type as the app's handler");
  }
  return run_attempt(stubs_, effect, current);
}

effect_recorder::records effect_recorder::recorded(const std::string& name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? records{} : found->second;
}

}  // namespace troupe::durable
