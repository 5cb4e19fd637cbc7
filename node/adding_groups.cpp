// The functions with which a program adds a group or a kind. Each builds a kind_definition, and
// passes it to node::internals::add(). A fixed group is a definition that is used once.

#include "cluster/directory/app_table.hpp"
#include "cluster/planning/shard_readiness.hpp"
#include "codec/group_name.hpp"
#include "groups/gated_processor.hpp"
#include "groups/processing/processor_host.hpp"
#include "node/node_internals.hpp"
#include "troupe/caf.hpp"

namespace troupe {
namespace {

error name_is_reserved(const std::string& name) {
  return {error_code::invalid_argument, "group name '" + name + "' is reserved", {}};
}

}  // namespace

error node::internals::add(kind_definition defined, adds what) {
  const auto name = defined.name;
  const auto invalid = [&](const std::string& why) {
    const std::string subject = what == adds::kind ? "kind '" : "group '";
    return error{error_code::invalid_argument, subject + name + "' " + why, {}};
  };
  if (!defined.make && !defined.describe) return invalid("has no factory");
  auto erased = std::move(defined.erased);
  // The backend leads back to the apps, so they must not own it.
  auto make_group = [defined = std::move(defined), pool = queries, what,
                     requests = std::weak_ptr(backend)](const group_identity& made) {
    const auto exact_name = what == adds::kind ? made.exact_name() : made.name;
    return groups::spec_of(defined, {made, troupe::group(exact_name, requests.lock())}, pool);
  };

  if (what == adds::one_group) {
    if (name == codec::directory_group_name) return name_is_reserved(name);
    auto spec = make_group({name, codec::group_id_of(name)});
    return spec.make_processor ? add(std::move(spec)) : invalid("has no processor");
  }

  groups::app_spec app;
  app.name = name;
  app.shard_count = 0;
  const auto versions = monitors->declared(codec::group_id_of(name));
  app.versions = {versions.lowest, versions.highest};
  app.make_group = std::move(make_group);
  app.erased = std::move(erased);
  return add_app(std::move(app));
}

error node::add(std::shared_ptr<processor> p, bool needed) {
  auto name = p->group();
  if (name == codec::directory_group_name) return name_is_reserved(name);
  if (!needed && !groups::is_used_by_program(*internals_, name)) {
    const std::scoped_lock lock(internals_->calls_guard);
    internals_->dispensable.insert(name);
  }
  if (auto* const gated = dynamic_cast<groups::gated_processor*>(p.get())) {
    if (auto added = gated->add_with_gate(*this)) return *std::move(added);
  }
  return groups::add_as_group(
      *this, {std::move(name), [p = std::move(p)](const group_context&) { return p; }});
}

error node::add(kind_definition added) {
  return internals_->add(std::move(added), internals::adds::kind);
}

error node::add_kind(const std::string& kind, processor_factory make) {
  if (!make) return add(kind_definition{kind});
  return add(kind_definition{
      kind, [make = std::move(make)](const group_context& made) { return make(made.name); }});
}

error groups::add_as_group(node& on, kind_definition defined) {
  return on.inside().add(std::move(defined), node::internals::adds::one_group);
}

kind_definition actor_processor_kind(
    std::string kind, std::function<processor_maker(const group_context& group)> make) {
  kind_definition defined{std::move(kind)};
  if (!make) return defined;
  defined.describe = [make = std::move(make)](const auto& group, const auto& /*pool*/,
                                              groups::group_spec& spec) {
    spec.make_processor = make(group);
  };
  return defined;
}

error add_actor_processor(node& on, std::string name, processor_maker maker) {
  auto same = [maker = std::move(maker)](const group_context&) { return maker; };
  return groups::add_as_group(on, actor_processor_kind(std::move(name), std::move(same)));
}

error add_actor_processor_kind(node& on, const std::string& kind,
                               std::function<processor_maker(const std::string& group)> make) {
  if (!make) return on.add(kind_definition{kind});
  return on.add(actor_processor_kind(
      kind, [make = std::move(make)](const group_context& made) { return make(made.name); }));
}

error node::versions(const std::string& group, std::uint32_t lowest, std::uint32_t highest) {
  const auto wrong = [&group](const std::string& why) {
    return error{error_code::invalid_argument, "versions of group '" + group + "': " + why, {}};
  };
  if (lowest == 0 || highest < lowest) {
    return wrong(std::to_string(lowest) + " to " + std::to_string(highest) +
                 " is not a range of versions; they start at 1");
  }
  const bool has_stand_in = internals_->monitors->declared(codec::group_id_of(group)).highest == 0;
  if (internals_->groups->find(group) && !has_stand_in) {
    return wrong("declare them before the group is added");
  }
  if (const auto app = internals_->apps->find(group); app && app->is_kind()) {
    return wrong("declare them before the kind is added");
  }
  if (const auto kind = codec::kind_named_by(group); !kind.empty()) {
    return wrong("declare them for all of '" + std::string(kind) + "'");
  }
  internals_->monitors->declare(codec::group_id_of(group), {lowest, highest});
  return {};
}

}  // namespace troupe
