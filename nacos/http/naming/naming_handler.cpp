#include "nacos/http/naming/naming_handler.hpp"

#include "http/wire/long_answer.hpp"
#include "nacos/operations/naming_services.hpp"
#include "nacos/state/naming/naming_settings_messages.hpp"

namespace troupe::http {
namespace {

/// The local replica serves a linearizable query once it has applied the leader's commit index.
/// Continues after a failure too: the update goes to another group, which may have a leader.
void await_replica(const view_ptr& view, std::string_view group, const auto& query,
                   const exchange_ptr& call, std::function<void()> then) {
  view->group(std::string(group))
      .query(raft::bytes(processors::naming::encode(query)),
             {std::chrono::seconds(1), consistency::linearizable},
             [call, then = std::move(then)](const result&) { call->post(then); });
}

void await_catalogue(const view_ptr& view, const exchange_ptr& call, std::function<void()> then) {
  static constexpr processors::naming::service unused{"-", "-", "-"};
  await_replica(view, instances_group, processors::naming::list_instances{unused, {}}, call,
                [view, call, then = std::move(then)] {
                  await_replica(view, settings_group, processors::naming::get_settings{unused},
                                call, then);
                });
}

}  // namespace

handler read_by(naming_version v, naming_handler handle) {
  return [says = naming_dialect(v), handle = std::move(handle)](const exchange_ptr& call,
                                                                const std::string&) {
    const auto p = naming_parameters::of(call->form());
    p ? handle(call, *p, says) : call->respond(p.error());
  };
}

handler checked_by(naming_version v, naming_handler handle) {
  return read_by(v,
                 [handle = std::move(handle)](const exchange_ptr& call, const naming_parameters& p,
                                              const naming_dialect& says) {
                   if (auto bad = check_parameters(p)) return call->respond(std::move(*bad));
                   handle(call, p, says);
                 });
}

handler list_checked_by(naming_version v, naming_handler handle) {
  if (v == naming_version::v1) return checked_by(v, std::move(handle));
  return read_by(v,
                 [handle = std::move(handle)](const exchange_ptr& call, const naming_parameters& p,
                                              const naming_dialect& says) {
                   auto r = identity_in(p);
                   r.service.clusters = std::exchange(r.cluster, {});
                   if (const auto bad = check_limits(r)) return call->respond(refusal_text(*bad));
                   handle(call, p, says);
                 });
}

handler surveyed_by(naming_version v, naming_handler handle) {
  return checked_by(
      v, [handle = std::move(handle)](const exchange_ptr& call, const naming_parameters& p,
                                      const naming_dialect& says) {
        post_aside(call, [handle, call, p, says] { handle(call, p, says); });
      });
}

naming_reader after_catching_up(view_ptr view) {
  return [view = std::move(view)](naming_version v, naming_handler handle) {
    return checked_by(
        v, [view, handle = std::move(handle)](const auto& call, const auto& p, const auto& says) {
          await_catalogue(view, call, [handle, call, p, says] { handle(call, p, says); });
        });
  };
}

naming_read<service_name> service_of(const naming_parameters& p, const naming_dialect& says) {
  return says.worded(validate_service(service_in(p)));
}

}  // namespace troupe::http
