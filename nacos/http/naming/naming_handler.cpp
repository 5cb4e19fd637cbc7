#include "nacos/http/naming/naming_handler.hpp"

#include "http/wire/long_answer.hpp"

namespace troupe::http {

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

naming_reader after_catching_up(naming_catch_up_ptr with) {
  return [with = std::move(with)](naming_version v, naming_handler handle) {
    return checked_by(
        v, [with, handle = std::move(handle)](const auto& call, const auto& p, const auto& says) {
          const auto service = service_of(p, says);
          // The handler rejects it in its own words, without reading the catalogue.
          if (!service) return handle(call, p, says);
          with->require(
              says.caller_of(call),
              [handle, p, says](const caller& to) { handle(to.call, p, says); }, *service);
        });
  };
}

naming_reader confirming_not_found(naming_catch_up_ptr with, naming_reader reader) {
  return [with = std::move(with), reader = std::move(reader)](naming_version v,
                                                              naming_handler handle) -> handler {
    return [with, says = naming_dialect(v), read = reader(v, std::move(handle))](
               const exchange_ptr& call, const std::string&) {
      confirm_not_found(with, says.caller_of(call),
                        [read](const caller& to) { read(to.call, {}); });
    };
  };
}

naming_read<service_name> service_of(const naming_parameters& p, const naming_dialect& says) {
  return says.worded(validate_service(service_in(p)));
}

}  // namespace troupe::http
