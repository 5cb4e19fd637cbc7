#include "http/actors/run_export.hpp"

#include <utility>

#include "codec/base64.hpp"
#include "durable/host/worker_host.hpp"
#include "durable/shard/types/stored_run.hpp"
#include "durable/workers/journal_json.hpp"

namespace troupe::http {
namespace {

struct journal_request {
  durable::wanted_journal wanted;
  query_options options;
};

or_refusal<journal_request> read_journal_request(const request& r) {
  const auto query = read_only_these(r, {"type", "key", "from"});
  if (!query) return raft::unexpected(query.error());
  const auto type = query->values.find("type");
  const auto key = query->values.find("key");
  if (!type || !key) return malformed_part(type ? "key: is missing" : "type: is missing");
  auto from = codec::from_base64(query->values.find("from").value_or(""));
  if (!from) return malformed_part("from: is not the `next` of a page");
  return journal_request{{{std::string(*type), std::string(*key)}, *std::move(from)},
                         {.timeout = query->timeout}};
}

response describe_journal(const app_ptr& app, const durable::wanted_journal& wanted,
                          const durable::journal_page& page) {
  const auto& run = wanted.run;
  if (wanted.from.empty() && durable::read_stored_run(page.state).phase.empty()) {
    return json_answer(404, {{"code", "not_found"},
                             {"message", "run " + run.type + '/' + run.key + " does not exist"},
                             {"retriable", false},
                             {"reason", name_of(error_reason::run_not_found)}});
  }
  return json_text_response(durable::journal_page_json(
      app->definition(), *output_schema(app, app->shard_of(run)), run, page,
      app->workers() ? durable::fidelity::exact : durable::fidelity::plain));
}

void query_journal(const exchange_ptr& call, const app_ptr& app, const journal_request& asked) {
  const auto done = [call, app, wanted = asked.wanted](const result& r) {
    if (!r) return call->respond(answer_of(r.error()));
    post_aside(call, [call, app, wanted, r] {
      const auto page = durable::decode_journal_page(r->data.view());
      call->respond(page ? describe_journal(app, wanted, *page) : answer_of(page.error()));
    });
  };
  app->query(app->shard_of(asked.wanted.run), durable::query_of({.journal = asked.wanted}),
             asked.options, done);
}

}  // namespace

void export_journal(const exchange_ptr& call, const app_ptr& app) {
  const auto asked = read_journal_request(call->request());
  if (!asked) return call->respond(asked.error());
  const auto shard = app->shard_of(asked->wanted.run);
  if (app->knows_schema(shard)) return query_journal(call, app, *asked);
  app->fetch_schema(shard, asked->options.timeout, [call, app, asked = *asked](const error& why) {
    if (why.code != error_code::ok) return call->respond(answer_of(why));
    query_journal(call, app, asked);
  });
}

}  // namespace troupe::http
