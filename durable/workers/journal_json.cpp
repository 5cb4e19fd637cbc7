#include "durable/workers/journal_json.hpp"

#include "codec/base64.hpp"
#include "durable/shard/types/stored_run.hpp"
#include "durable/workers/member_writer.hpp"
#include "durable/workers/run_json.hpp"

namespace troupe::durable {

std::string journal_page_json(const app_definition& app, const schema& active,
                              const actor_address& run, const journal_page& page, fidelity detail) {
  // Each member is written with a comma before it, and the first one becomes the brace.
  std::string out;
  member_writer add(out, active, detail);
  if (!page.next.empty()) add.text("next", codec::to_base64(page.next));
  const auto found = read_stored_run(page.state);
  const bool is_first = !page.state.empty();
  if (is_first) {
    add.text("app", app.name);
    add.text("type", run.type);
    add.text("key", run.key);
    add.text("phase", found.phase);
    if (found.is_held) add.json("held", "true");
    add.number("version", found.version);
    add.text("error", found.error);
  }
  const auto head_bytes = out.size();
  try {
    if (!page.damage.empty()) {
      add.text("unreadable", page.damage);
    } else if (!app.has_workers) {
      if (is_first) add.text("stored", codec::to_base64(page.state));
      add.json("rows", "[");
      for (const auto& row : page.rows) {
        append_text(out.append(out.back() == '[' ? "" : ",").append(R"({"table":)"), row.table);
        add.text("key", codec::to_base64(row.key));
        add.text("value", codec::to_base64(row.value));
        out += '}';
      }
      out += ']';
    } else if (is_first && !found.is_live) {
      add.value("state", active.actors.at(run.type).state, page.state);
      add.number("state_version", page.state_version);
    } else {
      if (is_first) add.text("seed", page.seed);
      if (page.earlier_version != 0) add.number("earlier_version", page.earlier_version);
      append_records(out, active, run.type, page.records, detail);
    }
  } catch (const bad_member& bad) {
    out.resize(head_bytes);
    add.text("unreadable", bad.why.message);
  }
  out.front() = '{';
  return out + '}';
}

}  // namespace troupe::durable
