// The processors of the other examples as a server of your own, without Nacos. It has trouped's
// general settings, and works with troupectl and the console. A module adds a flag and a route.
//
//   own_cluster --node-id 1 --members 1=127.0.0.1:7101 --data-dir data --visit-weight 10
//   troupectl group call counter 5
//   curl -X POST 127.0.0.1:8101/visits
#include <troupe/builtin.hpp>
#include <troupe/server.hpp>

#include "../actor_processor/words.hpp"
#include "../counter/counter.hpp"

namespace {

namespace strings = troupe::processors::strings;

// Lists speak msgpack, so their texts are translated.
troupe::text_form lists_as_text() {
  troupe::text_form form{.help = "command: LIST ELEMENT, which is appended; query: LIST"};
  form.read_command = [](std::string_view text) -> troupe::text_form::typed {
    const auto space = text.find(' ');
    if (space == text.npos) return troupe::raft::unexpected<std::string>("expected LIST ELEMENT");
    return strings::encode(strings::push_back{text.substr(0, space), {text.substr(space + 1)}});
  };
  form.show_command_answer = [](std::string_view answer) {
    return "length " + std::to_string(strings::decode_write_reply(answer)->length);
  };
  form.read_query = [](std::string_view list) { return strings::encode(strings::range{list}); };
  form.show_query_answer = [](std::string_view answer) {
    const auto found = strings::decode_range_reply(answer);
    std::string lines;
    for (const auto element : found->elements) lines.append(element).append("\n");
    return lines;
  };
  return form;
}

class visits : public troupe::server_module {
 public:
  std::string name() const override { return "visits"; }

  void declare(troupe::module_settings& settings) override {
    settings.add("visit-weight", weight_, "what a visit adds to the counter", 1, 100);
  }

  troupe::error setup(troupe::module_context& context) override {
    const auto count = [this, sum = context.group("counter")](const troupe::http_call& call) {
      sum.propose(troupe::shared_bytes(std::to_string(weight_)), {}, [call](const auto& r) {
        r ? call.respond(200, std::string(r->data.view()) + "\n") : call.respond(r.error());
      });
    };
    context.route("POST", "/visits", count, troupe::route_access::everyone);
    return {};
  }

 private:
  std::uint64_t weight_ = 1;
};

}  // namespace

int main(int argc, char** argv) {
  using troupe::text_form;
  troupe::server server(troupe::without_nacos);
  server.add_module(std::make_shared<visits>());
  server.add(std::make_shared<counter>(), text_form{.help = "a number to add", .state_query = ""});
  server.add("words", word_count::add_to, text_form{.help = "command: a line; query: a word"});
  server.add(std::make_shared<troupe::processors::string_list>(), lists_as_text());
  return server.run(argc, argv);
}
