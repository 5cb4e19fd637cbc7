// Reads and sets the marks of `troupectl import nacos`: /admin/v1/import/marks. The guard admits
// only administrators.
#include <algorithm>

#include "http/access/access_routes.hpp"
#include "http/wire/json_answer.hpp"
#include "processors/configuration.hpp"
#include "processors/configuration/import_marks.hpp"

namespace troupe::http {

namespace {

using processors::auth::mark_numbers;

/// Responds itself unless the parameter is a list of numbers.
std::optional<mark_numbers> mark_numbers_in(const exchange_ptr& call, const std::string& name) {
  constexpr auto count_max = processors::auth::mark_numbers_max;
  const auto form = call->form();
  const std::string_view text = form ? form->find(name).value_or("") : "";
  mark_numbers numbers;
  for (std::size_t at = 0; at <= text.size();) {
    const auto end = std::min(text.find(',', at), text.size());
    const auto number = parse_number(text.substr(at, end - at), 0, UINT64_MAX);
    if (!number || numbers.all.size() == count_max) {
      call->respond(invalid_argument(name + ": must be 1 to " + std::to_string(count_max) +
                                     " numbers, separated by commas"));
      return std::nullopt;
    }
    numbers.all.push_back(*number);
    at = end + 1;
  }
  return numbers;
}

response marks_failed(const error& why) {
  return answer_of(why);
}

void read_marks(const group& from, const exchange_ptr& call) {
  const auto items = mark_numbers_in(call, "items");
  if (!items) return;
  const auto show = [call](const troupe::response& r) {
    const auto values = processors::auth::decode_mark_reply(r.data.view());
    call->respond(values ? json_answer({{"values", values->all}})
                         : answer_of(500, "internal", values.error().what));
  };
  from.query(raft::bytes(encode_mark_query(*items)), query_options{},
             on_strand(call, show, marks_failed));
}

void set_marks(const group& in, const exchange_ptr& call) {
  const auto marks = mark_numbers_in(call, "marks");
  if (!marks) return;
  const auto done = [call](const troupe::response& /*r*/) {
    call->respond(json_answer({{"recorded", true}}));
  };
  in.propose(raft::bytes(encode_mark_command(*marks)), with_trace(call),
             on_strand(call, done, marks_failed));
}

}  // namespace

void add_import_mark_routes(router& routes, const view_ptr& view) {
  const std::string path = "/admin/v1/import/marks";
  const std::string name(processors::configuration::group_name);
  /// GET /admin/v1/import/marks
  /// With `items=7,9`, returns those marks of the import as `{"values":[31,0]}`, with 0 for no
  /// mark. Takes up to 2,000 numbers.
  routes.add("GET", path, [view, name](const exchange_ptr& call, const std::string&) {
    read_marks(view->group(name), call);
  });
  /// POST /admin/v1/import/marks
  /// With `marks=7,31,9,0`, sets each item to the value after it, and returns `{"recorded":true}`.
  /// Takes up to 2,000 numbers.
  routes.add("POST", path, [view, name](const exchange_ptr& call, const std::string&) {
    set_marks(view->group(name), call);
  });
}

}  // namespace troupe::http
