// Implements check_compatible() and first_difference() of schema.hpp.
#include <optional>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

namespace {

/// Finds the first thing in one schema that another does not keep.
class schema_comparison {
 public:
  schema_comparison(const schema& base, std::string base_name, const schema& extended,
                    std::string extended_name)
      : base_name_(std::move(base_name)), extended_name_(std::move(extended_name)) {
    each("actor type ", base.actors, extended.actors,
         [&](const auto& name, const auto& a, const auto& b) { compare_actor(name, a, b); });
    each("effect ", base.effects, extended.effects,
         [&](const auto& name, const auto& a, const auto& b) {
           compare_type("the result of effect " + name, a.result, b.result);
         });
    each("struct ", base.structs, extended.structs,
         [&](const auto& name, const auto& a, const auto& b) { compare_struct(name, a, b); });
  }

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

  void compare_actor(const std::string& actor, const schema_actor& base,
                     const schema_actor& extended) {
    if (base.event.kind != type_kind::nothing) {
      compare_type("the event of " + actor, base.event, extended.event);
    }
    const auto prefix = "handler " + actor + ".";
    each(prefix, base.handlers, extended.handlers,
         [&](const auto& name, const schema_handler& a, const schema_handler& b) {
           const auto role = [](const auto& h) { return h.is_query ? "a query" : "a command"; };
           compare_type("the result of " + prefix + name, a.result, b.result);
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
  }

  void compare_type(const std::string& what, const schema_type& base, const schema_type& extended) {
    if (base.kind != extended.kind || name_of(base) != name_of(extended)) {
      differs(what, name_of(base), name_of(extended));
    }
  }

  void differs(const std::string& what, const std::string& in_base,
               const std::string& in_extended) {
    if (difference_) return;
    difference_ = what + " is " + in_base + " in " + base_name_ + " but " + in_extended + " in " +
                  extended_name_;
  }

  std::string base_name_;
  std::string extended_name_;
  std::optional<std::string> difference_;
};

}  // namespace

std::optional<std::string> first_difference(const schema& base, std::string base_name,
                                            const schema& extended, std::string extended_name) {
  return schema_comparison(base, std::move(base_name), extended, std::move(extended_name))
      .difference();
}

error check_compatible(const schema& stored, const schema& own) {
  const auto stored_name = "the stored version " + std::to_string(stored.version);
  const auto own_name = "this program's version " + std::to_string(own.version);
  const auto failure = [&](const std::string& difference, std::string_view fix) {
    return error{error_code::invalid_argument,
                 "app " + own.app + ": " + difference + "; " + std::string(fix),
                 {}};
  };
  if (own.version >= stored.version) {
    const schema_comparison kept(stored, stored_name, own, own_name);
    if (kept.difference()) {
      return failure(*kept.difference(),
                     "undo this change: a new version may only add to the schema, or retire a "
                     "field with TROUPE_RETIRED_FIELDS");
    }
  }
  if (own.version <= stored.version) {
    const schema_comparison added(own, own_name, stored, stored_name);
    if (added.difference()) {
      return failure(*added.difference(), "undo this change, or give the app a version above " +
                                              std::to_string(stored.version));
    }
  }
  if (own.version == stored.version &&
      own.idempotency_key_ttl_ms != stored.idempotency_key_ttl_ms) {
    return failure(
        "idempotency_key_ttl is " + std::to_string(stored.idempotency_key_ttl_ms) + " ms in " +
            stored_name + " but " + std::to_string(own.idempotency_key_ttl_ms) + " ms in " +
            own_name,
        "undo this change, or give the app a version above " + std::to_string(stored.version));
  }
  return {};
}

}  // namespace troupe::durable
