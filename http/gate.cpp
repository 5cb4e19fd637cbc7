#include "http/gate.hpp"

#include <utility>

#include "nacos/http/server_status.hpp"

namespace troupe::http {

gate gate_before(naming_services naming, std::function<bool(const std::string&)> takes_part_in,
                 std::shared_ptr<const guard> door) {
  return [naming = std::move(naming), takes_part_in = std::move(takes_part_in),
          door = std::move(door)](const exchange_ptr& call, std::function<void()> pass) {
    const auto group = group_shown_by(call->request());
    if (!group.empty() && takes_part_in && !takes_part_in(std::string(group))) {
      return call->respond(gone_elsewhere(group));
    }
    const bool is_loaded = naming.catalogue->is_loaded();
    if (auto closed = closed_by(*naming.switches->now(), is_loaded, call->request())) {
      return call->respond(std::move(*closed));
    }
    door->admit(call, std::move(pass));
  };
}

}  // namespace troupe::http
