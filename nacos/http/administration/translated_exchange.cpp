#include "nacos/http/administration/translated_exchange.hpp"

#include <algorithm>
#include <string>

namespace troupe::http {

namespace {

form_ptr translated(const form_ptr& sent, const translation& how) {
  if (!sent) return nullptr;
  auto form = std::make_shared<parameters>();
  for (const auto& [name, value] : how.fixed) form->add(std::string(name), std::string(value));
  for (const auto& [name, value] : sent->all()) {
    const auto is = [&sent_name = name](const auto& pair) { return pair.first == sent_name; };
    const auto means_nothing = [&sent_name = name](const auto& pair) {
      return pair.second == sent_name;
    };
    if (std::any_of(how.renamed.begin(), how.renamed.end(), means_nothing)) continue;
    const auto renamed = std::find_if(how.renamed.begin(), how.renamed.end(), is);
    form->add(renamed == how.renamed.end() ? name : std::string(renamed->second), value);
  }
  for (const auto& [name, value] : how.absent) form->add(std::string(name), std::string(value));
  return form;
}

}  // namespace

translated_exchange::translated_exchange(exchange_ptr of, const translation& how)
    : of_(std::move(of)), how_(how), form_(translated(of_->form(), how)) {
  set_user(of_->user());
  set_signed_in(of_->signed_in());
}

void translated_exchange::respond(response answer) {
  of_->respond(how_.answer == nullptr || !form_ ? std::move(answer)
                                                : how_.answer(std::move(answer), *form_));
}

}  // namespace troupe::http
