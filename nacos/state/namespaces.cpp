#include "nacos/state/namespaces.hpp"

#include <utility>

#include "processors/counted_keys.hpp"
#include "processors/refusals.hpp"

namespace troupe::processors {

namespace {

constexpr counted_keys stored_namespaces{'n'};

reply answer_write(bool changed) {
  return reply::ok(spaces::encode(spaces::write_reply{changed}));
}

}  // namespace

std::string namespace_exists_text(std::string_view id) {
  return "namespaceId [" + std::string(id) + "] already exist";
}

std::string namespace_missing_text(std::string_view id) {
  return "namespaceId [" + std::string(id) + "] not exist";
}

bool namespaces::understands(std::string_view verb) const {
  return verb.substr(0, spaces::verb_prefix.size()) == spaces::verb_prefix;
}

reply namespaces::apply(const command& entry, persistence::state_batch& batch) {
  const auto decoded = spaces::decode_command(entry.data.view());
  if (!decoded) return operation_failed("Namespace", decoded.error().what);
  if (decoded->id == spaces::default_id) {
    return reply::refused("namespaceId [public] is the default namespace and stays as it is");
  }
  return decoded->verb == spaces::verb_remove ? remove(*decoded, batch) : put(*decoded, batch);
}

reply namespaces::put(const spaces::command& c, persistence::state_batch& batch) {
  const auto stored = stored_namespaces.get(batch, c.id);
  if (c.verb == spaces::verb_add && stored) return reply::refused(namespace_exists_text(c.id));
  if (c.verb == spaces::verb_update && !stored) return reply::refused(namespace_missing_text(c.id));
  if (!stored && stored_namespaces.count(batch) >= spaces::namespaces_max) {
    return operation_failed("Namespace", "there are " + std::to_string(spaces::namespaces_max) +
                                             " namespaces, which is the limit");
  }
  const auto bytes = spaces::encode_record(c.record);
  if (stored == bytes) return answer_write(false);
  stored_namespaces.put(batch, c.id, bytes);
  news_.add([id = std::string(c.id), bytes](auto& observer) {
    observer.put(id, *spaces::decode_record(bytes));
  });
  return answer_write(true);
}

reply namespaces::remove(const spaces::command& c, persistence::state_batch& batch) {
  if (!stored_namespaces.erase(batch, c.id)) return answer_write(false);
  news_.add([id = std::string(c.id)](auto& observer) { observer.erased(id); });
  return answer_write(true);
}

reply namespaces::query(std::string_view /*request*/,
                        const persistence::state_view& /*view*/) const {
  return operation_failed("Namespace", "there are no queries");
}

void namespaces::loaded(const persistence::state_view& view) {
  news_.tell_all([&](auto& observer) {
    stored_namespaces.each(view, {}, {}, [&](std::string_view id, std::string_view stored) {
      // One that cannot be read is left out.
      if (const auto record = spaces::decode_record(stored)) observer.put(id, *record);
      return true;
    });
  });
}

}  // namespace troupe::processors
