// The server of outsiders_test.py. It has Nacos, the kind `tenant` and the app `vault`, whose
// exceptions contain the test's marker. GET /tables lists the requests that the server knows, one
// on each line: "http METHOD PATTERN", "grpc TYPE", "kind NUMBER", "catalog BASE64" and
// "shard BASE64". The last two are native requests for tenant:acme and for the actor box/acme.
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <troupe/actor.hpp>
#include <troupe/server.hpp>
#include <troupe/workflow.hpp>
#include <utility>
#include <variant>

#include "codec/base64.hpp"
#include "codec/catalog.hpp"
#include "codec/request_codec.hpp"
#include "durable/protocol.hpp"
#include "examples/tenants/notebook.hpp"
#include "server/module_host.hpp"

namespace {

constexpr const char* exception_text = "planted-exception";

// clang-format off
struct store { std::string city, hidden; TROUPE_FIELDS(store, city, hidden) };
struct leave { TROUPE_FIELDS(leave) };
struct fail  { TROUPE_FIELDS(fail) };
struct show  { TROUPE_FIELDS(show) };
struct peek  { TROUPE_FIELDS(peek) };
// clang-format on

struct box {
  std::string city;
  std::string hidden;
  TROUPE_FIELDS(box, city, hidden)
  TROUPE_INDEXED_FIELDS(city)
  using api = troupe::list<store, leave, fail, show, peek>;
  using event = std::string;

  void on(troupe::context& c, const store& m) {
    city = m.city;
    hidden = m.hidden;
    c.publish(city);
  }
  void on(troupe::context& c, leave /*m*/) { c.destroy(); }
  void on(troupe::context& /*c*/, fail /*m*/) { throw std::runtime_error(exception_text); }
  [[nodiscard]] std::string on(const troupe::context& /*c*/, show /*m*/) const { return city; }
  [[nodiscard]] std::string on(const troupe::context& /*c*/, peek /*m*/) const {
    throw std::runtime_error(exception_text);
  }
};

struct errand {
  TROUPE_FIELDS(errand)

  static std::string run(troupe::workflow& /*w*/, const store& /*in*/) {
    throw std::runtime_error(exception_text);
  }
};

std::string line_of(const char* table, const std::string& request) {
  return std::string(table) + ' ' + troupe::codec::to_base64(request) + '\n';
}

/// The decoders reject the numbers that have no meaning.
std::string numbered_requests() {
  namespace codec = troupe::codec;
  std::string lines;
  for (unsigned number = 0; number <= UINT8_MAX; ++number) {
    codec::request native;
    native.kind = static_cast<codec::request_kind>(number);
    native.timeout_ms = 1;
    std::string bytes;
    codec::append_request(native, bytes);
    if (codec::decode_requests(troupe::raft::bytes(std::move(bytes)))) {
      lines += "kind " + std::to_string(number) + '\n';
    }
    for (const auto* name : {"tenant:acme", "tenant:new", "tenant"}) {
      codec::catalog_request asked;
      asked.action = static_cast<codec::catalog_action>(number);
      asked.name = name;
      asked.limit = 100;
      const auto encoded = codec::encode_catalog_request(asked);
      if (codec::decode_catalog_request(encoded)) lines += line_of("catalog", encoded);
    }
  }
  return lines;
}

/// One request for each alternative of the variant, addressed to box/acme if it has an address.
template <class... Requests>
std::string shard_requests(const std::variant<Requests...>& /*all*/) {
  const auto line = [](auto request) {
    if constexpr (requires { request.actor.key; }) request.actor = {"box", "acme"};
    if constexpr (requires { request.wants_states; }) request.type = "box";
    return line_of("shard", troupe::durable::encode(std::variant<Requests...>(std::move(request))));
  };
  return (line(Requests{}) + ...);
}

class tables final : public troupe::server_module {
 public:
  [[nodiscard]] std::string name() const override { return "tables"; }

  troupe::error setup(troupe::module_context& context) override {
    const auto counts = context.inside().server.http.requests;
    context.route("GET", "/tables", [counts](const troupe::http_call& call) {
      auto lines = numbered_requests() + shard_requests(troupe::durable::shard_command{}) +
                   shard_requests(troupe::durable::shard_query{});
      for (const auto* tally : counts->routes()) {
        lines.append(tally->protocol).append(" ").append(tally->route).append("\n");
      }
      call.respond(200, lines);
    });
    return {};
  }
};

}  // namespace

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  troupe::server server;
  server.add_kind("tenant", make_notebook, troupe::text_form{});
  server.add(troupe::app("vault").actors<box>().workflows<errand>());
  return server.add_module(std::make_shared<tables>()).run(argc, argv);
}
