#include "http/admin/call_routes.hpp"

#include <algorithm>

#include "cluster/placement/directory/tenant_apps.hpp"
#include "codec/group_name.hpp"
#include "codec/session_codec.hpp"
#include "codec/session_errors.hpp"
#include "groups/requests/local_backend.hpp"
#include "groups/requests/timed_backend.hpp"
#include "http/access/client_replies.hpp"
#include "http/admin/missing_group.hpp"
#include "http/query_string.hpp"
#include "http/wire/json_answer.hpp"
#include "troupe/session.hpp"

namespace troupe::http {

namespace {

/// The text is parsed on a socket thread.
constexpr std::size_t typed_bytes_max = 1U << 20U;

constexpr const char* form_threw = "the text_form threw an exception";

/// Only an operator gets the text of an exception.
bool is_from_operator(const exchange& call, const guard& door) {
  return call.user().empty() || door.who().accounts().is_administrator(call.user());
}

or_refusal<raft::bytes> bytes_of_typed(std::string_view text,
                                       const decltype(text_form::read_command)& read,
                                       bool is_operator) try {
  if (text.size() > typed_bytes_max) {
    const auto why = "the text is larger than " + std::to_string(typed_bytes_max) + " bytes";
    return raft::unexpected(answer_of({error_code::too_large, why, {}}));
  }
  auto bytes = read ? read(text) : text_form::typed(std::string(text));
  if (!bytes) return malformed_part(bytes.error());
  return raft::bytes(std::move(*bytes));
} catch (const std::exception& failed) {
  return raft::unexpected(answer_of(500, "internal", is_operator ? failed.what() : form_threw));
}

/// A command has been applied by now, so its error must not be one that says otherwise.
response unshown_answer(bool is_command, const std::string& why) {
  if (!is_command) {
    return answer_of({error_code::refused, "the response cannot be shown as text: " + why, {}});
  }
  return answer_of(500, "outcome_unknown",
                   "the command was applied, but its response cannot be shown as text: " + why);
}

response shown_answer(std::string_view answer, const decltype(text_form::show_query_answer)& show,
                      bool is_command, bool is_operator) {
  try {
    return {200,
            show ? show(answer) : std::string(answer),
            "text/plain; charset=utf-8",
            {{"X-Content-Type-Options", "nosniff"}}};
  } catch (const std::exception& failed) {
    return unshown_answer(is_command, is_operator ? failed.what() : form_threw);
  } catch (...) {
    return unshown_answer(is_command, form_threw);
  }
}

/// With a `door`, the user must still be permitted when the response is sent.
completion answer_as_text(const exchange_ptr& call, decltype(text_form::show_query_answer) show,
                          bool is_command, bool is_operator, const guard* door = nullptr) {
  return on_strand(
      call,
      [call, door, is_command, is_operator, show = std::move(show)](const troupe::response& r) {
        if (door != nullptr && !door->confirm(call, need_of(call->request()))) return;
        auto shown = shown_answer(r.data.view(), show, is_command, is_operator);
        if (!r.index.is_none()) shown.headers.emplace_back("Troupe-Index", to_string(r.index));
        call->respond(std::move(shown));
      },
      [is_operator](const error& why) {
        return answer_of(is_operator ? why : without_processor_exception(why));
      });
}

/// Proposes to one group in a user's name, so that a session which it opens belongs to that user.
class user_backend final : public group_backend, public groups::backend_clock {
 public:
  user_backend(group to, std::string user) : to_(std::move(to)), user_(std::move(user)) {}

  void propose(const std::string& /*group*/, shared_bytes command, const propose_options& options,
               completion done) override {
    auto named = options;
    named.caller = &user_;
    to_.propose(std::move(command), named, std::move(done));
  }
  void query(const std::string& /*group*/, shared_bytes request, const query_options& options,
             completion done) override {
    to_.query(std::move(request), options, std::move(done));
  }
  void run_after(std::chrono::milliseconds pause, std::function<void()> task) const override {
    groups::call_after(*to_.backend(), pause, std::move(task));
  }

