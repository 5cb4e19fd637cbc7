#include "node/actor_processor.hpp"

#include "codec/group_name.hpp"
#include "node/node_internals.hpp"

namespace troupe {

error add_actor_processor(node& on, std::string name, processor_maker maker) {
  const auto id = codec::group_id_of(name);
  return on.inside().add({std::move(name), id, std::move(maker)});
}

error add_actor_processor_kind(node& on, const std::string& kind,
                               std::function<processor_maker(const std::string& group)> make) {
  if (!make) return {error_code::invalid_argument, "kind '" + kind + "' has no factory", {}};
  return on.inside().add_kind(kind, [make = std::move(make)](const std::string& group) {
    groups::group_spec spec;
    spec.make_processor = make(group);
    return spec;
  });
}

}  // namespace troupe
