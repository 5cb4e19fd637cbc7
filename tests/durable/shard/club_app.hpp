// club_app: versions of an app that differ only in the row type of a table.
#pragma once

#include <string>

#include "troupe/actor.hpp"

namespace troupe::durable::club_test {

// clang-format off
struct card { int number = 0; TROUPE_FIELDS(card, number) };
struct longer_card { long number = 0; TROUPE_NAMED_FIELDS(longer_card, "card", "number", number) };

template <int Credit, class Card = card>
struct member {
  int visits = 0, credit = Credit;
  std::vector<Card> cards;
  TROUPE_NAMED_FIELDS(member, "member", "visits", visits, "credit", credit, "cards", cards)
};
struct extended {
  int visits = 0, credit = 0, rank = 7;
  std::vector<card> cards;
  TROUPE_NAMED_FIELDS(extended, "member", "visits", visits, "rank", rank, "cards", cards)
  TROUPE_RETIRED_FIELDS(credit)
};
struct renamed : member<0> {
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method)
  TROUPE_NAMED_FIELDS(renamed, "member", "visits", visits, "balance", credit, "cards", cards)
};
struct guest { int visits = 0; TROUPE_FIELDS(guest, visits) };

struct visit {
  std::string table = "members";
  bool as_guest = false;
  TROUPE_FIELDS(visit, table, as_guest)
};
struct count_visits { TROUPE_FIELDS(count_visits) };
struct dissolve { TROUPE_FIELDS(dissolve) };
// clang-format on

template <class Row>
struct club {
  TROUPE_NAMED_FIELDS(club, "club")
  using api = list<visit, count_visits, dissolve>;

  template <class V>
  static int add_visit(table<V> rows) {
    auto row = rows.get("ann").value_or(V());
    ++row.visits;
    rows.put("ann", row);
    return row.visits;
  }

  int on(context& c, const visit& m) {
    return m.as_guest ? add_visit(c.table<guest>(m.table)) : add_visit(c.table<Row>(m.table));
  }
  [[nodiscard]] int on(const context& c, count_visits /*m*/) const {
    int visits = 0;
    c.table<Row>("members").scan("", [&](std::string_view /*key*/, const Row& row) {
      visits += row.visits;
      return true;
    });
    return visits;
  }
  void on(context& c, dissolve /*m*/) { c.destroy(); }
};

template <class Row>
app clubs(std::uint32_t version) {
  return app("clubs", {.version = version}).actors<club<Row>>();
}

}  // namespace troupe::durable::club_test
