#include "durable/workers/version_changes.hpp"

namespace troupe::durable {
namespace {

void add_enum_values(std::vector<std::string>& out, const std::string& place,
                     const schema_type& earlier, const schema_type& newest) {
  for (const auto& [value, name] : newest.names) {
    if (earlier.names.contains(value)) continue;
    out.push_back(("value " + name).append(" of ").append(place));
  }
  if (earlier.element.empty() || newest.element.empty()) return;
  add_enum_values(out, place, earlier.element.front(), newest.element.front());
}

void add_lacked_handlers(std::vector<std::string>& out, const std::string& type,
                         const schema_actor& earlier, const schema_actor& newest) {
  for (const auto& [name, handler] : newest.handlers) {
    auto place = ("handler " + type).append(".").append(name);
    if (const auto known = earlier.handlers.find(name); known != earlier.handlers.end()) {
      add_enum_values(out, "the result of " + place, known->second.result, handler.result);
    } else {
      out.push_back(std::move(place));
    }
  }
}

void add_lacked_row_values(std::vector<std::string>& out, const std::string& type,
                           const schema_actor& earlier, const schema_actor& newest) {
  for (const auto& [name, table] : newest.tables) {
    const auto known = earlier.tables.find(name);
    if (known == earlier.tables.end()) continue;
    add_enum_values(out, ("table " + type).append(".").append(name), known->second, table);
  }
}

}  // namespace

std::vector<std::string> lacked_parts(const schema& earlier, const schema& newest) {
  std::vector<std::string> out;
  for (const auto& [name, type] : newest.actors) {
    if (const auto known = earlier.actors.find(name); known != earlier.actors.end()) {
      add_lacked_handlers(out, name, known->second, type);
      add_lacked_row_values(out, name, known->second, type);
    } else {
      out.push_back((type.is_workflow ? "workflow " : "actor type ") + name);
    }
  }
  for (const auto& [earlier_name, type] : matching_structs(earlier, newest)) {
    const auto known = earlier.structs.find(earlier_name);
    for (const auto& [name, field] : newest.structs.at(type)) {
      auto place = ("field " + type).append(".").append(name);
      if (const auto same = known->second.find(name); same != known->second.end()) {
        add_enum_values(out, place, same->second.type, field.type);
      } else if (!newest.actors.contains(type)) {
        out.push_back(std::move(place));
      }
    }
  }
  return out;
}

std::vector<std::string> shortened_lifetimes(const schema& current, const schema& next) {
  std::vector<std::string> out;
  for (const auto& [name, type] : next.actors) {
    const auto known = current.actors.find(name);
    if (known == current.actors.end() || type.expiry_ms == 0) continue;
    const auto before_ms = known->second.expiry_ms;
    if (before_ms == 0 || type.expiry_ms < before_ms) out.push_back("the expiry of " + name);
  }
  if (next.workflow_retention_ms < current.workflow_retention_ms) {
    out.emplace_back("the retention of runs");
  }
  if (next.idempotency_key_ttl_ms < current.idempotency_key_ttl_ms) {
    out.emplace_back("the lifetime of idempotency keys");
  }
  return out;
}

}  // namespace troupe::durable
