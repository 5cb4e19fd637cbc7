// Implements check_compatible(), matching_structs() and first_difference() of schema.hpp.
#include <algorithm>
#include <optional>
#include <set>

#include "durable/encoding/schema.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/encoding/value_reader.hpp"

namespace troupe::durable {

namespace {

/// Finds the first thing in one schema that another does not keep.
class schema_comparison {
 public:
  schema_comparison(const schema& base, std::string base_name, const schema& extended,
                    std::string extended_name, removals rule = removals::forbidden)
      : base_name_(std::move(base_name)),
        extended_name_(std::move(extended_name)),
        may_remove_(rule == removals::allowed) {
    for (const auto& [name, actor] : base.actors) {
      if (const auto kept = extended.actors.find(name); kept != extended.actors.end()) {
        compare_actor(name, actor, kept->second);
      } else if (!may_remove_) {
        differs("actor type " + name, "present", "missing");
      }
    }
    each("effect ", base.effects, extended.effects,
         [&](const auto& name, const auto& a, const auto& b) {
           compare_type("the request of effect " + name, a.request, b.request);
           compare_result("the result of effect " + name, a.result, b.result);
         });
    for (const auto& [name, members] : base.structs) {
      if (const auto kept = extended.structs.find(name); kept != extended.structs.end()) {
        compare_struct(name, members, kept->second);
      } else if (!may_remove_ && std::ranges::count(renamed_, name, &struct_pair::first) == 0) {
        differs("struct " + name, "present", "missing");
      }
    }
    while (!uncompared_.empty() && !difference_) {
      const auto names = std::move(uncompared_.extract(uncompared_.begin()).value());
      compare_struct(names.first, base.structs.at(names.first), extended.structs.at(names.second));
    }
  }

  [[nodiscard]] const std::set<struct_pair>& renamed() const { return renamed_; }
  [[nodiscard]] const std::optional<std::string>& difference() const { return difference_; }

 private:
  template <class T, class Compare>
  void each(const std::string& prefix, const by_name<T>& base, const by_name<T>& extended,
            const Compare& compare) {
    for (const auto& [name, entry] : base) {
      const auto found = extended.find(name);
      if (found == extended.end()) {
        differs(prefix + name, "present", "missing");
      } else {
        compare(name, entry, found->second);
      }
    }
  }

  /// Values do not store the names of their structs, so only the fields must match.
  void match_structs(const std::string& base, const std::string& extended) {
    if (base != extended && renamed_.emplace(base, extended).second) {
      uncompared_.emplace(base, extended);
    }
  }

  void compare_actor(const std::string& actor, const schema_actor& base,
                     const schema_actor& extended) {
    if (base.is_workflow != extended.is_workflow) {
      const auto role = [](const auto& a) { return a.is_workflow ? "a workflow" : "no workflow"; };
      differs("actor type " + actor, role(base), role(extended));
    }
    if (base.shard_separator != extended.shard_separator) {
      const auto text = [](const auto& a) {
        return a.shard_separator.empty() ? "unset" : "'" + a.shard_separator + "'";
      };
      differs("the shard separator of " + actor + ", which decides where its actors are stored,",
              text(base), text(extended));
    }
    compare_type("the state of " + actor, base.state, extended.state);
    // A C++ workflow gets an event of its own when it declares progress.
    if (base.state.name == "troupe_run" && base.event.name == "troupe_run_event" &&
        extended.event.kind == type_kind::structure) {
      match_structs(base.event.name, extended.event.name);
    } else if (base.event.kind != type_kind::nothing) {
      compare_type("the event of " + actor, base.event, extended.event);
    }
    const auto table = "table " + actor + ".";
    each(table, base.tables, extended.tables,
         [&](const auto& name, const auto& a, const auto& b) { compare_type(table + name, a, b); });
    const auto prefix = "handler " + actor + ".";
    each(prefix, base.handlers, extended.handlers,
         [&](const auto& name, const schema_handler& a, const schema_handler& b) {
           const auto role = [](const auto& h) { return h.is_query ? "a query" : "a command"; };
           compare_type("the message of " + prefix + name, a.message, b.message);
           compare_result("the result of " + prefix + name, a.result, b.result);
           if (a.is_query != b.is_query) differs(prefix + name, role(a), role(b));
           if (a.is_public && !b.is_public) differs(prefix + name, "public", "internal");
         });
  }

