#include "http/actors/app_operations.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <ranges>
#include <set>
#include <utility>
#include <vector>

#include "durable/host/worker_host.hpp"
#include "http/actors/across_shards.hpp"
#include "http/wire/on_strand.hpp"

namespace troupe::http {

namespace {

or_refusal<query_string> read_required(const request& r, const parameter_names& required) {
  auto query = read_only_these(r, required);
  if (!query) return query;
  for (const auto name : required) {
    if (!query->values.find(name)) return malformed_part(std::string(name) + ": is missing");
  }
  return query;
}

std::string text_in(const query_string& query, std::string_view name) {
  return std::string(query.values.find(name).value_or(""));
}

or_refusal<std::uint64_t> read_work_id(const query_string& query) {
  return read_number(query, "id", 0, std::numeric_limits<std::uint64_t>::max(), 0);
}

propose_options options_within(const exchange_ptr& call, std::chrono::milliseconds timeout) {
  auto options = with_trace(call);
  options.timeout = timeout;
  return options;
}

template <class Reply, class Describe>
completion respond_to_operation(const exchange_ptr& call, Describe describe) {
  return on_strand(
      call,
      [call, describe](const troupe::response& r) {
        call->respond(json_answer(describe(reply_in<Reply>(r))));
      },
      [](const error& why) { return answer_of(why); });
}

completion respond_with_count(const exchange_ptr& call) {
  return respond_to_operation<durable::control_reply>(call, [](const durable::control_reply& done) {
    nlohmann::ordered_json out{{"count", done.count}};
    if (done.was_absent) out["not_found"] = true;
    return out;
  });
}

completion respond_with_status(const exchange_ptr& call) {
  return respond_to_operation<durable::shard_status>(call, [](const durable::shard_status& now) {
    return nlohmann::ordered_json{{"time_ms", now.now_ms},
                                  {"dead_letters", now.dead_letters.count}};
  });
}

/// Pages through the dead letters of all shards at once. A shard that fails does not stop the
/// others. Used only on the connection's strand.
class bulk_resolution : public std::enable_shared_from_this<bulk_resolution> {
 public:
  bulk_resolution(exchange_ptr call, app_ptr app, std::chrono::milliseconds timeout)
      : call_(std::move(call)),
        app_(std::move(app)),
        deadline_(std::chrono::steady_clock::now() + timeout),
        running_(app_->shard_count()) {}

  void send(std::uint32_t shard, const durable::resolve_all_command& page) {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline_ - std::chrono::steady_clock::now());
    if (left.count() <= 0) return fail(shard, {error_code::overloaded, "the time is up", {}});
    app_->propose(shard, page, options_within(call_, left),
                  [self = shared_from_this(), shard, page](const result& r) {
                    self->call_->post([self, shard, page, r] { self->receive(shard, page, r); });
                  });
  }

 private:
  void receive(std::uint32_t shard, durable::resolve_all_command page, const result& r) {
    if (!r) return fail(shard, r.error());
    const auto done = reply_in<durable::control_reply>(*r);
    count_ += done.count;
    skipped_ += done.skipped;
    if (!done.has_more) return end_shard();
    page.from = done.next;
    page.until = done.until;
    send(shard, page);
  }

  void fail(std::uint32_t shard, const error& why) {
    unfinished_.insert(shard);
    if (failure_.code != error_code::outcome_unknown) failure_ = why;
    end_shard();
  }

  void end_shard() {
    if (--running_ == 0) call_->respond(summary());
  }

  [[nodiscard]] response summary() const {
    nlohmann::ordered_json out{{"count", count_}, {"skipped", skipped_}};
    if (unfinished_.empty()) return json_answer(out);
    const bool is_exact = failure_.code != error_code::outcome_unknown;
    if (count_ == 0 && is_exact) return answer_of(failure_);
    out["unfinished_shards"] = unfinished_;
    out["code"] = name_of(failure_.code);
    out["message"] =
        std::string("stopped after ") + (is_exact ? "" : "at least ") + std::to_string(count_) +
        " dead letters, with " + std::to_string(unfinished_.size()) + " of " +
        std::to_string(app_->shard_count()) + " shards unfinished: " + failure_.message;
    // A client that repeated it by itself would lose the count, and retry letters a second time.
    out["retriable"] = false;
    return json_answer(status_of(failure_.code), out);
  }

