#include "tests/durable/shard/probe_app.hpp"

#include <new>
#include <optional>
#include <stdexcept>

#include "troupe/actor.hpp"

namespace troupe::durable::shard_test {
namespace {

void append_word(std::string& to, std::string_view word) {
  if (!to.empty()) to += ' ';
  to += word;
}

struct script_run {
  context& c;
  const script& whole;
  std::string& notes;
  std::string response{};
  std::optional<std::string> rejection{};

  void perform(const std::vector<step>& steps) {
    for (const auto& each : steps) perform(each);
  }

  void perform(const step& s) {
    const auto now_ms = c.now().time_since_epoch().count();
    const auto size = static_cast<std::size_t>(s.number);
    auto rows = c.table<std::string>("rows");
    switch (s.what) {
      case verb::note:
        return append_word(notes, s.text);
      case verb::note_time:
        return append_word(notes, std::to_string(now_ms));
      case verb::note_random:
        return append_word(notes, std::to_string(c.random()));
      case verb::note_caller:
        return append_word(notes, "<" + c.caller() + ">");
      case verb::reject:
        rejection = s.text;
        return;
      case verb::fail:
        throw std::runtime_error(s.text);
      case verb::fail_before:
        if (now_ms < s.number) throw std::runtime_error("too early");
        return;
      case verb::reject_before:
        if (now_ms < s.number) rejection = "too early";
        return;
      case verb::run_out:
        throw std::bad_alloc();
      case verb::respond:
        return append_word(response, std::string(size, 'x'));
      case verb::send:
        return c.send<probe>(s.text, script{s.inner});
      case verb::request:
        return append_word(response, std::to_string(c.request<probe>(s.text, script{s.inner})));
      case verb::bounce:
        return c.send<probe>(s.text, whole);
      case verb::set_timer:
        return c.set_timer(s.text, std::chrono::milliseconds(s.number), script{s.inner});
      case verb::cancel_timer:
        return c.cancel_timer(s.text);
      case verb::effect:
        return append_word(response, std::to_string(c.effect(charge{s.text})));
      case verb::notify:
        return append_word(response, std::to_string(c.effect(notice{s.text})));
      case verb::publish:
        return c.publish(notice{s.text});
      case verb::put:
        return rows.put(s.text, std::string(size, 'x'));
      case verb::erase:
        return rows.erase(s.text);
      case verb::get: {
        const auto found = rows.get(s.text);
        return append_word(response, found ? std::to_string(found->size()) : "none");
      }
      case verb::scan:
        return rows.scan(s.text, [&, is_first = true](std::string_view key, const auto&) mutable {
          append_word(response, key);
          if (std::exchange(is_first, false)) perform(s.inner);
          return key != "last";
        });
      case verb::destroy:
        return c.destroy();
      case verb::cancel_effect:
        return c.cancel_effect(static_cast<request_id>(s.number));
      case verb::unless_noted:
        if (notes.empty()) perform(s.inner);
        return;
    }
  }
};

}  // namespace

outcome<std::string> probe::on(context& c, const script& m) {
  script_run run{c, m, notes};
  run.perform(m.steps);
  if (run.rejection) return reject(*run.rejection);
  return run.response;
}

void probe::on(context& /*c*/, const response_of<std::string>& r) {
  append_word(notes, std::to_string(r.id) + (r ? "=" + *r : "!" + r.error().message));
}

std::shared_ptr<const app_definition> probe_app() {
  static const auto definition =
      app("probes")
          .actors<probe>()
          .effect<charge>([](const charge& m, const attempt& /*current*/) {
            if (m.text == "throw") throw std::runtime_error("down");
            if (m.text == "deny") throw permanent_error("denied");
            return m.text;
          })
          .effect<notice>([](const notice& /*m*/, const attempt& /*current*/) {})
          .definition();
  return definition.value();
}

}  // namespace troupe::durable::shard_test