  void compare_struct(const std::string& type, const by_name<schema_field>& base,
                      const by_name<schema_field>& extended) {
    const auto prefix = "field " + type + ".";
    each(prefix, base, extended,
         [&](const auto& name, const schema_field& a, const schema_field& b) {
           compare_type(prefix + name, a.type, b.type);
           if (a.default_value != b.default_value) {
             differs("the default of " + prefix + name, "one value", "another");
           }
           if (a.is_retired && !b.is_retired) differs(prefix + name, "retired", "in use");
         });
    // Stored values, such as the message of a timer, would get a zero that nobody has chosen.
    for (const auto& [name, field] : extended) {
      const auto old = base.find(name);
      if (!field.is_required || (old != base.end() && old->second.is_required)) continue;
      differs(prefix + name, old == base.end() ? "missing" : "optional",
              "required, without a default,");
    }
  }

  void compare_type(const std::string& what, const schema_type& base, const schema_type& extended) {
    if (!compare_parts(what, base, extended)) differs(what, name_of(base), name_of(extended));
  }

  /// Each replica names a stored response after the result type in its own program.
  void compare_result(const std::string& what, const schema_type& base,
                      const schema_type& extended) {
    compare_type(what, base, extended);
    if (may_remove_) return;  // a response to a worker has the name of its request
    if (name_of(base) != name_of(extended)) differs(what, name_of(base), name_of(extended));
  }

  /// Reports lost names. Returns false for any other difference.
  bool compare_parts(const std::string& what, const schema_type& base,
                     const schema_type& extended) {
    if (may_remove_ && base.kind == type_kind::structure && extended.kind == base.kind) {
      match_structs(base.name, extended.name);
      return true;
    }
    if (base.kind != extended.kind || base.bits != extended.bits || base.unit != extended.unit ||
        base.name != extended.name || base.length != extended.length) {
      return false;
    }
    if (base.kind == type_kind::variant) return compare_alternatives(what, base, extended);
    for (const auto& [value, name] : base.names) {
      const auto found = extended.names.find(value);
      const bool is_named = found != extended.names.end();
      if (is_named && found->second == name) continue;
      differs("value " + std::to_string(value) + " of " + what, "'" + name + "'",
              is_named ? "'" + found->second + "'" : "without a name");
    }
    const auto compare = [&](const auto& a, const auto& b) { return compare_parts(what, a, b); };
    return std::ranges::equal(base.key, extended.key, compare) &&
           std::ranges::equal(base.element, extended.element, compare);
  }

  /// Values store the name of an alternative, so its position may change.
  bool compare_alternatives(const std::string& what, const schema_type& base,
                            const schema_type& extended) {
    for (const auto& [position, name] : base.names) {
      const auto found = std::ranges::find(extended.names, name, &value_names::value_type::second);
      if (found == extended.names.end()) {
        differs(("alternative " + name).append(" of ").append(what), "present", "missing");
      } else if (!compare_parts(what, base.element[static_cast<std::size_t>(position)],
                                extended.element[static_cast<std::size_t>(found->first)])) {
        return false;
      }
    }
    return true;
  }

  void differs(const std::string& what, const std::string& in_base,
               const std::string& in_extended) {
    if (difference_) return;
    difference_ = what + " is " + in_base + " in " + base_name_ + " but " + in_extended + " in " +
                  extended_name_;
  }

