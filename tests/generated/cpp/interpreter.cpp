#include "tests/generated/cpp/interpreter.hpp"

#include <algorithm>
#include <array>
#include <stdexcept>
#include <variant>
#include <vector>

#include "troupe/workflow.hpp"

namespace troupe::generated {
namespace {

using std::chrono::milliseconds;
using trace = std::vector<std::string>;

const json* current_program = nullptr;
stage_link* current_link = nullptr;

// ---- values ------------------------------------------------------------------------------------

struct flow_name {
  std::string name;
  TROUPE_FIELDS(flow_name, name)
};

struct version_1 {
  struct item {
    std::string id;
    std::uint32_t version = 0;
    TROUPE_FIELDS(item, id, version)
  };
  struct input {
    flow_name flow;
    std::string id{};
    TROUPE_FIELDS(input, flow, id)
  };
  struct go {
    std::string id;
    TROUPE_FIELDS(go, id)
  };
};

struct version_2 {
  struct item {
    std::string id;
    std::uint32_t version = 0;
    std::string extra{};
    TROUPE_FIELDS(item, id, version, extra)
  };
  struct input {
    flow_name flow;
    std::string id{};
    std::string extra{};
    TROUPE_FIELDS(input, flow, id, extra)
  };
  struct go {
    std::string id;
    std::string extra{};
    TROUPE_FIELDS(go, id, extra)
  };
};

template <class Version>
constexpr bool has_extra = std::is_same_v<Version, version_2>;

// ---- actors ------------------------------------------------------------------------------------

template <class Version>
struct contents {
  std::vector<typename Version::item> items;
  std::vector<std::string> removed;
  TROUPE_FIELDS(contents, items, removed)
};
struct add {
  std::string id;
  std::string handler;
  TROUPE_FIELDS(add, id, handler)
};
struct show {
  TROUPE_FIELDS(show)
};

bool is_down(const context& c, const add& m) {
  return current_link->ask(
      "is_down", {{"message", m.id}, {"cluster_time", c.now().time_since_epoch().count()}});
}

/// The mock service decides how the handler ends, and keeps its ledger.
outcome<void> ask_service(const add& m) {
  const json reply = current_link->ask("handle", {{"message", m.id}});
  if (reply == "reject") return reject("the handler rejects it");
  if (reply == "error") throw std::runtime_error("no response");
  return {};
}

struct failing {};
struct retrying {
  TROUPE_RETRY_EXCEPTIONS()
};

template <class Version, bool IsCart, class OnException = failing>
struct item_list : OnException {
  contents<Version> all;
  TROUPE_NAMED_FIELDS(item_list, IsCart ? "cart" : "ledger", "all", all)
  using api = list<add, show>;

  outcome<void> on(context& c, const add& m) {
    if (m.handler == "ask") return ask_service(m);
    if (m.handler == "later") {
      c.set_timer(m.id, milliseconds(current_program->value("timer_ms", 0)), add{m.id, "flaky"});
      return {};
    }
    current_link->note("", m.id, "handled", current_link->is_fixed);
    if (m.handler == "replace" && !all.items.empty()) {
      all.removed.push_back(all.items.front().id);
      all.items.erase(all.items.begin());
    }
    all.items.push_back({m.id, c.version()});
    if constexpr (has_extra<Version>) all.items.back().extra = c.version() == 2 ? m.id : "";
    if (m.handler == "reject") return reject("the handler rejects it");
    if (m.handler == "throw" && !current_link->is_fixed) throw std::logic_error("a handler's bug");
    if (m.handler == "flaky" && is_down(c, m)) throw std::runtime_error("no response");
    return {};
  }
  [[nodiscard]] contents<Version> on(const context& /*c*/, const show& /*query*/) const {
    return all;
  }
};

// ---- effects -----------------------------------------------------------------------------------

constexpr std::array request_names{"request0", "request1", "request2", "request3"};

/// Options belong to an effect's type, so there is a type for each of the program's `option_sets`.
template <int Index>
struct request {
  std::string run;
  std::string step;
  TROUPE_NAMED_FIELDS(request, request_names[Index], "run", run, "step", step)
};
using any_request = std::variant<request<0>, request<1>, request<2>, request<3>>;

any_request request_for(const json& effect, const std::string& run, const std::string& step) {
  const std::array<any_request, 4> all{request<0>{run, step}, request<1>{run, step},
                                       request<2>{run, step}, request<3>{run, step}};
  const auto& sets = current_program->at("option_sets").get_ref<const json::array_t&>();
  return all.at(std::ranges::find(sets, effect.value("options", json::object())) - sets.begin());
}

effect_options options_of(const json& given) {
  effect_options options{.concurrency = 1024, .at_most_once = given.contains("at_most_once")};
  if (given.contains("retries")) options.retries = given.at("retries").get<int>();
  const auto read = [&](const char* name, milliseconds& into) {
    into = milliseconds(given.value(name, into.count()));
  };
  read("timeout", options.timeout);
  read("retry_delay_min", options.retry_delay_min);
  read("retry_delay_max", options.retry_delay_max);
  read("retry_period", options.retry_period);
  return options;
}

/// A simulation never runs these handlers.
template <int... Index>
void add_effects(app& to, const json& sets) {
  (to.effect<request<Index>>([](const request<Index>&, const attempt&) {}, options_of(sets[Index])),
   ...);
}

// ---- workflows ---------------------------------------------------------------------------------

/// Stands for the StepTimeout of the SDKs.
struct deadline_passed : std::runtime_error {
  deadline_passed() : std::runtime_error("the deadline has passed") {}
};

const char* outcome_of(const std::exception& e) {
  if (dynamic_cast<const run_cancelled*>(&e) != nullptr) return "cancelled";
  if (dynamic_cast<const step_uncertain*>(&e) != nullptr) return "uncertain";
  if (dynamic_cast<const step_failed*>(&e) != nullptr) return "failed";
  return dynamic_cast<const deadline_passed*>(&e) != nullptr ? "timeout" : "bug";
}

std::string id_of(const json& statement) {
  return statement.at("id");
}

template <class Version, class Job>
class interpreter {
  using input = typename Version::input;
  using go = typename Version::go;
  using ledger = item_list<Version, false>;

