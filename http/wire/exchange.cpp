#include "http/wire/exchange.hpp"

#include <algorithm>

#include "http/wire/multipart_form.hpp"

namespace troupe::http {

namespace {

/// Some clients append ";charset=utf8" and the like.
bool is_urlencoded(std::string_view type) {
  return equal_ignoring_case(trimmed(type.substr(0, type.find(';'))),
                             "application/x-www-form-urlencoded");
}

/// "name=value", still encoded; empty when the form has none.
std::string_view encoded_field(std::string_view form, std::string_view name) {
  const auto key = std::string("&").append(name).append("=");
  if (!form.starts_with(std::string_view(key).substr(1))) {
    const auto at = find_bytes(form, key);
    if (at == std::string_view::npos) return {};
    form.remove_prefix(at + 1);
  }
  return form.substr(0, form.find('&'));
}

}  // namespace

std::optional<std::string_view> request::header(std::string_view name) const {
  for (const auto& [key, value] : headers) {
    if (equal_ignoring_case(key, name)) return value;
  }
  return std::nullopt;
}

std::string_view request::client_address() const {
  const auto forwarded = header("X-Forwarded-For").value_or("");
  const auto first = trimmed(forwarded.substr(0, forwarded.find(',')));
  if (!first.empty()) return first;
  const auto real = trimmed(header("X-Real-IP").value_or(""));
  return real.empty() ? remote : real;
}

form_ptr read_form(const request& r) {
  const auto type = r.header("Content-Type").value_or("");
  auto form = std::make_shared<parameters>();
  const bool is_read = form->add_form(r.query) && (!is_urlencoded(type) || form->add_form(r.body));
  if (is_read) add_multipart(*form, type, r.body);
  return is_read ? form : nullptr;
}

form_ptr pick_from_form(const request& r, const std::vector<std::string_view>& names,
                        std::size_t bytes_max) {
  const auto type = r.header("Content-Type").value_or("");
  auto form = std::make_shared<parameters>();
  auto bytes_left = bytes_max;
  for (const auto encoded : {r.query, is_urlencoded(type) ? r.body : std::string_view{}}) {
    for (const auto name : names) {
      const auto field = encoded_field(encoded, name);
      if (field.size() > bytes_left) continue;
      bytes_left -= field.size();
      // A field that cannot be decoded is skipped: curl labels any body as a form.
      static_cast<void>(form->add_form(field));
    }
  }
  visit_multipart(type, r.body, bytes_max, [&](std::string name, std::string_view value) {
    const bool is_wanted = std::find(names.begin(), names.end(), name) != names.end();
    if (is_wanted && value.size() <= bytes_max && !form->find(name)) {
      form->add(std::move(name), std::string(value));
    }
  });
  return form;
}

form_ptr exchange::form() const {
  auto form = form_.lock();
  if (!form) {
    form = read_form(request());
    form_ = form;
  }
  return form;
}

}  // namespace troupe::http
