#include <algorithm>
#include <cmath>
#include <iostream>
#include <limits>
#include <optional>
#include <utility>

#include "apps/ctl/actor_values.hpp"
#include "apps/ctl/commands.hpp"
#include "apps/ctl/input_file.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "apps/ctl/terminal.hpp"
#include "codec/bounded_json.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

constexpr std::uint64_t page_items_max = 1'000;
constexpr std::size_t cell_columns_max = 60;

struct write_arguments {
  std::string key;
  std::string value;
  std::string if_version;  ///< empty: whatever stands there
  bool if_absent = false;
  double ttl_s = 0;  ///< 0: none
  std::optional<std::string> idempotency_key;
};

struct key_watch_arguments {
  std::optional<std::string> key;
  std::string prefix;
  std::string cursor;
  std::uint64_t limit = std::numeric_limits<std::uint64_t>::max();
};

struct read_arguments {
  std::string key;
  bool local = false;
};

struct list_arguments {
  std::string prefix;
  std::uint64_t limit = std::numeric_limits<std::uint64_t>::max();
};

http_request ask_for_key(std::string method, const std::string& key, std::string body = {}) {
  return {std::move(method), "/kv/v1/" + http::percent_encode(key), std::move(body), {}, true};
}

http_request conditional(http_request request, const write_arguments& arguments) {
  if (arguments.if_absent) request.headers.emplace_back("If-None-Match", "*");
  if (arguments.idempotency_key) {
    request.headers.emplace_back("Idempotency-Key", *arguments.idempotency_key);
  }
  if (!arguments.if_version.empty()) {
    request.headers.emplace_back("If-Match", '"' + arguments.if_version + '"');
  }
  return request;
}

outcome put_key(session& s, const write_arguments& arguments) {
  auto value = arguments.value;
  if (value == "-") {
    auto input = read_raw_input("-");
    if (!input) return raft::unexpected<failure>(input.error());
    value = *std::move(input);
  }
  auto request = conditional(ask_for_key("PUT", arguments.key, std::move(value)), arguments);
  request.headers.emplace_back("Content-Type", "application/octet-stream");
  const bool expires = arguments.ttl_s != 0;
  if (expires) request.target += "?ttl_ms=" + std::to_string(std::llround(arguments.ttl_s * 1e3));
  const auto answer = send_for_json(s, request);
  if (!answer) return raft::unexpected<failure>(answer.error());
  const auto text = "version " + cell(answer->at("version"));
  if (!expires) return report(s, *answer, text);
  return report(s, *answer, text + ", expires " + utc_cell(answer->at("expires_ms")));
}

/// Null if the key has no TTL.
json deadline_in(const http_answer& answer) {
  const auto ms = http::parse_number(header_of(answer, "Troupe-Expires-Ms"), 1, UINT64_MAX);
  return ms ? json(*ms) : json(nullptr);
}