  exchange_ptr call_;
  app_ptr app_;
  std::chrono::steady_clock::time_point deadline_;
  std::uint32_t running_;  ///< shards
  std::uint64_t count_ = 0;
  std::uint64_t skipped_ = 0;
  std::set<std::uint32_t> unfinished_;
  error failure_;
};

/// Reads one page of one shard at a time.
class letter_count : public std::enable_shared_from_this<letter_count> {
 public:
  letter_count(exchange_ptr call, app_ptr app, durable::dead_letter_filter filter,
               std::chrono::milliseconds timeout)
      : call_(std::move(call)),
        app_(std::move(app)),
        filter_(std::move(filter)),
        deadline_(std::chrono::steady_clock::now() + timeout) {}

  void read(std::uint32_t shard, std::uint64_t from) {
    query_options options;
    options.timeout =
        std::chrono::ceil<std::chrono::milliseconds>(deadline_ - std::chrono::steady_clock::now());
    if (options.timeout.count() <= 0) {
      return call_->respond(answer_of({error_code::read_timed_out, "the time is up", {}}));
    }
    app_->query(shard, durable::dead_letters_query{from, durable::page_items_max}, options,
                [self = shared_from_this(), shard](const result& r) {
                  if (!r) return self->call_->respond(answer_of(r.error()));
                  post_aside(self->call_, [self, shard, r] {
                    self->add(shard, reply_in<durable::work_reply>(*r));
                  });
                });
  }

 private:
  void add(std::uint32_t shard, const durable::work_reply& page) {
    for (const auto& letter : page.items) {
      if (!filter_.matches(letter)) continue;
      ++count_;
      if (letter.can_retry) ++can_retry_;
    }
    if (page.has_more) return read(shard, page.next);
    // In a command, 0 would mean no limit.
    until_ += (shard == 0 ? "" : ".") + std::to_string(std::max<std::uint64_t>(page.next, 1));
    if (shard + 1 < app_->shard_count()) return read(shard + 1, 0);
    call_->respond(json_answer({{"count", count_}, {"can_retry", can_retry_}, {"until", until_}}));
  }

  exchange_ptr call_;
  app_ptr app_;
  durable::dead_letter_filter filter_;
  std::chrono::steady_clock::time_point deadline_;
  std::uint64_t count_ = 0;
  std::uint64_t can_retry_ = 0;
  std::string until_;  ///< the next ID of each shard, between dots
};

or_refusal<durable::dead_letter_filter> read_letter_filter(const query_string& query) {
  durable::dead_letter_filter filter{{text_in(query, "type"), text_in(query, "key")},
                                     text_in(query, "name"),
                                     text_in(query, "reason")};
  const bool has_filter =
      filter.actor != durable::actor_address{} || !filter.name.empty() || !filter.reason.empty();
  if (text_in(query, "all") != (has_filter ? "" : "true")) {
    return malformed_part("give either id, or a filter (type, key, name, reason), or all=true");
  }
  return filter;
}

/// The `until` of each shard's resolve_all_command.
or_refusal<std::vector<std::uint64_t>> read_letter_ends(const query_string& query,
                                                        std::uint32_t shard_count) {
  const auto text = query.values.find("until");
  if (!text) return std::vector<std::uint64_t>(shard_count);
  std::vector<std::uint64_t> ends;
  for (const auto part : std::views::split(*text, '.')) {
    ends.push_back(parse_number(std::string_view(part), 1, UINT64_MAX).value_or(0));
  }
  if (ends.size() != shard_count || std::ranges::count(ends, 0U) != 0) {
    return malformed_part("until: is not from a count of this app's dead letters; count again");
  }
  return ends;
}

void resolve_matching(const exchange_ptr& call, const app_ptr& app, bool retry) {
  const auto query =
      read_only_these(call->request(), {"type", "key", "name", "reason", "all", "until"});
  if (!query) return call->respond(query.error());
  const auto filter = read_letter_filter(*query);
  if (!filter) return call->respond(filter.error());
  const auto ends = read_letter_ends(*query, app->shard_count());
  if (!ends) return call->respond(ends.error());
  const auto bulk = std::make_shared<bulk_resolution>(call, app, query->timeout);
  for (std::uint32_t shard = 0; shard < app->shard_count(); ++shard) {
    bulk->send(shard, {.retry = retry, .filter = *filter, .until = ends->at(shard)});
  }
}

}  // namespace

void control_actor(const exchange_ptr& call, const app_ptr& app, durable::actor_action action,
                   const std::string& idempotency_key) {
  parameter_names required{"type", "key"};
  if (action == durable::actor_action::cancel_timer) required.emplace_back("timer");
  const auto query = read_required(call->request(), required);
  if (!query) return call->respond(query.error());
  const durable::actor_address actor{text_in(*query, "type"), text_in(*query, "key")};
  app->propose(app->shard_of(actor),
               durable::control_command{action, actor, text_in(*query, "timer"), idempotency_key},
               options_within(call, query->timeout), respond_with_count(call));
}