 public:
  explicit interpreter(workflow& w) : w_(w) {}

  trace run(const input& given) {
    if (!given.id.empty()) note_payload("input", given);
    try {
      block(current_program->at("flows").at(given.flow.name));
    } catch (const std::exception& e) {
      current_link->note(w_.key(), "", "throws", outcome_of(e));
      throw;
    }
    current_link->note(w_.key(), "", "returns", trace_);
    return trace_;
  }

 private:
  using started = std::variant<step<void>, step<go>, step<trace>, step<contents<Version>>>;

  void note_payload(const std::string& id, const auto& got) {
    json payload{{"id", got.id}, {"extra", ""}};
    if constexpr (has_extra<Version>) payload["extra"] = got.extra;
    current_link->note(w_.key(), id, "receives", payload);
  }

  void record(const json& s, const char* outcome) {
    trace_.push_back(id_of(s) + ' ' + outcome);
    current_link->note(w_.key(), id_of(s), outcome);
  }

  void block(const json& statements) {
    for (const auto& s : statements) statement(s);
  }

  void statement(const json& s) {
    const std::string kind = s.at("do");
    const std::string id = s.at("id");
    if (kind == "try") {
      try_block(s);
    } else if (kind == "parallel") {
      parallel(s.at("body"));
    } else if (kind == "in order") {
      const auto all = start_all(s.at("body"));
      for (std::size_t i = 0; i < all.size(); ++i) wait(s.at("body").at(i), all[i]);
    } else if (kind == "race") {
      race(s.at("body"));
    } else if (kind == "shielded") {
      w_.shielded([&] { block(s.at("body")); });
    } else if (kind == "if version 2") {
      if (w_.version() == 2) block(s.at("body"));
    } else if (kind == "progress") {
      w_.set_progress(id);
      record(s, "progress");
    } else if (kind == "fail") {
      current_link->note(w_.key(), id, "fails");
      throw step_failed("the program fails");
    } else if (kind == "bug") {
      if (!current_link->is_fixed) throw std::logic_error("a planted bug");
      current_link->note(w_.key(), id, "reads the time", w_.now().time_since_epoch().count());
    } else if (kind == "restart") {
      current_link->note(w_.key(), id, "restarts");
      w_.restart(input{{id}});
    } else if (kind == "send") {
      w_.send<ledger>("ledger", add{w_.key() + ' ' + id, s.at("handler")});
      record(s, "started");
    } else if (const auto one = start(s); !s.contains("no_wait")) {
      wait(s, one);
    }
  }

  void try_block(const json& s) {
    try {
      block(s.at("body"));
    } catch (const std::runtime_error& e) {
      if (dynamic_cast<const run_cancelled*>(&e) != nullptr && !s.contains("blanket")) throw;
      current_link->note(w_.key(), id_of(s), "catches", outcome_of(e));
      block(s.at("catch"));
      if (s.value("rethrow", false)) throw;
    }
  }

  /// Waits for all steps, and then throws the first error.
  void parallel(const json& body) {
    std::exception_ptr first;
    const auto all = start_all(body);
    for (std::size_t i = 0; i < all.size(); ++i) {
      try {
        wait(body[i], all[i]);
      } catch (const std::runtime_error&) {
        if (!first) first = std::current_exception();
      }
    }
    if (first) std::rethrow_exception(first);
  }

  void race(const json& body) {
    const auto all = start_all(body);
    for (const auto& s : body) current_link->note(w_.key(), id_of(s), "waits");
    const auto first_wins = [&](const auto& a, const auto& b) { return w_.race(a, b) == a; };
    const auto winner = std::visit(first_wins, all.front(), all.back()) ? 0 : all.size() - 1;
    wait(body[winner], all[winner]);
  }

