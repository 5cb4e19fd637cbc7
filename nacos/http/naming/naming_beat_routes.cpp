// Signs of life of ephemeral instances. nacos/behaviour#beats.
#include <utility>

#include "nacos/http/naming/instance_parameters.hpp"
#include "nacos/http/naming/naming_handler.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/naming/beat_times.hpp"
#include "nacos/operations/naming_operations.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

/// Clients look at it: on the second they register again.
constexpr int code_alive = 10'200;
constexpr int code_unknown = 20'404;

class beat_api : public std::enable_shared_from_this<beat_api> {
 public:
  beat_api(const view_ptr& view, naming_services services, const server_options& options)
      : services_(std::move(services)),
        operations_(std::make_shared<naming_operations>(view, services_, options)) {}

  void add_to(router& routes);

 private:
  void answer(const exchange_ptr& call, const naming_parameters& p, const naming_dialect& says,
              bool has_caught_up);
  response registered_by_beat(const naming_parameters& p, const naming_dialect& says);
  [[nodiscard]] response told(int code, std::optional<std::uint64_t> interval_ms) const;

  naming_services services_;
  std::shared_ptr<naming_operations> operations_;
};

void beat_api::add_to(router& routes) {
  for (const auto v : {naming_version::v1, naming_version::v2}) {
    const auto* path =
        v == naming_version::v1 ? "/nacos/v1/ns/instance/beat" : "/nacos/v2/ns/instance/beat";
    routes.add("PUT", path,
               checked_by(v, [self = shared_from_this()](const auto& call, const auto& p,
                                                         const auto& says) {
                 self->answer(call, p, says, false);
               }));
  }
}

response beat_api::told(int code, std::optional<std::uint64_t> interval_ms) const {
  const auto turned = services_.switches->now();
  // Bare in v2, too. nacos/behaviour#versions.
  return naming_dialect(naming_version::v1)
      .data(json{{"clientBeatInterval", interval_ms.value_or(turned->client_beat_interval_ms)},
                 {"code", code},
                 {"lightBeatEnabled", turned->light_beat_enabled}});
}

/// A full beat of an instance that is not known here says all that it takes to register.
response beat_api::registered_by_beat(const naming_parameters& p, const naming_dialect& says) {
  auto r = read_registration(p, says);
  if (!r) return r.error();
  const auto times = naming::beat_times::of(r->instance.metadata);
  if (const auto failed = operations_->register_ephemeral(std::move(*r)))
    return says.refused(*failed);
  return told(code_alive, times.own_interval ? std::optional(times.interval_ms) : std::nullopt);
}

void beat_api::answer(const exchange_ptr& call, const naming_parameters& p,
                      const naming_dialect& says, bool has_caught_up) {
  const auto sign = read_beat(p, says);
  if (!sign) return call->respond(sign.error());
  const auto beat = services_.ephemeral->beat(sign->service, sign->ip, sign->port);
  if (beat.outcome == naming::beat_outcome::alive) {
    return call->respond(told(code_alive, beat.interval_ms));
  }
  if (beat.outcome == naming::beat_outcome::unknown) {
    return call->respond(sign->registers ? registered_by_beat(*sign->registers, says)
                                         : told(code_unknown, {}));
  }
  if (has_caught_up) {
    return call->respond(says.refused(nacos_code::server_error, mixing_text(sign->service, true)));
  }
  operations_->catching_up()->require(
      says.caller_of(call),
      [self = shared_from_this(), p, says](const caller& to) {
        self->answer(to.call, p, says, true);
      },
      sign->service);
}

}  // namespace

void add_naming_beat_routes(router& routes, const view_ptr& view, const naming_services& naming,
                            const server_options& options) {
  std::make_shared<beat_api>(view, naming, options)->add_to(routes);
}

}  // namespace troupe::http
