#include "node/actor_processor.hpp"

#include "codec/group_name.hpp"
#include "node/node_internals.hpp"

namespace troupe {

error add_actor_processor(node& on, std::string name, processor_maker maker) {
  const auto id = codec::group_id_of(name);
  return on.inside().add({std::move(name), id, std::move(maker)});
}

kind_definition actor_processor_kind(
    std::string kind, std::function<processor_maker(const group_context& group)> make) {
  kind_definition defined{std::move(kind)};
  if (!make) return defined;
  defined.describe = [make = std::move(make)](const auto& group, groups::group_spec& spec) {
    spec.make_processor = make(group);
  };
  return defined;
}

error add_actor_processor_kind(node& on, const std::string& kind,
                               std::function<processor_maker(const std::string& group)> make) {
  if (!make) return on.add(kind_definition{kind});
  return on.add(actor_processor_kind(
      kind, [make = std::move(make)](const group_context& made) { return make(made.name); }));
}

}  // namespace troupe
