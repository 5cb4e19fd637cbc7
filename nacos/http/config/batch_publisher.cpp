#include "nacos/http/config/batch_publisher.hpp"

#include <utility>

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

constexpr std::size_t in_flight_max = 16;
/// An expected digest that never matches, so only a new configuration is published.
constexpr std::string_view only_new = "none";

}  // namespace

/// Presents one configuration as a request of its own to the ordinary publish handler.
class batch_publisher::one_call final : public exchange {
 public:
  one_call(std::shared_ptr<batch_publisher> of, std::size_t n, form_ptr form)
      : of_(std::move(of)), n_(n), form_(std::move(form)) {
    set_user(of_->call_->user());
    request_.method = "POST";
    request_.remote = of_->call_->request().client_address();
    if (of_->policy_ != same_config::overwrite) request_.headers.emplace_back("casMd5", only_new);
  }

  [[nodiscard]] const http::request& request() const override { return request_; }
  [[nodiscard]] form_ptr form() const override { return form_; }
  [[nodiscard]] groups::write_trace* trace() override { return of_->call_->trace(); }
  void post(std::function<void()> work) override { of_->call_->post(std::move(work)); }
  /// Called only for rejections and failures.
  void respond(response why) override {
    post([of = of_, n = n_, why = std::move(why)] { of->refused(n, why); });
  }

 private:
  const std::shared_ptr<batch_publisher> of_;
  const std::size_t n_;
  const form_ptr form_;
  http::request request_;
};

config_read<same_config> read_same_config(const config_parameters& p) {
  const auto said = p.given("policy").value_or("ABORT");
  const std::pair<std::string_view, same_config> known[] = {{"ABORT", same_config::abort},
                                                            {"SKIP", same_config::skip},
                                                            {"OVERWRITE", same_config::overwrite}};
  for (const auto& [word, policy] : known) {
    if (equal_ignoring_case(trimmed(said), word)) return policy;
  }
  return raft::unexpected(config_invalid(
      p.dialect(), "policy : " + std::string(said) + " must be ABORT, SKIP or OVERWRITE"));
}

void batch_publisher::go_on() {
  // To abort at the first existing configuration, the next one must not have started.
  const auto at_once = policy_ == same_config::abort ? 1 : in_flight_max;
  while (!has_ended_ && next_ < from_.names.size() && in_flight_ < at_once) {
    ++in_flight_;
    const auto n = next_++;
    from_.make(n, [self = shared_from_this(), n](const auto& form) {
      form ? self->publish(n, *form)
           : self->refused(n, config_invalid(config_dialect::v1, form.error()));
    });
  }
  if (in_flight_ == 0) finish();
}

void batch_publisher::publish(std::size_t n, const form_ptr& form) {
  const auto call = std::make_shared<one_call>(shared_from_this(), n, form);
  const config_parameters p(form, config_dialect::v1);
  if (const auto bad = check_config_parameters(p)) return refused(n, *bad);
  publish_config(*centre_, {call}, read_publication(call->request(), p),
                 [self = shared_from_this(), n](bool is_new) { self->published(n, is_new); });
}

json batch_publisher::named(std::size_t n) const {
  const auto& [group, data_id] = from_.names[n];
  return json{{"dataId", data_id}, {"group", group}};
}

void batch_publisher::published(std::size_t n, bool is_new) {
  if (is_new) {
    ++written_;
  } else if (policy_ == same_config::abort) {
    failed_.push_back(named(n));
    has_ended_ = true;
    for (; next_ < from_.names.size(); ++next_) skipped_.push_back(named(next_));
  } else {
    skipped_.push_back(named(n));
  }
  done();
}

void batch_publisher::refused(std::size_t n, const response& why) {
  if (why.status >= 500) {
    has_ended_ = true;
    return call_->respond(config_refusal(dialect_, why.status, nacos_code::server_error,
                                         why.body + " " + std::to_string(written_) +
                                             " configurations were written before the failure."));
  }
  auto one = named(n);
  one["reason"] = why.body;
  failed_.push_back(std::move(one));
  done();
}

/// Continues through post(), so that a large batch does not grow the stack.
void batch_publisher::done() {
  --in_flight_;
  call_->post([self = shared_from_this()] { self->go_on(); });
}

void batch_publisher::finish() {
  json data{{"succCount", written_}, {"skipCount", skipped_.size()}};
  if (!skipped_.empty()) data["skipData"] = std::move(skipped_);
  if (!failed_.empty()) data["failData"] = std::move(failed_);
  if (!from_.unrecognized.empty()) {
    auto all = json::array();
    for (const auto& name : from_.unrecognized) all.push_back(json{{"itemName", name}});
    data["unrecognizedCount"] = all.size();
    data["unrecognizedData"] = std::move(all);
  }
  call_->respond(dialect_ == config_dialect::v1 ? rest_result_ok(std::move(data))
                                                : result_ok(std::move(data)));
}

response transfer_refused(config_dialect d, unsigned code, const std::string& why) {
  if (d == config_dialect::v1) return rest_result(code, why, json{{"succCount", 0}});
  return result_error(400, nacos_code::parameter_validate_error, why);
}

}  // namespace troupe::http
