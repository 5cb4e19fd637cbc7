// The processors of the other examples as a server of one's own: it takes the settings of trouped,
// and troupectl and the console work with it.
//
//   own_cluster --node-id 1 --members 1=127.0.0.1:7101 --http 127.0.0.1:8101 --data-dir data
//   troupectl group call counter 5
#include <troupe/apps/server.hpp>
#include <troupe/processors/string_list.hpp>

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

}  // namespace

int main(int argc, char** argv) {
  using troupe::text_form;
  troupe::server server;
  server.add(std::make_shared<counter>(), text_form{.help = "a number to add", .state_query = ""});
  server.add("words", word_count::add_to, text_form{.help = "command: a line; query: a word"});
  server.add(std::make_shared<troupe::processors::string_list>(), lists_as_text());
  return server.run(argc, argv);
}
