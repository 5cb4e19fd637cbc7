#include "durable/api/declaration_warnings.hpp"

#include <algorithm>
#include <iterator>
#include <mutex>
#include <set>
#include <stdexcept>
#include <utility>

#include "actors/logging.hpp"
#include "durable/encoding/row_type.hpp"

namespace troupe::durable {

namespace {

void add_struct_warnings(const std::string& prefix, const std::vector<const type_info*>& types,
                         std::vector<std::string>& warnings) {
  for (const auto* type : structs_in(types)) {
    const auto start = prefix + "struct " + std::string(type->name) + ": ";
    if (!type->has_constant_defaults()) {
      warnings.push_back(start +
                         "a default changes from one object to the next, so a stored value may "
                         "read back as another; use a constant, and set the field in a handler");
    }
  }
}

std::vector<const type_info*> types_declared_by(const app_definition& app) {
  std::vector<const type_info*> types;
  for (const auto& [name, effect] : app.effects) {
    types.insert(types.end(), {&effect.request(), &effect.result()});
  }
  for (const auto& [name, actor] : app.actors) {
    types.insert(types.end(), {&actor.state(), &actor.event()});
    for (const auto& [message, handler] : actor.handlers) {
      types.insert(types.end(), {&handler.message(), &handler.result()});
    }
  }
  return types;
}

/// Leaves out the types that cannot be described, and adds a warning for each.
std::vector<const type_info*> structs_of_rows(std::vector<std::string>& warnings) {
  std::vector<const type_info*> types;
  for (const auto type : row_types_of_program()) {
    try {
      std::ranges::copy(structs_in({&type()}), std::back_inserter(types));
    } catch (const std::exception& e) {
      warnings.push_back(std::string("table rows: ") + e.what());
    }
  }
  return types;
}

}  // namespace

void require_listed_members(const app_definition& app) {
  std::vector<std::string> logged_later;
  auto types = types_declared_by(app);
  std::ranges::copy(structs_of_rows(logged_later), std::back_inserter(types));
  for (const auto* type : structs_in(std::move(types))) {
    if (type->unlisted_member.empty()) continue;
    throw std::invalid_argument("struct " + std::string(type->name) + ": a member " +
                                type->unlisted_member +
                                " is not stored; add it to TROUPE_FIELDS, or to "
                                "TROUPE_TRANSIENT_FIELDS if that is intended");
  }
}

std::vector<std::string> warnings_of(const app_definition& app) {
  std::set<std::string> responses;
  for (const auto& [name, effect] : app.effects) responses.insert(effect.response_name);
  for (const auto& [name, actor] : app.actors) {
    for (const auto& [message, handler] : actor.handlers) {
      if (!handler.is_response) responses.insert(handler.response_name);
    }
  }

  std::vector<std::string> warnings;
  add_struct_warnings("app " + app.name + ": ", types_declared_by(app), warnings);
  for (const auto& [name, actor] : app.actors) {
    auto own = actor.warnings();
    for (const auto& [message, handler] : actor.handlers) {
      if (!handler.is_response || responses.contains(message)) continue;
      own.push_back("the handler for " + message +
                    " never runs, because no effect or handler has that result type; use the "
                    "exact type that it returns");
    }
    const auto start = "app " + app.name + ": actor " + name + ": ";
    for (const auto& warning : own) warnings.push_back(start + warning);
  }
  return warnings;
}

std::vector<std::string> warnings_of_row_types() {
  std::vector<std::string> warnings;
  const auto types = structs_of_rows(warnings);
  add_struct_warnings("table rows: ", types, warnings);
  return warnings;
}

void log_warnings(const app_definition& app) {
  static std::mutex mutex;
  static std::set<std::string> logged;
  const std::lock_guard lock(mutex);
  for (const auto& warnings : {warnings_of(app), warnings_of_row_types()}) {
    for (const auto& warning : warnings) {
      if (logged.insert(warning).second) actors::log_warning("{}", warning);
    }
  }
}

}  // namespace troupe::durable
