#include "actors/envelope.hpp"

#include <caf/sec.hpp>

namespace troupe::actors {

any_envelope::any_envelope(caf::message_priority how, const std::type_info& type, void* value)
    : caf::mailbox_element(nullptr, caf::make_message_id(how), {}), type_(type), value_(value) {}

any_envelope::~any_envelope() = default;

caf::type_erased_tuple& any_envelope::content() {
  return *this;
}

const caf::type_erased_tuple& any_envelope::content() const {
  return *this;
}

caf::message any_envelope::move_content_to_message() {
  return copy_content_to_message();
}

caf::message any_envelope::copy_content_to_message() const {
  return caf::message::copy(*this);
}

std::size_t any_envelope::size() const noexcept {
  return 1;
}

// All types that are not built into CAF have the number 0, and therefore the same token.
std::uint32_t any_envelope::type_token() const noexcept {
  return caf::make_type_token<any_envelope>();
}

caf::rtti_pair any_envelope::type(std::size_t /*at*/) const noexcept {
  return {0, &type_};
}

const void* any_envelope::get(std::size_t /*at*/) const noexcept {
  return value_;
}

void* any_envelope::get_mutable(std::size_t /*at*/) {
  return value_;
}

std::string any_envelope::stringify(std::size_t at) const {
  return copy(at)->stringify();
}

caf::error any_envelope::save(std::size_t /*at*/, caf::serializer& /*sink*/) const {
  return caf::sec::unknown_type;
}

caf::error any_envelope::load(std::size_t /*at*/, caf::deserializer& /*source*/) {
  return caf::sec::unknown_type;
}

}  // namespace troupe::actors
