// naming_handler: the steps before every naming route: parse the parameters and select the API
// version of the response. Independent of individual routes.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "http/wire/on_strand.hpp"
#include "http/wire/router.hpp"
#include "nacos/http/naming/naming_dialect.hpp"
#include "nacos/http/naming/service_parameters.hpp"
#include "nacos/operations/naming_catch_up.hpp"

namespace troupe::http {

using naming_handler =
    std::function<void(const exchange_ptr&, const naming_parameters&, const naming_dialect&)>;
using naming_reader = std::function<handler(naming_version, naming_handler)>;

/// Rejects parameters that cannot be parsed.
handler read_by(naming_version v, naming_handler handle);
/// Also rejects parameters that fail the checks. nacos/behaviour#parameter-checks.
handler checked_by(naming_version v, naming_handler handle);
/// Like checked_by, but after v1 `clusterName` is a comma-separated list.
handler list_checked_by(naming_version v, naming_handler handle);
/// Like checked_by, but runs on a background thread, for handlers that scan all services.
handler surveyed_by(naming_version v, naming_handler handle);
/// Like checked_by, but first waits until the catalogue has all acknowledged services, instances
/// and settings. For updates, which look up their target there. nacos/behaviour#order-of-requests.
naming_reader after_catching_up(naming_catch_up_ptr with);
/// Like `reader`, but catches up and repeats the request instead of responding with a first 404.
naming_reader confirming_not_found(naming_catch_up_ptr with, naming_reader reader = checked_by);

/// Returns add(verb, path, version, method), which routes to a method of `api` and keeps it alive.
template <class Api>
auto adding_to(router& routes, std::shared_ptr<Api> api, naming_reader reader = checked_by) {
  using method =
      void (Api::*)(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  return [&routes, reader = std::move(reader), api = std::move(api)](
             const char* verb, const std::string& path, naming_version v, method m) {
    routes.add(verb, path, reader(v, [api, m](const auto& call, const auto& p, const auto& says) {
                 (api.get()->*m)(call, p, says);
               }));
  };
}

/// The service that a request names, or the error response in the request's API version.
/// nacos/behaviour#answers.
naming_read<service_name> service_of(const naming_parameters& p, const naming_dialect& says);

}  // namespace troupe::http