outcome show_ttl(session& s, const read_arguments& arguments) {
  const auto answer = s.client.send(ask_for_key("GET", arguments.key));
  if (!answer) return raft::unexpected<failure>(answer.error());
  const auto deadline = deadline_in(*answer);
  if (deadline.is_null()) return report(s, {{"expires_ms", nullptr}}, "no TTL");
  const auto now = std::chrono::system_clock::now().time_since_epoch() / std::chrono::seconds{1};
  const auto left_s = std::max<std::int64_t>(deadline.get<std::int64_t>() / 1'000 - now, 0);
  return report(s, {{"expires_ms", deadline}},
                "expires " + utc_cell(deadline) + ", in " + std::to_string(left_s) + " s");
}

/// Where and why `text` is not JSON; empty if it is.
std::string json_syntax_error(const std::string& text) {
  try {
    [[maybe_unused]] const auto nothing = json::parse(text, [](auto&&...) { return false; });
    return {};
  } catch (const json::exception& failed) {
    const std::string_view message = failed.what();  // "[json.exception.parse_error.101] REASON"
    return std::string(message.substr(message.find(' ') + 1));
  }
}

outcome run_transaction(session& s, const write_arguments& arguments) {
  auto body = read_input(arguments.value);
  if (!body) return raft::unexpected<failure>(body.error());
  if (const auto wrong = json_syntax_error(*body); !wrong.empty()) {
    return raft::unexpected<failure>({exit_refused, "the transaction is not valid JSON: " + wrong});
  }
  const auto answer = send_for_json(
      s, conditional(
             {"POST", "/kv/v1", *std::move(body), {{"Content-Type", "application/json"}}, true},
             arguments));
  if (!answer) return raft::unexpected<failure>(answer.error());
  std::cout << *answer << '\n';
  if (answer->at("succeeded").get<bool>()) return {};
  return raft::unexpected<failure>({exit_refused, "a condition did not hold, so \"else\" ran"});
}

void print_changes(const json& event) {
  for (const auto& change : event.at("changes")) {
    std::cout << cell(event.at("version")) << ' ' << cell(change.at("kind")) << ' '
              << printable(http::percent_decode(cell(change.at("key"))).value_or(""));
    if (const auto value = change.value("value", json()); value.is_string()) {
      std::cout << ' '
                << printable(http::base64_decode(cell(value)).value_or(""), cell_columns_max);
    }
    std::cout << '\n';
  }
}

outcome watch_keys(session& s, const key_watch_arguments& given) {
  const auto watched = given.key ? "key=" + http::percent_encode(*given.key)
                                 : "prefix=" + http::percent_encode(given.prefix);
  return follow_events(s, "/kv/v1?watch=true&" + watched + '&', given.cursor, given.limit,
                       [&s](const json& event) {
                         if (s.output == output_format::table)
                           return print_changes(event.at("value"));
                         std::cout << event << '\n';
                       });
}

outcome get_key(session& s, const read_arguments& arguments) {
  const auto& [key, local] = arguments;
  auto request = ask_for_key("GET", key);
  if (local) request.target += "?consistency=local";
  const auto answer = s.client.send(request);
  if (!answer) return raft::unexpected<failure>(answer.error());
  if (s.output == output_format::json) {
    const auto version = read_json<json>(answer->etag).value;
    json item{{"key", http::percent_encode(key)},
              {"version", version.is_discarded() ? json(nullptr) : version},
              {"value", http::base64_encode(answer->body)}};
    if (const auto deadline = deadline_in(*answer); !deadline.is_null()) {
      item["expires_ms"] = deadline;
    }
    std::cout << item << '\n';
  } else {
    print_value(answer->body);
  }
  return {};
}

outcome delete_key(session& s, const write_arguments& arguments) {
  const auto answer =
      send_for_json(s, conditional(ask_for_key("DELETE", arguments.key), arguments));
  if (!answer) return raft::unexpected<failure>(answer.error());
  return report(s, *answer, answer->at("deleted").get<bool>() ? "deleted" : "was absent");
}

/// Prints pages as they come: a store may hold more than there is memory here.
class item_printer {
 public:
  explicit item_printer(output_format output) : output_(output) {
    if (output_ == output_format::json) std::cout << R"({"items":[)";
  }
  void print(const json& items) {
    for (const auto& item : items) {
      if (output_ == output_format::json) {
        std::cout << (std::exchange(is_first_, false) ? "" : ",") << item;
      } else {
        add_line(item);
      }
    }
    if (output_ == output_format::table) lines_.print(std::cout);
  }
  void finish() const {
    if (output_ == output_format::json) std::cout << "]}\n";
  }

 private:
  void add_line(const json& item) {
    lines_.add({printable(http::percent_decode(item.at("key").get<std::string>()).value_or(""),
                          cell_columns_max),
                cell(item.at("version")),
                printable(http::base64_decode(item.at("value").get<std::string>()).value_or(""),
                          cell_columns_max)});
  }

  const output_format output_;
  table lines_{{"KEY", "VERSION", "VALUE"}};
  bool is_first_ = true;
};

/// `left` items at most, from where the last page ended.
raft::expected<json, failure> next_page(session& s, const std::string& prefix,
                                        const std::string& from, std::uint64_t left) {
  auto target = "/kv/v1?prefix=" + http::percent_encode(prefix) +
                "&limit=" + std::to_string(std::min(page_items_max, left));
  // Keys and `next` come percent-encoded already.
  if (!from.empty()) target += "&from=" + from;
  return send_for_json(s, {"GET", target, {}, {}, true});
}

outcome list_keys(session& s, const list_arguments& arguments) {
  auto left = arguments.limit;
  auto page = next_page(s, arguments.prefix, {}, left);
  if (!page) return raft::unexpected<failure>(page.error());
  item_printer printer(s.output);
  for (;;) {
    printer.print(page->at("items"));
    left -= page->at("items").size();
    const auto next = page->at("next");
    // Nobody reads on behind a pipe that is closed.
    if (next.is_null() || left == 0 || !std::cout.good()) break;
    page = next_page(s, arguments.prefix, next.get<std::string>(), left);
    if (!page) return raft::unexpected<failure>(page.error());
  }
  printer.finish();
  return {};
}

void add_idempotency_key(CLI::App& app, write_arguments& arguments) {
  app.add_option_function<std::string>(
         "--idempotency-key",
         [&arguments](const std::string& key) { arguments.idempotency_key = key; },
         "writes with the same key take effect once")
      ->check([](const std::string& key) {
        const auto is_control = [](unsigned char c) { return c < ' ' || c == 0x7f; };
        return std::ranges::any_of(key, is_control) ? "must have no control characters" : "";
      });
}

void add_key_watch(CLI::App& kv, command& selected) {
  const auto [app, given] = add_command(kv, "watch", "print every change", selected, watch_keys);
  auto* key = app->add_option_function<std::string>(
      "key", [&to = *given](const std::string& one) { to.key = one; }, "only this key");
  app->add_option("--prefix", given->prefix, "only keys with this prefix")->excludes(key);
  app->add_option("--cursor", given->cursor, "start after this cursor (default: now)");
  app->add_option("--limit", given->limit, "exit after this many events")
      ->check(CLI::PositiveNumber);
}

void add_put(CLI::App& kv, command& selected) {
  const auto [app, arguments] = add_command(kv, "put", "write a value", selected, put_key);
  app->add_option("key", arguments->key, "the key")->required();
  app->add_option("value", arguments->value, "the value; - reads it from stdin (default -)")
      ->default_str("-");
  arguments->value = "-";
  auto* absent =
      app->add_flag("--if-absent", arguments->if_absent, "only if the key does not exist");
  app->add_option("--if-version", arguments->if_version, "only if the key has this version")
      ->excludes(absent);
  app->add_option("--ttl", arguments->ttl_s, "delete the key after this many seconds")
      ->check(CLI::Range(0.001, 315'360'000.0));
  add_idempotency_key(*app, *arguments);
}

}  // namespace