  std::string base_name_;
  std::string extended_name_;
  bool may_remove_;
  std::set<struct_pair> renamed_;
  std::set<struct_pair> uncompared_;  ///< of those
  std::optional<std::string> difference_;
};

/// The options that a new version may change, each with its value as text.
by_name<std::string> versioned_options_of(const schema& described) {
  const auto period = [](std::uint64_t ms) { return std::to_string(ms) + " ms"; };
  by_name<std::string> options{{"idempotency_key_ttl", period(described.idempotency_key_ttl_ms)},
                               {"workflow_retention", period(described.workflow_retention_ms)}};
  for (const auto& [name, actor] : described.actors) {
    options["the expiry of " + name] = actor.expiry_ms == 0 ? "unset" : period(actor.expiry_ms);
    options["retrying exceptions in " + name] = actor.retries_exceptions ? "on" : "off";
    std::string fields;
    for (const auto& field : actor.indexes) fields += (fields.empty() ? "" : ", ") + field;
    options["the list of indexes of " + name] = "[" + fields + "]";
  }
  return options;
}

struct option_difference {
  std::string what;
  std::string stored;
  std::string own;
};

std::optional<option_difference> first_option_difference(const schema& stored, const schema& own) {
  auto own_options = versioned_options_of(own);
  for (const auto& [name, value] : versioned_options_of(stored)) {
    if (own_options[name] != value) return option_difference{name, value, own_options[name]};
  }
  const auto target_of = [](const std::vector<schema_start>& starts, std::size_t i) {
    if (i >= starts.size()) return std::string("missing");
    return starts[i].name + " for " + starts[i].type + "/" + printable(starts[i].key);
  };
  for (std::size_t i = 0; i < std::max(stored.starts.size(), own.starts.size()); ++i) {
    const bool is_in_both = i < stored.starts.size() && i < own.starts.size();
    if (is_in_both && encode_value(stored.starts[i]) == encode_value(own.starts[i])) continue;
    option_difference found{"start " + std::to_string(i + 1), target_of(stored.starts, i),
                            target_of(own.starts, i)};
    if (found.own == found.stored) found.own = "has another message";
    return found;
  }
  return std::nullopt;
}

/// The first workflow in both schemas that has this handler only in `marked`.
std::optional<std::string> first_marked_only_in(const schema& marked, const schema& other,
                                                std::string_view marker) {
  for (const auto& [name, actor] : other.actors) {
    const auto same = marked.actors.find(name);
    if (same != marked.actors.end() && actor.is_workflow &&
        same->second.handlers.contains(marker) && !actor.handlers.contains(marker)) {
      return name;
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> first_difference(const schema& base, std::string base_name,
                                            const schema& extended, std::string extended_name) {
  return schema_comparison(base, std::move(base_name), extended, std::move(extended_name))
      .difference();
}

std::vector<struct_pair> matching_structs(const schema& earlier, const schema& later) {
  const schema_comparison compared(earlier, {}, later, {}, removals::allowed);
  std::vector<struct_pair> all;
  for (const auto& [name, members] : earlier.structs) {
    if (later.structs.contains(name)) all.emplace_back(name, name);
  }
  all.insert(all.end(), compared.renamed().begin(), compared.renamed().end());
  return all;
}

error check_compatible(const schema& stored, const schema& own, removals rule) {
  if (own.version == stored.version) rule = removals::forbidden;
  const auto stored_name = "the stored version " + std::to_string(stored.version);
  const auto own_name = "this program's version " + std::to_string(own.version);
  const auto failure = [&](const std::string& difference, std::string_view fix) {
    return error{error_code::invalid_argument,
                 "app " + own.app + ": " + difference + "; " + std::string(fix),
                 {}};
  };
  if (own.has_tenants != stored.has_tenants) {
    return failure("only " + (own.has_tenants ? own_name : stored_name) +
                       " has shard_per_tenant(), which decides where actors are stored",
                   "undo this change, or give the app another name");
  }
  // The comparisons below would reject these two as well, but name only the marker.
  if (own.version > stored.version) {
    if (const auto name = first_marked_only_in(stored, own, "troupe_rules_8")) {
      return failure("workflow " + *name + " follows newer rules for undoing in " + stored_name +
                         " than this worker's SDK knows",
                     "upgrade the SDK, or activate the earlier version");
    }
  } else if (own.version == stored.version) {
    if (const auto name = first_marked_only_in(own, stored, "troupe_cancellation_strict")) {
      return failure("workflow " + *name + " has an earlier cancellation rule in " + stored_name +
                         ", but all new runs are strict",
                     "move its compensation from catch blocks into undo steps, as the changelog "
                     "shows, and give the app a version above " +
                         std::to_string(stored.version));
    }
  }
  if (own.version >= stored.version) {
    const schema_comparison kept(stored, stored_name, own, own_name, rule);
    if (kept.difference()) {
      return failure(*kept.difference(),
                     "undo this change: a new version may only add to the schema, or retire a "
                     "field (in C++, with TROUPE_RETIRED_FIELDS)");
    }
  }
  if (own.version <= stored.version) {
    const schema_comparison added(own, own_name, stored, stored_name, rule);
    if (added.difference()) {
      return failure(*added.difference(), "undo this change, or give the app a version above " +
                                              std::to_string(stored.version));
    }
  }
  if (own.version != stored.version) return {};
  if (const auto changed = first_option_difference(stored, own)) {
    return failure(
        changed->what + " is " + changed->stored + " in " + stored_name + " but " + changed->own +
            " in " + own_name,
        "undo this change, or give the app a version above " + std::to_string(stored.version));
  }
  return {};
}

}  // namespace troupe::durable
