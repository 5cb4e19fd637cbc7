// translated_exchange: presents a request of one API version to the handler of another, with
// renamed parameters and a converted response. Access is checked beforehand, on the parameters that
// the handler will read. Independent of paths.
#pragma once

#include <initializer_list>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "http/wire/exchange.hpp"
#include "http/wire/long_answer.hpp"

namespace troupe::http {

struct translation {
  using names = std::vector<std::pair<std::string_view, std::string_view>>;

  /// Pairs of external and internal parameter names. A parameter sent under its internal name is
  /// ignored, because the access check did not see it.
  names renamed;
  names fixed;   ///< values that override the request
  names absent;  ///< default values
  response (*answer)(response there, const parameters& sent) = nullptr;
};

class translated_exchange final : public exchange, public answers_aside {
 public:
  /// `how` must outlive the exchange.
  translated_exchange(exchange_ptr of, const translation& how);

  [[nodiscard]] const http::request& request() const override { return of_->request(); }
  [[nodiscard]] form_ptr form() const override { return form_; }
  [[nodiscard]] groups::write_trace* trace() override { return of_->trace(); }
  void respond(response answer) override;
  void post(std::function<void()> work) override { of_->post(std::move(work)); }
  void post_aside(std::function<void()> work) override { http::post_aside(of_, std::move(work)); }
  void on_disconnect(std::function<void()> gone) override { of_->on_disconnect(std::move(gone)); }

 private:
  const exchange_ptr of_;
  const translation& how_;
  form_ptr form_;
};

}  // namespace troupe::http