void add_kv_commands(CLI::App& app, command& selected) {
  auto* kv = app.add_subcommand("kv", "read and write the key-value store")->require_subcommand(1);
  add_put(*kv, selected);

  const auto [get, read] = add_command(*kv, "get", "print a value", selected, get_key);
  get->add_option("key", read->key, "the key")->required();
  get->add_flag("--local", read->local, "read the endpoint's local state, which may be stale");

  const auto [remove, removed] = add_command(*kv, "delete", "delete a key", selected, delete_key);
  remove->add_option("key", removed->key, "the key")->required();
  remove->add_option("--if-version", removed->if_version, "only if the key has this version");
  add_idempotency_key(*remove, *removed);

  const auto [ttl, expiring] =
      add_command(*kv, "ttl", "show when a key expires", selected, show_ttl);
  ttl->add_option("key", expiring->key, "the key")->required();

  const auto [transact, sent] =
      add_command(*kv, "transact", "run a transaction", selected, run_transaction);
  sent->value = "-";
  transact->add_option("file", sent->value, "JSON with if, then and else (default -, stdin)");
  add_idempotency_key(*transact, *sent);
  add_key_watch(*kv, selected);

  const auto [list, listed] =
      add_command(*kv, "list", "list keys and values in key order", selected, list_keys);
  list->add_option("--prefix", listed->prefix, "only keys with this prefix");
  list->add_option("--limit", listed->limit, "maximum number of keys")->check(CLI::PositiveNumber);
}

}  // namespace troupe::apps
