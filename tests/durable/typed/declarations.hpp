// Declarations with and without mistakes. compile_warnings_test.py expects a compiler warning for
// each struct between a `Warning:` comment and the next comment or empty line, and for no other.
// declarations_test.cpp checks the warnings at the start.
#pragma once

#include <any>
#include <array>
#include <troupe/actor.hpp>

// The mistakes are deliberate.
// NOLINTBEGIN(*-deprecated-declarations, *-shadowing-base-method, *-unnecessary-value-param)
namespace typed_tests::declarations {

using std::int64_t;
using std::string;
using troupe::context;
using troupe::list;
using troupe::response_of;

// clang-format off
struct tag {};
struct ping { TROUPE_FIELDS(ping) };
struct pong { TROUPE_FIELDS(pong) };
struct base { int64_t wide = 0; bool flag = false; TROUPE_FIELDS(base, wide, flag) };
struct plain { int x = 0, y = 0; };
struct tagged : tag { int n = 0; TROUPE_FIELDS(tagged, n) };
struct shape { virtual ~shape() = default; };
struct outline { virtual ~outline() = default; };
struct later;

namespace complete {
struct all_kinds {
  bool a = false; double b = 0; string c; troupe::raft::bytes d; std::chrono::seconds e{};
  troupe::time_point f; std::optional<int> g; std::optional<string> h; std::optional<base> i;
  std::vector<later> j; std::map<string, int> k; base l; ping m; std::optional<ping> n;
  TROUPE_FIELDS(all_kinds, a, b, c, d, e, f, g, h, i, j, k, l, m, n)
};
struct derived : tag, base { bool more = false; TROUPE_FIELDS(derived, wide, flag, more) };
struct holds_base : base { base other; TROUPE_FIELDS(holds_base, wide, flag, other) };
struct shares_tag : tag { shares_tag() {} tagged t; TROUPE_FIELDS(shares_tag, t) };
struct parts {
  plain p; int r[2]{}; TROUPE_NAMED_FIELDS(parts, "parts", "x", p.x, "y", p.y, "a", r[0], "b", r[1])
};
struct retires { int now = 0, old = 0; TROUPE_FIELDS(retires, now) TROUPE_RETIRED_FIELDS(old) };
struct aligned {
  aligned() {} bool a = false; alignas(32) bool b = false; TROUPE_FIELDS(aligned, a, b)
};
struct dynamic : shape, outline { int n = 0; TROUPE_FIELDS(dynamic, n) };
struct shared : virtual plain { int n = 0; TROUPE_FIELDS(shared, x, y, n) };
struct caches {
  int n = 0; std::any any; std::unique_ptr<int> owned; float table[3][2]{}; unsigned bits : 3 = 0;
  TROUPE_FIELDS(caches, n)
  TROUPE_TRANSIENT_FIELDS(any, owned, table, bits)
};
class hides final : public std::enable_shared_from_this<hides> {
  string cache_;
  int n_ = 0;
  TROUPE_TRANSIENT_FIELDS(cache_, static_cast<const enable_shared_from_this&>(*this))
 public:
  TROUPE_FIELDS(hides, n_)
};
template <class T> struct page { std::vector<T> items; TROUPE_FIELDS(page, items) };
using all = list<all_kinds, derived, holds_base, shares_tag, parts, retires, aligned, dynamic,
                 shared, caches, hides, page<int>>;
}  // namespace complete

struct later { std::vector<complete::all_kinds> back; TROUPE_FIELDS(later, back) };

// The compiler cannot find the unlisted members of these.
namespace incomplete {
struct small {
  small() {} int a = 0, b = 0, c = 0, d = 0; int64_t e = 0; TROUPE_FIELDS(small, a, d, e)
};
struct dynamic : shape { int64_t a = 0, b = 0; TROUPE_FIELDS(dynamic, a) };
/// Seen only where the compiler tells padding from members.
struct tiny { tiny() {} int64_t a = 0; bool b = false, c = false; TROUPE_FIELDS(tiny, a, b) };
template <class T>
struct holder { std::map<string, std::vector<T>> deep; TROUPE_FIELDS(holder, deep) };
}  // namespace incomplete

struct counted { static inline int next = 0; int id = ++next; TROUPE_FIELDS(counted, id) };

struct pinged { using api = list<ping>; void on(context&, ping) {} };
struct loud_ping : ping { TROUPE_FIELDS(loud_ping) };

namespace sound {
struct usual {
  TROUPE_FIELDS(usual)
  using api = list<loud_ping, pong>;
  using internal = list<response_of<int>>;
  void on(context&, const ping&) {}
  int on(const context&, pong) const { return 0; }
  void on(context&, const response_of<int>&) {}
  void on(context&, const string&) {}
  void migrate(context&, std::uint32_t) {}
};
struct generic {
  TROUPE_FIELDS(generic)
  using api = list<ping, tagged>;
  void on(context&, ping) {}
  auto on(context&, const auto& m) { return m.n; }
};
struct helps : pinged {
  TROUPE_FIELDS(helps) private: struct internal {}; void migrate(string&) {}
};
struct shy final : pinged { TROUPE_FIELDS(shy) private: void migrate(context&, int) {} };
struct idle { TROUPE_FIELDS(idle) };
}  // namespace sound

// Warning: migrate never
struct twice : pinged { TROUPE_FIELDS(twice) void migrate(int) {} void migrate(context&) {} };
struct typo : pinged { TROUPE_FIELDS(typo) void on_migrate(context&, int) {} };
// Warning: the result of
struct narrow : pinged { TROUPE_FIELDS(narrow) void migrate(context&, bool) {} };
struct rejects : pinged {
  TROUPE_FIELDS(rejects) troupe::outcome<void> migrate(context&, int) { return {}; }
};
// Warning: the handlers have
struct no_api {
  TROUPE_FIELDS(no_api)
  using apis = list<ping>; void on(context&, ping) {} void on(context&, pong) {}
};
class inner : public pinged { using internal = list<pong>; public: TROUPE_FIELDS(inner) };
// Warning: a handler for
struct deaf : pinged {
  TROUPE_FIELDS(deaf) using pinged::on; void on(context&, const response_of<int>&) {}
};
// Warning: a message has
struct both : pinged {
  TROUPE_FIELDS(both) using pinged::on; void on(const context&, ping) const {}
};
// Only at the start.
struct spare : pinged {
  TROUPE_FIELDS(spare)
  using pinged::on; void on(context&, pong) {}
  int on(const context&, const base&) const { return 0; }
};
struct waits : pinged {
  TROUPE_FIELDS(waits)
  using pinged::on; using internal = list<response_of<double>>;
  void on(context&, response_of<double>) {}
};
struct counts {
  TROUPE_FIELDS(counts)
  using api = list<ping>;
  counted on(context& c, ping) { c.table<counted>("rows").put("", {}); return {}; }
};
// clang-format on

template <class... Structs>
std::vector<string> unlisted_members_in(list<Structs...> /*structs*/) {
  return {troupe::durable::type_of<Structs>().unlisted_member...};
}

inline std::vector<string> unlisted_members_of_complete_structs() {
  struct local {
    int n = 0;
    TROUPE_FIELDS(local, n)
  };
  static_cast<void>(unlisted_members_in(list<local>{}));
  return unlisted_members_in(complete::all{});
}

inline troupe::app sound_app() {
  return troupe::app("sound")
      .actors<sound::usual, sound::generic, sound::helps, sound::shy, sound::idle>();
}

inline troupe::app mistaken_app() {
  return troupe::app("odd")
      .actors<twice, typo, narrow, rejects, no_api, inner, deaf, both, spare, waits, counts>();
}

}  // namespace typed_tests::declarations
// NOLINTEND(*-deprecated-declarations, *-shadowing-base-method, *-unnecessary-value-param)
