// envelope: a local message in a mailbox. CAF's own holder instantiates about 50 functions per
// message type, mostly for printing and serialisation; this one instantiates 5. Independent of the
// receiver.
#pragma once

#include <caf/mailbox_element.hpp>
#include <caf/make_type_erased_value.hpp>
#include <string>
#include <typeinfo>
#include <utility>

namespace troupe::actors {

/// A tuple of one value without a sender.
class any_envelope : public caf::mailbox_element, public caf::type_erased_tuple {
 public:
  ~any_envelope() override;

  caf::type_erased_tuple& content() final;
  const caf::type_erased_tuple& content() const final;
  /// Copies. CAF calls this only for a message that the receiver has no handler for.
  caf::message move_content_to_message() final;
  caf::message copy_content_to_message() const final;

  std::size_t size() const noexcept final;
  std::uint32_t type_token() const noexcept final;
  caf::rtti_pair type(std::size_t at) const noexcept final;
  const void* get(std::size_t at) const noexcept final;
  void* get_mutable(std::size_t at) final;
  std::string stringify(std::size_t at) const final;
  /// Both fail: a local message cannot be serialised.
  caf::error save(std::size_t at, caf::serializer& sink) const final;
  caf::error load(std::size_t at, caf::deserializer& source) final;

 protected:
  any_envelope(caf::message_priority how, const std::type_info& type, void* value);

 private:
  const std::type_info& type_;
  void* value_;
};

template <class Message>
class envelope final : public any_envelope {
 public:
  envelope(caf::message_priority how, Message&& m)
      : any_envelope(how, typeid(Message), &message_), message_(std::move(m)) {}

  caf::type_erased_value_ptr copy(std::size_t /*at*/) const override {
    return caf::make_type_erased_value<Message>(message_);
  }

 private:
  Message message_;
};

}  // namespace troupe::actors
