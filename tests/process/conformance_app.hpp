// conformance_app: the workflows of tests/sdk/README.md in C++, for sample_app.cpp.
#pragma once

#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <fstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <troupe/workflow.hpp>
#include <vector>

namespace conformance {

using namespace std::chrono_literals;
using std::chrono::milliseconds;
using troupe::workflow;
using text_step = troupe::step<std::string>;

// clang-format off
struct add       { std::int64_t by = 1;            TROUPE_FIELDS(add, by) };
struct fail      {                                 TROUPE_FIELDS(fail) };
struct approve   { bool ok = false;                TROUPE_FIELDS(approve, ok) };
struct counted   { std::int64_t count = 0;         TROUPE_FIELDS(counted, count) };
struct spread    { std::int64_t count = 0, ms = 0; TROUPE_FIELDS(spread, count, ms) };
struct timed     { std::int64_t timeout_ms = 0;    TROUPE_FIELDS(timed, timeout_ms) };
struct remaining { std::int64_t left = 0;          TROUPE_FIELDS(remaining, left) };
struct files     { std::string path;               TROUPE_FIELDS(files, path) };

struct wait { std::int64_t ms = 0;    using result = std::int64_t; TROUPE_FIELDS(wait, ms) };
struct undo {                                                      TROUPE_FIELDS(undo) };
struct read { std::string path;       using result = std::string;  TROUPE_FIELDS(read, path) };
struct work { std::string path, name; using result = std::string; TROUPE_FIELDS(work, path, name) };
struct once { std::string path;       using result = std::string;  TROUPE_FIELDS(once, path) };
// clang-format on

struct twice {
  std::int64_t number = 0;
  using result = std::int64_t;
  TROUPE_NAMED_FIELDS(twice, "double", "number", number)
};

struct counter {
  std::int64_t count = 0;
  TROUPE_NAMED_FIELDS(counter, "Counter", "count", count)
  using api = troupe::list<add, fail>;