void set_app_paused(const exchange_ptr& call, const app_ptr& app, bool is_paused) {
  using action = durable::actor_action;
  const auto query = read_only_these(call->request(), {"type"});
  if (!query) return call->respond(query.error());
  const auto type = text_in(*query, "type");
  const auto resume = type.empty() ? action::resume : action::resume_type;
  control_all_shards(*app, {is_paused ? action::pause_type : resume, {type}},
                     options_within(call, query->timeout), respond_with_count(call));
}

/// An effect from before a change of the shard count is not in the shard that its ID names, so the
/// others are tried in turn.
void cancel_in_shards(const app_ptr& app, std::uint64_t id, std::uint32_t tried,
                      const propose_options& options, const completion& done) {
  app->propose(durable::shard_of_id(id + tried, app->shard_count()),
               durable::cancel_effect_command{id}, options, [=](result r) {
                 const bool is_absent = !r && r.error().code == error_code::invalid_argument;
                 if (!is_absent || tried + 1 == app->shard_count()) return done(std::move(r));
                 cancel_in_shards(app, id, tried + 1, options, done);
               });
}

void cancel_effect(const exchange_ptr& call, const app_ptr& app) {
  const auto query = read_required(call->request(), {"id"});
  if (!query) return call->respond(query.error());
  const auto id = read_work_id(*query);
  if (!id) return call->respond(id.error());
  cancel_in_shards(app, *id, 0, options_within(call, query->timeout), respond_with_count(call));
}

void resolve_dead_letters(const exchange_ptr& call, const app_ptr& app, bool retry) {
  const auto query = read_query(call->request(), propose_options{}.timeout);
  if (!query) return call->respond(query.error());
  if (!query->values.find("id")) return resolve_matching(call, app, retry);
  for (const std::string name : {"type", "key", "name", "reason", "all", "until"}) {
    if (query->values.find(name)) {
      return call->respond(invalid_argument(name + ": cannot be combined with id"));
    }
  }
  const auto id = read_work_id(*query);
  if (!id) return call->respond(id.error());
  app->propose(durable::shard_of_id(*id, app->shard_count()), durable::resolve_command{*id, retry},
               options_within(call, query->timeout), respond_with_status(call));
}

void count_dead_letters(const exchange_ptr& call, const app_ptr& app) {
  const auto query = read_only_these(call->request(), {"type", "key", "name", "reason", "all"});
  if (!query) return call->respond(query.error());
  const auto filter = read_letter_filter(*query);
  if (!filter) return call->respond(filter.error());
  std::make_shared<letter_count>(call, app, *filter, query->timeout)->read(0, 0);
}

void activate_app_version(const exchange_ptr& call, const app_ptr& app, bool is_preview) {
  const auto query = read_required(call->request(), {"version"});
  if (!query) return call->respond(query.error());
  const auto version =
      read_number(*query, "version", 1, std::numeric_limits<std::int32_t>::max(), 0);
  if (!version) return call->respond(version.error());
  const auto workers = app->workers();
  if (!workers) return call->respond(not_a_worker_app(*app));
  if (!app->tenant_name().empty()) {
    return call->respond(
        invalid_argument("tenant: must be absent; all tenants of a worker app have one version"));
  }
  const auto wanted = static_cast<std::uint32_t>(*version);
  const auto respond = [call, wanted, is_preview](const auto& done) {
    if (!done) return call->respond(answer_of(done.error()));
    nlohmann::ordered_json body{{"version", wanted},
                                {"previous", done->previous},
                                {"workers", done->workers},
                                {"pinned", done->is_pinned}};
    if (is_preview) {
      body["lacks"] = done->lacked;
      body["later_runs"] = done->later_runs;
      body["shortens"] = done->shortened;
      body["may_lose_data"] = false;  // troupectl 0.6.0 requires it
    }
    call->respond(json_answer(body));
  };
  is_preview ? workers->preview_activation(wanted, respond)
             : workers->activate(wanted, call->user(), respond);
}

void command_all_shards(const exchange_ptr& call, const app_ptr& app,
                        const durable::shard_command& command) {
  const auto query = read_query(call->request(), propose_options{}.timeout);
  if (!query) return call->respond(query.error());
  propose_to_all_shards(*app, command, options_within(call, query->timeout),
                        respond_with_status(call));
}

}  // namespace troupe::http
