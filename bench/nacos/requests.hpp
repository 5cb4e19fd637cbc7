// requests: the Nacos requests of the loads, as a 2.5.1 client sends them. Independent of sockets.
#pragma once

#include "bench/nacos/responses.hpp"
#include "bench/nacos/settings.hpp"

namespace troupe::bench::nacos {

/// A request that is encoded once; only the digits of its key and version change.
class request_form {
 public:
  explicit request_form(std::string bytes);
  /// Valid until the next call.
  std::string_view with(stamp values);

 private:
  std::string bytes_;
  std::vector<std::size_t> key_offsets_;
  std::vector<std::size_t> version_offsets_;
};

/// Higher than every earlier version, also of earlier runs.
std::uint64_t next_version();

/// `module` is "naming" or "config".
std::string setup_request(const std::string& module);

/// Registers instance `number` of a service, with the stamp in its metadata.
request_form registration(const settings& s, std::size_t number, bool is_ephemeral);
/// Registers all instances of a service. The first has the stamp.
request_form batch_registration(const settings& s);
request_form service_query(const settings& s);
request_form http_service_query(const settings& s);
request_form subscription(const settings& s);

/// What follows the stamp in a configuration: lines of properties, separated by `newline`.
std::string properties(const settings& s, std::string_view newline);
request_form publication(const settings& s);
request_form config_query(const settings& s);
request_form http_config_query(const settings& s);

}  // namespace troupe::bench::nacos