  std::int64_t on(troupe::context& /*c*/, add m) { return count += m.by; }
  static void on(troupe::context& /*c*/, fail /*m*/) { throw std::runtime_error("boom"); }
};

// ---- effects -----------------------------------------------------------------------------------

inline std::string text_in(const std::string& path) {
  std::string text;
  std::ifstream(path) >> text;
  return text;
}

inline void log_attempt(const std::string& path, const std::string& text) {
  std::ofstream(path + ".log", std::ios::app) << std::to_string(::getpid()) + ' ' + text + '\n';
}

inline void fail_if_ordered(const std::string& order) {
  if (order == "throw") throw std::runtime_error("boom");
  if (order == "reject") throw troupe::permanent_error("declined");
}

inline std::string do_read(const read& request, const troupe::attempt& attempt) {
  auto text = text_in(request.path);
  log_attempt(request.path, attempt.key);
  fail_if_ordered(text);
  if (text == "hang") std::this_thread::sleep_for(1min);
  return text;
}

inline std::string do_work(const work& request, const troupe::attempt& attempt) {
  log_attempt(request.path, attempt.key + ' ' + request.name);
  const auto orders = request.path + '.' + request.name;
  const auto end = std::chrono::steady_clock::now() + 10min;
  while (text_in(orders) == "hold" && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(10ms);
  }
  fail_if_ordered(text_in(orders));
  return request.name;
}

// ---- workflows ---------------------------------------------------------------------------------

struct approvable {
  using signals = troupe::list<approve>;
};

struct sum {
  TROUPE_NAMED_FIELDS(sum, "Sum")
  static std::int64_t run(workflow& w, counted in) {
    std::int64_t total = 0;
    for (std::int64_t i = 1; i <= in.count; ++i) total += w.effect(twice{i}).get();
    return total;
  }
};

struct fan {
  TROUPE_NAMED_FIELDS(fan, "Fan")
  static std::int64_t run(workflow& w, spread in) {
    std::vector<troupe::step<std::int64_t>> steps;
    steps.reserve(static_cast<std::size_t>(in.count));
    for (std::int64_t i = 0; i < in.count; ++i) steps.push_back(w.effect(wait{in.ms}));
    std::int64_t total = 0;
    for (const auto& one : steps) total += one.get();
    return total;
  }
};

struct approval : approvable {
  TROUPE_NAMED_FIELDS(approval, "Approval")
  static std::string run(workflow& w, timed in) {
    try {
      const auto answer = w.signal<approve>().get_for(milliseconds{in.timeout_ms});
      if (!answer) return "timed out";
      return answer->ok ? "approved" : "denied";
    } catch (const troupe::run_cancelled&) {
      w.shielded([&] { w.effect(undo{}).get(); });
      throw;
    }
  }
};

struct effect {
  TROUPE_NAMED_FIELDS(effect, "Effect")
  static std::string run(workflow& w, const files& in) { return w.effect(read{in.path}).get(); }
};

struct parent {
  TROUPE_NAMED_FIELDS(parent, "Parent")
  static std::int64_t run(workflow& w, counted in) {
    const auto added = w.call<counter>(w.key(), add{2}).get();
    w.send<counter>(w.key(), add{3});
    const auto hour = w.sleep(1h);
    w.race(hour, w.sleep(20ms));
    return added + w.child<sum>(w.key() + ".child", in).get();
  }
};

struct guardian {
  TROUPE_NAMED_FIELDS(guardian, "Guardian")
  static std::string run(workflow& w, const files& in) {
    if (!in.path.empty()) w.effect(read{in.path}).get();
    return w.child<approval>(w.key() + ".child", timed{3'600'000}).get();
  }
};

struct batch {
  TROUPE_NAMED_FIELDS(batch, "Batch")
  static std::string run(workflow& w, const files& in) {
    try {
      w.effect(read{in.path}).get();
    } catch (const troupe::step_uncertain& e) {
      w.log(e.what());
    }
    const auto first = w.effect(read{in.path});
    const auto second = w.effect(read{in.path});
    for (const auto& each : {first, second}) {
      try {
        each.get();
      } catch (const troupe::step_uncertain& e) {
        w.log(e.what());
      }
    }
    try {
      const auto text = first.get();
      return text + second.get();
    } catch (const troupe::step_uncertain&) {
      throw std::runtime_error("call support");
    }
  }
};

struct race : approvable {
  TROUPE_NAMED_FIELDS(race, "Race")
  static std::string run(workflow& w, const files& in) {
    const auto step = w.effect(read{in.path});
    const bool has_won = w.race(step, w.signal<approve>()) == step;
    w.send<counter>(w.key(), add{has_won ? 1 : 2});
    return step.get();
  }
};

struct loop {
  TROUPE_NAMED_FIELDS(loop, "Loop")
  static std::string run(workflow& w, remaining in) {
    if (in.left == 0) return "done";
    w.sleep(1ms).get();
    w.restart(remaining{in.left - 1});
  }
};

// ---- scenarios ---------------------------------------------------------------------------------

inline void work_undoably(workflow& w, const files& in, const std::string& name) {
  w.effect(work{in.path, name}).undo(work{in.path, "undo_" + name}).get();
}

struct saga : approvable {
  TROUPE_NAMED_FIELDS(saga, "Saga")
  static std::string run(workflow& w, const files& in) {
    for (const char* name : {"a", "b"}) work_undoably(w, in, name);
    w.signal<approve>().get();
    return "done";
  }
};

struct stubborn : approvable {
  TROUPE_NAMED_FIELDS(stubborn, "Stubborn")
  static std::string run(workflow& w, const files& in) {
    work_undoably(w, in, "a");
    for (;;) {
      try {
        w.sleep(1h).get();
      } catch (const std::exception& e) {
        w.log(e.what());
      }
    }
  }
};

struct shield : approvable {
  TROUPE_NAMED_FIELDS(shield, "Shield")
  static std::string run(workflow& w, const files& in) {
    const auto clean_up = [&] {
      w.sleep(1ms).get();
      w.effect(work{in.path, "cleanup"}).get();
    };
    try {
      w.signal<approve>().get();
    } catch (const std::exception&) {
      w.shielded(clean_up);
      throw;
    }
    w.shielded(clean_up);
    return "done";
  }
};

struct family : approvable {
  TROUPE_NAMED_FIELDS(family, "Family")
  static std::string run(workflow& w, const files& in) {
    return w.child<saga>(w.key() + ".child", in).get();
  }
};

struct branches : approvable {
  TROUPE_NAMED_FIELDS(branches, "Branches")
  static std::string run(workflow& w, const files& in) {
    std::vector open{w.effect(work{in.path, "a"}), w.effect(work{in.path, "b"})};
    std::vector<text_step> later;
    std::string order;
    while (!open.empty()) {
      const auto first = w.race(open);
      std::erase(open, first);
      order += first.get();
      later.push_back(w.effect(work{in.path, "after_" + first.get()}));
    }
    for (const auto& one : later) one.get();
    return order;
  }
};

struct single : approvable {
  TROUPE_NAMED_FIELDS(single, "Once")
  static std::string run(workflow& w, const files& in) { return w.effect(once{in.path}).get(); }
};

struct limited : approvable {
  TROUPE_NAMED_FIELDS(limited, "Limited")
  static std::string run(workflow& w, const files& in) {
    const troupe::step_limit limit{"tests", 1, w.key()};
    const auto a = w.effect(work{in.path, "a"}, limit);
    const auto b = w.effect(work{in.path, "b"}, limit);
    const auto text = a.get();
    return text + b.get();
  }
};

struct buggy : approvable {
  TROUPE_NAMED_FIELDS(buggy, "Buggy")
  static std::string run(workflow& w, const files& in) {
    work_undoably(w, in, "a");
    w.call<counter>(w.key(), fail{}).get();
    return "done";
  }
};

inline troupe::app app() {
  using troupe::attempt;
  const auto do_wait = [](wait request, const attempt& /*a*/) {
    std::this_thread::sleep_for(milliseconds{request.ms});
    return std::int64_t{1};
  };
  const auto do_once = [](const once& request, const attempt& a) {
    return do_work({request.path, "a"}, a);
  };
  return troupe::app("conformance")
      .shards(4)
      .actors<counter, troupe::step_limits>()
      .workflows<sum, fan, approval, effect, parent, guardian, batch, race, loop>()
      .workflows<saga, stubborn, shield, family, branches, single, limited, buggy>()
      .effect<twice>([](twice request, const attempt& /*a*/) { return 2 * request.number; })
      .effect<wait>(do_wait, {.concurrency = 100})
      .effect<undo>([](undo /*request*/, const attempt& /*a*/) {})
      .effect<read>(&do_read, {.retries = 2, .retry_delay_min = 20ms, .retry_delay_max = 20ms})
      .effect<work>(&do_work, {.retry_delay_min = 20ms, .retry_delay_max = 20ms})
      .effect<once>(do_once, {.at_most_once = true});
}

}  // namespace conformance
