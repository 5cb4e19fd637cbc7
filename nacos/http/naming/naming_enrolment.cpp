#include "nacos/http/naming/naming_enrolment.hpp"

#include <utility>

#include "nacos/http/naming/ephemeral_answers.hpp"
#include "nacos/http/naming/instance_entries.hpp"
#include "nacos/operations/instance_ids.hpp"
#include "nacos/state/persistent_instances.hpp"

namespace troupe::http {

namespace {

namespace told = processors::naming;

}  // namespace

void naming_enrolment::enroll(const exchange_ptr& call, const naming_parameters& p,
                              const naming_dialect& says) {
  auto r = read_registration(p, says);
  if (!r) return call->respond(r.error());
  const auto known = services_.catalogue->find(r->service);
  const auto stamp = writes_.stamp();
  r->instance.generated_id = generated_id(*r, known, stamp);
  if (r->ephemeral.value_or(services_.switches->now()->default_instance_ephemeral)) {
    const auto failed = services_.ephemeral->enroll(r->service, std::move(r->instance));
    return call->respond(failed ? ephemeral_failed(says, *failed, r->service) : says.done());
  }
  if (known && known->ephemeral) {
    return call->respond(says.refused(nacos_code::server_error, mixing_text(r->service, false)));
  }
  propose(call, says, told::verb_add, *r, stamp);
}

void naming_enrolment::propose(const exchange_ptr& call, const naming_dialect& says,
                               std::string_view verb, const registration& r) {
  propose(call, says, verb, r, writes_.stamp());
}

void naming_enrolment::propose(const exchange_ptr& call, const naming_dialect& says,
                               std::string_view verb, const registration& r,
                               const told::stamp& stamp) {
  writes_.propose(
      call, instances_group, instance_entry(verb, r, *services_.catalogue, stamp),
      [call, says] { call->respond(says.done()); },
      [says](const error& why) { return instance_entry_failed(says, why); });
}

}  // namespace troupe::http