  std::vector<started> start_all(const json& body) {
    std::vector<started> all;
    for (const auto& s : body) all.push_back(start(s));
    return all;
  }

  started start(const json& s) {
    const std::string id = s.at("id");
    const auto one = new_step(s, s.at("do"), id);
    if (s.contains("undo") && s.at("do") == "child") {
      add_undo(std::get<step<trace>>(one), s.at("undo"), "undo " + id);
    } else if (s.contains("undo")) {
      add_undo(std::get<step<void>>(one), s.at("undo"), "undo " + id);
    }
    record(s, "started");
    return one;
  }

  template <class T>
  void add_undo(const step<T>& undone, const json& undo, const std::string& id) {
    const bool is_cleanup = undo.value("cleanup", false);
    if (undo.contains("handler")) {
      const std::string actor = undo.value("actor", "ledger");
      const add sent{w_.key() + ' ' + id, undo.at("handler")};
      is_cleanup ? undone.template cleanup<ledger>(actor, sent)
                 : undone.template undo<ledger>(actor, sent);
    } else {
      std::visit([&](const auto& sent) { is_cleanup ? undone.cleanup(sent) : undone.undo(sent); },
                 request_for(undo, w_.key(), id));
    }
  }

  started new_step(const json& s, const std::string& kind, const std::string& id) {
    if (kind == "call") {
      const std::string actor = s.value("actor", "ledger");
      return w_.call<ledger>(actor, add{w_.key() + ' ' + id, s.at("handler")});
    }
    if (kind == "sleep") return w_.sleep(milliseconds(s.value("ms", 0)));
    if (kind == "signal") return w_.signal<go>();
    if (kind == "child") return w_.child<Job>(w_.key() + '.' + id, input{{id}});
    if (kind == "query") return w_.call<ledger>("ledger", show{});
    if (kind == "signal run") return w_.call<Job>(w_.key(), go{w_.key() + ' ' + id});
    if (kind == "await run") {
      return w_.result_of<Job>(s.value("run", w_.key() + '.' + s.value("child", "")));
    }
    if (kind == "cancel run") return w_.call<Job>(s.value("run", ""), workflow::cancel{});
    const step_limit limit{"service", current_program->at("limit"), s.value("limit_key", ""),
                           milliseconds(current_program->value("period_ms", 0))};
    const auto effect = [&](const auto& sent) {
      return s.value("limited", false) ? w_.effect(sent, limit) : w_.effect(sent);
    };
    return std::visit(effect, request_for(s, w_.key(), id));
  }

  /// After its deadline. Returns whether the flow cancels the step and then waits for its outcome.
  bool reads_late(const json& s, const any_step& late) {
    if (s.contains("throws_timeout")) throw deadline_passed();
    if (!s.contains("give_up")) return false;
    late.cancel();
    record(s, "withdrawn");
    return s.at("give_up") == "read";
  }

  void wait(const json& s, const started& one) {
    const auto get = [&]<class T>(const step<T>& awaited) {
      const milliseconds deadline(s.value("within_ms", 0));
      if (deadline.count() > 0 && !awaited.get_for(deadline) && !reads_late(s, awaited)) return;
      awaited.get();
      if constexpr (std::is_same_v<T, go>) note_payload(id_of(s), awaited.get());
      record(s, "ok");
    };
    current_link->note(w_.key(), id_of(s), "waits");
    try {
      std::visit(get, one);
    } catch (const std::runtime_error& e) {
      record(s, outcome_of(e));
      throw;
    }
  }

  workflow& w_;
  trace trace_;
};

template <class Version>
struct job {
  TROUPE_FIELDS(job)
  using signals = list<typename Version::go>;
  using progress = workflow::progress<std::string>;

  static trace run(workflow& w, const typename Version::input& given) {
    return interpreter<Version, job>(w).run(given);
  }
};

template <class Version>
app with_types(app& made) {
  if (current_program->value("retries_exceptions", false)) {
    made.actors<item_list<Version, true, retrying>, item_list<Version, false, retrying>>();
  } else {
    made.actors<item_list<Version, true>, item_list<Version, false>>();
  }
  made.actors<step_limits>();
  return made.workflows<job<Version>>();
}

}  // namespace

app app_of(const json& program, std::uint32_t version, stage_link& link) {
  current_program = &program;
  current_link = &link;
  const milliseconds retention(program.at("lifetimes_ms").at(version - 1).get<std::int64_t>());
  app made("generated", {.version = version, .workflow_retention = retention});
  made.shards(program.at("shards"));
  add_effects<0, 1, 2, 3>(made, program.at("option_sets"));
  return version == 1 ? with_types<version_1>(made) : with_types<version_2>(made);
}

}  // namespace troupe::generated
