// naming_enrolment: registers instances. What is persistent goes through its group; what is
// ephemeral stays on this node. nacos-interfaces#registration. Knows nothing of paths.
#pragma once

#include <string_view>

#include "nacos/http/naming/instance_parameters.hpp"
#include "nacos/operations/naming_services.hpp"
#include "nacos/operations/naming_writes.hpp"

namespace troupe::http {

class naming_enrolment {
 public:
  naming_enrolment(const view_ptr& view, naming_services services, const server_options& options)
      : services_(std::move(services)), writes_(view, options) {}

  void enroll(const exchange_ptr& call, const naming_parameters& p, const naming_dialect& says);
  /// `verb` is one of the commands of the group of persistent instances.
  void propose(const exchange_ptr& call, const naming_dialect& says, std::string_view verb,
               const registration& r);

 private:
  void propose(const exchange_ptr& call, const naming_dialect& says, std::string_view verb,
               const registration& r, const processors::naming::stamp& stamp);

  naming_services services_;
  naming_writes writes_;
};

}  // namespace troupe::http
