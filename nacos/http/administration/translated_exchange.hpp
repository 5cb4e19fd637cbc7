// translated_exchange: a request of one version of the interface as a handler of another one sees
// it: its parameters under other names, its answer in another form. Who may ask is judged before,
// by what the handler will read. Knows nothing of paths.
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

  /// Parameters by their names here and there. One that is sent under the name of there means
  /// nothing: it was not looked at when access was judged.
  names renamed;
  names fixed;   ///< values, whatever is sent
  names absent;  ///< values where none are sent
  response (*answer)(response there, const parameters& sent) = nullptr;
};

class translated_exchange final : public exchange, public answers_aside {
 public:
  /// `how` must outlive it.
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
