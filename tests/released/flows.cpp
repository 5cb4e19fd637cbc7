// flows: an app written against 92343b49 that stores what feature level 3 added. flows.sh builds
// it.
// NOLINTBEGIN: a recorded program, in which only the port may change anything
#include <cstdio>
#include <troupe/server.hpp>
#include <troupe/workflow.hpp>

using namespace std::chrono_literals;

enum class shade { none, red, green };
TROUPE_ENUM(shade, none, red, green)
struct cash { TROUPE_FIELDS(cash) };
struct card { std::string number; TROUPE_FIELDS(card, number) };
struct paint { shade colour = shade::none; TROUPE_FIELDS(paint, colour) };
struct add { int by = 0; TROUPE_FIELDS(add, by) };
struct show { TROUPE_FIELDS(show) };

struct box {
  int count = 0;
  shade colour = shade::none;
  std::set<std::string> tags;
  std::map<int, float> rates;
  std::variant<cash, card> payment;
  TROUPE_FIELDS(box, count, colour, tags, rates, payment)
  TROUPE_INDEXED_FIELDS(colour)
  TROUPE_EXPIRE_AFTER(24h * 3650)
  using api = troupe::list<paint, add, show>;

  void on(troupe::context& c, paint m) {
    colour = m.colour;
    tags = {"b", "a"};
    rates = {{10, 0.5F}};
    payment = card{"42"};
    c.table<int>("rows").put("one", 1);
    c.set_repeating_timer("leap", "0 0 29 2 *", add{0});
    c.send_after<box>("later", 24h * 3000, add{1});
  }
  int on(troupe::context&, add m) { return count += m.by; }
  int on(const troupe::context& c, show) const {
    return count + 1000 * static_cast<int>(c.table<int>("rows").count());
  }
};

struct task { int n = 0; TROUPE_FIELDS(task, n) };
struct go { int by = 0; TROUPE_FIELDS(go, by) };
struct twice { int n = 0; using result = int; TROUPE_FIELDS(twice, n) };

struct part {
  TROUPE_FIELDS(part)
  static int run(troupe::workflow& w, const task& t) { return w.effect(twice{t.n + 100}).get(); }
};

struct job {
  TROUPE_FIELDS(job)
  using signals = troupe::list<go>;

  static int run(troupe::workflow& w, const task& t) {
    int sum = w.effect(twice{t.n}).get();
    sum += w.call<box>(w.key(), add{t.n}).get();
    sum += w.child<part>(w.key(), t).get();
    w.sleep(10ms).get();
    const auto signal = w.signal<go>().get_for(24h * 3000);
    return sum + w.effect(twice{signal->by}).get();
  }
};

int main(int argc, char** argv) {
  auto app = troupe::app("flows", {.version = 2, .workflow_retention = 24h * 3650});
  app.shards(2).actors<box>().workflows<job, part>();
  app.effect<twice>([](const twice& t, const troupe::attempt&) {
    dprintf(2, "STEP %d\n", t.n);
    return 2 * t.n;
  });
  return troupe::server{troupe::without_nacos}.add(app).run(argc, argv);
}
// NOLINTEND
