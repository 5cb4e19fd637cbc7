#include "durable/workflow/schema_lookup.hpp"

namespace troupe::durable {

const schema_handler* handler_in(const schema& described, std::string_view type,
                                 std::string_view name) {
  const auto actor = described.actors.find(type);
  if (actor == described.actors.end()) return nullptr;
  const auto handler = actor->second.handlers.find(name);
  return handler == actor->second.handlers.end() ? nullptr : &handler->second;
}

const schema_type* status_field_type(const schema& described, std::string_view workflow,
                                     std::string_view name) {
  const auto* const status = handler_in(described, workflow, "status");
  if (status == nullptr) return nullptr;
  const auto fields = described.structs.find(status->result.name);
  if (fields == described.structs.end()) return nullptr;
  const auto field = fields->second.find(name);
  return field == fields->second.end() ? nullptr : &field->second.type;
}

const schema_type* result_type_of(const schema& described, std::string_view workflow) {
  return status_field_type(described, workflow, "result");
}

}  // namespace troupe::durable