 private:
  group to_;
  std::string user_;
};

/// The ID is text, because JavaScript would round such a number.
void open_command_session(const exchange_ptr& call, const group& to, const text_form& /*form*/,
                          const guard& /*door*/) {
  troupe::session_options options;
  const auto query = read_query(call->request(), options.timeout);
  if (!query) return call->respond(query.error());
  options.timeout = query->timeout;
  const group as_user(to.name(), std::make_shared<user_backend>(to, call->user()));
  troupe::session::open(as_user, options, [call](const troupe::session::opened& opened) {
    call->respond(opened ? json_answer({{"session", std::to_string(opened->id())}})
                         : answer_of(opened.error()));
  });
}

/// A session sends a stored rejection as `refused`, with the processor's code in the message.
/// Every repeat gets it again, so it is not retriable, whatever that code is.
completion with_stored_rejection(const exchange_ptr& call, bool is_operator, completion done) {
  return [call, is_operator, done = std::move(done)](result r) {
    const auto stored = r ? std::nullopt : codec::stored_rejection_in(r.error());
    if (!stored) return done(std::move(r));
    const auto why = is_operator ? *stored : without_processor_exception(*stored);
    nlohmann::ordered_json body{{"code", name_of(why.code)},
                                {"message", why.message},
                                {"retriable", false},
                                {"stored", true}};
    if (const auto reason = name_of(why.reason); !reason.empty()) body["reason"] = reason;
    call->respond(json_answer(status_of(why.code), body));
  };
}

void call_command(const exchange_ptr& call, const group& to, const text_form& form,
                  const guard& door) {
  propose_options options;
  const auto query = read_query(call->request(), options.timeout);
  if (!query) return call->respond(query.error());
  options.timeout = query->timeout;
  options.caller = &call->user();
  const bool is_operator = is_from_operator(*call, door);
  auto bytes = bytes_of_typed(call->request().body, form.read_command, is_operator);
  if (!bytes) return call->respond(bytes.error());
  auto done = answer_as_text(call, form.show_command_answer, true, is_operator);
  if (const auto text = query->values.find("session")) {
    const auto id = parse_number(*text, 1, UINT64_MAX);
    if (!id) return call->respond(invalid_argument("session: is not the ID of a session"));
    // Every request is the session's first command, so the group applies only one.
    *bytes = raft::bytes(
        codec::encode_session({.client = *id, .sequence = 1, .acked = 1}, bytes->view()));
    options.in_session = true;
    done = with_stored_rejection(call, is_operator, std::move(done));
  }
  to.propose(std::move(*bytes), with_trace(call, options), std::move(done));
}

/// The end of a wait without a change is no failure, and its lack of data no empty response.
completion unless_unchanged(const exchange_ptr& call, raft::log_index after, completion done) {
  return [call, after, done = std::move(done)](result r) {
    if (r || r.error().reason != error_reason::unchanged) return done(std::move(r));
    call->respond(
        {204, {}, {}, {{"Troupe-Index", to_string(after)}, {"Cache-Control", "no-store"}}});
  };
}

void call_query(const exchange_ptr& call, const group& to, const text_form& form,
                const guard& door) {
  const auto query = read_query(call->request(), query_options{}.timeout);
  if (!query) return call->respond(query.error());
  auto options = read_options(*query);
  if (!options) return call->respond(options.error());
  if (const auto text = query->values.find("after")) {
    const auto index = parse_number(*text, 0, UINT64_MAX);
    if (!index) return call->respond(invalid_argument("after: is not an index, such as 0 or 17"));
    options->after = raft::log_index{*index};
  }
  const auto in_target = query->values.find("text");
  const bool has_body = call->request().method == "POST";
  if (has_body && in_target) {
    return call->respond(invalid_argument("text: a POST has the query as its body"));
  }
  const bool is_operator = is_from_operator(*call, door);
  auto bytes = bytes_of_typed(has_body ? call->request().body : in_target.value_or(""),
                              form.read_query, is_operator);
  if (!bytes) return call->respond(bytes.error());
  auto done = answer_as_text(call, form.show_query_answer, false, is_operator, &door);
  const auto after = options->after;
  if (!after) return to.query(std::move(*bytes), *options, std::move(done));
  options->timeout = std::min(options->timeout, wait_max);
  const auto cancel = groups::wait_for_index(to, call->user(), std::move(*bytes), *options,
                                             unless_unchanged(call, *after, std::move(done)));
  if (cancel) call->on_disconnect(cancel);
}

/// Another node may have a kind that this one's program does not add, as during a rollout.
void respond_without_form(const exchange_ptr& call, cluster_view& view,
                          const std::shared_ptr<groups::cluster_directory>& directory,
                          const std::string& name) {
  const auto without_form = answer_of(
      {error_code::unknown_group,
       "group " + name +
           " exists, but accepts no commands as text. To allow them for your own processor, pass "
           "a troupe::text_form as the last argument of server::add()",
       {}});
  const std::string kind(codec::kind_named_by(codec::split_exact_name(name).name));
  const auto elsewhere = [=](const groups::group_route& route) {
    bool is_kind = false;
    directory->read([&](const placement::directory& state) {
      const auto* group = placement::lookup(state.groups, route.id);
      is_kind = group != nullptr && state.class_of(*group) == placement::group_class::of_kind &&
                !placement::has_tenants(state, group->app);
    });
    if (!is_kind) return response(without_form);
    return answer_of({error_code::no_leader,
                      "group " + name + " exists, but this node does not add its kind with a " +
                          "text_form; pass one to server::add_kind(), or use a node that has one",
                      {}});
  };
  view.status_of(name, [=](const node_status& node) {
    call->post([=, is_here = kind.empty() && !node.groups.empty()] {
      if (is_here) return call->respond(without_form);
      respond_for_missing_group(call, directory, name, elsewhere);
    });
  });
}

bool is_app(const groups::cluster_directory* directory, std::string_view name) {
  bool found = false;
  if (directory == nullptr || name.empty()) return found;
  directory->read([&](const placement::directory& state) {
    const auto* app = placement::lookup(state.apps, std::string(name));
    found = app != nullptr && (!app->is_kind() || placement::has_tenants(state, app->name));
  });
  return found;
}

response describe_forms(const std::map<std::string, text_form>& forms) {
  auto all = nlohmann::ordered_json::array();
  for (const auto& [name, form] : forms) {
    all.push_back({{"name", name}, {"help", form.help}, {"state_query", nullptr}});
    if (form.state_query) all.back()["state_query"] = *form.state_query;
  }
  return json_answer({{"groups", all}});
}

}  // namespace

void add_call_routes(router& routes, const view_ptr& view, const guard& door,
                     std::map<std::string, text_form> forms,
                     const std::shared_ptr<groups::cluster_directory>& directory) {
  /// GET /admin/v1/calls
  /// Lists the `groups` that accept text, with `name`, `help` and `state_query`.
  routes.add("GET", "/admin/v1/calls",
             [told = describe_forms(forms)](const exchange_ptr& call, const std::string&) {
               call->respond(told);
             });
  const auto known = std::make_shared<const decltype(forms)>(std::move(forms));
  const auto with_form = [view, known, directory, &door](decltype(&call_query) go) {
    return [view, known, directory, &door, go](const exchange_ptr& call, const std::string& name) {
      const auto kind = codec::kind_named_by(codec::split_exact_name(name).name);
      const auto found = known->find(kind.empty() ? name : std::string(kind));
      if (found == known->end()) return respond_without_form(call, *view, directory, name);
      // No permission for groups reaches the shards of an app, which have such names too.
      if (is_app(directory.get(), kind) && !door.confirm(call, {access_class::administrator})) {
        return;
      }
      go(call, view->group(name), found->second, door);
    };
  };
  /// POST /admin/v1/groups/{group}/sessions
  /// Opens a session for one command, and returns its ID as `session`. The session counts against
  /// the group's [limit](docs/reference/limits.md#groups) until it expires, after an hour without
  /// use. Only the same account can use it; any other gets `session_expired`.
  routes.add("POST", "/admin/v1/groups/{group}/sessions", with_form(open_command_session));
  /// POST /admin/v1/groups/{group}/command
  /// Sends the text in the body as a command, and takes `timeout_ms`. Returns the processor's
  /// response as text, and the command's index in the header `Troupe-Index`. If the `text_form`
  /// throws for the response, the error is `outcome_unknown` with status 500.
  ///
  /// With `?session=ID`, the request is safe to repeat: the group applies only the first, and
  /// returns its response or rejection for any other. If a session repeats a processor's own code,
  /// such as `overloaded`, the error has `"stored":true` and is not `retriable`. Another try needs
  /// a new session. After `session_expired` with the reason `unknown_session`, an earlier attempt
  /// may still have been applied.
  routes.add("POST", "/admin/v1/groups/{group}/command", with_form(call_command));
  /// GET /admin/v1/groups/{group}/query
  /// POST /admin/v1/groups/{group}/query
  /// These send a query, and return its response as text. `GET` takes the query as `text`. `POST`
  /// takes one that is too long for a URL as its body, and needs the same permission. Both take
  /// `timeout_ms` and `consistency`. If the `text_form` throws for the response, the error is
  /// `refused`.
  ///
  /// Only with `after=INDEX` does a query [wait](docs/reference/cpp.md#requests), for at most 50 s,
  /// and return the index that it read. Without a change it returns 204, and `INDEX` as
  /// `Troupe-Index`.
  routes.add("GET", "/admin/v1/groups/{group}/query", with_form(call_query));
  routes.add("POST", "/admin/v1/groups/{group}/query", with_form(call_query));
}

}  // namespace troupe::http
