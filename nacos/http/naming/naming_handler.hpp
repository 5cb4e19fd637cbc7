// naming_handler: what every route of the naming API does before its own work: reads what the
// request says, and picks the version to answer in. Knows nothing of what is asked.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "http/wire/router.hpp"
#include "nacos/http/naming/naming_dialect.hpp"
#include "nacos/http/naming/service_parameters.hpp"

namespace troupe::http {

using naming_handler =
    std::function<void(const exchange_ptr&, const naming_parameters&, const naming_dialect&)>;

/// Answers what cannot be read.
handler read_by(naming_version v, naming_handler handle);
/// Also answers what the parameter checks refuse. nacos-interfaces#parameter-checks.
handler checked_by(naming_version v, naming_handler handle);
/// For what looks at all services: the same, but on a thread that serves no sockets.
handler surveyed_by(naming_version v, naming_handler handle);

/// Adds methods of one object to the router, which keeps it: add(verb, path, version, method).
template <class Api>
auto adding_to(router& routes, std::shared_ptr<Api> api,
               decltype(checked_by)& reader = checked_by) {
  using method =
      void (Api::*)(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  return [&routes, &reader, api = std::move(api)](const char* verb, const std::string& path,
                                                  naming_version v, method m) {
    routes.add(verb, path, reader(v, [api, m](const auto& call, const auto& p, const auto& says) {
                 (api.get()->*m)(call, p, says);
               }));
  };
}

/// The service that a request is about, or the refusal. nacos-interfaces#answers: v2 words it
/// differently.
naming_read<service_name> service_of(const naming_parameters& p, const naming_dialect& says);

}  // namespace troupe::http
