// The server of recovery_walks.py. The fixed group `ledger`, each group of the kind `tenant` and
// each actor `journal` of the app `books` is a list of tokens. A command appends its token, and
// replies "TOKEN POSITION". A query returns the list. A token is stored as "<TOKEN>", so that a
// test can find it in a backup. A command that starts with '#' only takes up space, and "#" alone
// frees that space.
//
// A command crashes the process if the folder HISTORY_FAULTS has a file named after its token.
// HISTORY_NACOS adds the Nacos module, for its locks.
//
// `history_server client ADDRESSES` is a native client. It reads the lines "open GROUP" and
// "append GROUP TOKEN", and prints "ERROR_CODE NUMBER TEXT" for each. The number is the session's
// ID or the command's index.
//
// It uses only the API of 0.6.0, so that the test can also run against that release.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <sstream>
#include <troupe/actor.hpp>
#include <troupe/client.hpp>
#include <troupe/server.hpp>
#include <troupe/session.hpp>

namespace {

const char* const faults = std::getenv("HISTORY_FAULTS");

std::string append_to(std::string& list, const std::string& token) {
  if (faults != nullptr && std::filesystem::exists(std::filesystem::path(faults) / token)) {
    std::abort();
  }
  const auto position = std::ranges::count(list, '<');
  list += '<' + token + '>';
  return token + ' ' + std::to_string(position);
}

class token_list : public troupe::processor {
 public:
  explicit token_list(std::string name) : name_(std::move(name)) {}
  [[nodiscard]] std::string group() const override { return name_; }

  troupe::reply apply(const troupe::command& entry, troupe::state_batch& batch) override {
    if (entry.data.view().starts_with('#')) {
      const auto text = entry.data.view();
      batch.put("ballast", text == "#" ? "" : batch.get("ballast").value_or("").append(text));
      return troupe::reply::ok();
    }
    auto list = batch.get("list").value_or("");
    auto reply = append_to(list, std::string(entry.data.view()));
    batch.put("list", list);
    return troupe::reply::ok(std::move(reply));
  }

  [[nodiscard]] troupe::reply query(std::string_view /*request*/,
                                    const troupe::state_view& view) const override {
    return troupe::reply::ok(view.get("list").value_or(""));
  }

 private:
  std::string name_;
};

std::shared_ptr<troupe::processor> make_list(const std::string& name) {
  return std::make_shared<token_list>(name);
}

// clang-format off
struct append { std::string token; TROUPE_FIELDS(append, token) };
struct tokens {                    TROUPE_FIELDS(tokens) };
// clang-format on

struct journal {
  std::string list;
  TROUPE_FIELDS(journal, list)
  using api = troupe::list<append, tokens>;

  std::string on(troupe::context& /*c*/, const append& m) { return append_to(list, m.token); }
  [[nodiscard]] std::string on(const troupe::context& /*c*/, tokens /*m*/) const { return list; }
};

void print(troupe::error_code code, std::uint64_t number, std::string_view text) {
  std::cout << static_cast<int>(code) << ' ' << number << ' ' << text << '\n' << std::flush;
}

int run_client(const char* addresses) {
  constexpr std::chrono::milliseconds timeout{2'000};
  troupe::client_options options;
  std::istringstream list(addresses);
  for (std::string one; std::getline(list, one, ',');) options.endpoints.push_back(one);
  const auto client = troupe::client::connect(options);
  if (!client) return 1;
  std::map<std::string, troupe::session> sessions;
  for (std::string verb, group, token; std::cin >> verb >> group;) {
    if (verb == "open") {
      const auto opened =
          troupe::session::open((*client)->group(group), {.timeout = timeout}).get();
      if (opened) {
        sessions.insert_or_assign(group, *opened);
        print(troupe::error_code::ok, opened->id(), "");
      } else {
        print(opened.error().code, 0, opened.error().message);
      }
    } else if (std::cin >> token) {
      const auto done = sessions.at(group).propose(token, {.timeout = timeout}).get();
      if (done) {
        print(troupe::error_code::ok, done->index.value(), done->data.view());
      } else {
        print(done.error().code, 0, done.error().message);
      }
    }
  }
  return 0;
}

}  // namespace

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  if (argc == 3 && std::string(argv[1]) == "client") return run_client(argv[2]);
  auto server = std::getenv("HISTORY_NACOS") != nullptr ? troupe::server{}
                                                        : troupe::server{troupe::without_nacos};
  return server.add(make_list("ledger"), troupe::text_form{})
      .add_kind("tenant", make_list, troupe::text_form{})
      .add(troupe::app("books").actors<journal>().shards(2))
      .run(argc, argv);
}
