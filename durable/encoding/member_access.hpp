// member_access: the friend of every struct with TROUPE_FIELDS, which sees its private part.
// Independent of what is done with the findings.
#pragma once

#include "durable/encoding/type_info.hpp"

namespace troupe::durable {

struct member_access {
  /// Adds the members of TROUPE_TRANSIENT_FIELDS, which may be next to private members.
  template <class T>
  static auto add_transient(const T& object, field_collector& fields) {
    if constexpr (requires { object.troupe_transient_fields(fields); }) {
      return object.troupe_transient_fields(fields);
    } else {
      return member_types<>();
    }
  }

  template <class T, class Context>
  static constexpr bool can_migrate() {
    return requires(T & actor, Context & c) {
      actor.migrate(c, 1);
    };
  }
  template <class T, class Context>
  static void migrate(void* actor, Context& c, int from) {
    static_cast<void>(static_cast<T*>(actor)->migrate(c, from));
  }
  template <class T>
  static constexpr bool has_one_migrate() {
    return requires {
      &T::migrate;
    };
  }

  /// Whether the type is a `List` of at least one message.
  template <class T, template <class...> class List>
  static constexpr bool has_api(List<> /*empty*/) {
    return requires {
      take_messages<List>(typename T::api());
    };
  }
  template <class T, template <class...> class List>
  static constexpr bool has_internal(List<> /*empty*/) {
    return requires {
      take_messages<List>(typename T::internal());
    };
  }

 private:
  template <template <class...> class List, class First, class... Rest>
  static void take_messages(List<First, Rest...> listed);
};

}  // namespace troupe::durable
