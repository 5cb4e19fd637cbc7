// multipart_form: parses a multipart/form-data body (RFC 7578), as sent by curl -F and by forms
// with files. Independent of the fields' meaning.
#pragma once

#include <functional>
#include <string_view>

#include "http/wire/text_forms.hpp"

namespace troupe::http {

/// Adds every complete field, including files. Adds nothing for another `content_type`.
void add_multipart(parameters& to, std::string_view content_type, std::string_view body);

/// The same fields without copying. Stops once the part headers exceed `head_bytes_max`.
void visit_multipart(std::string_view content_type, std::string_view body,
                     std::size_t head_bytes_max,
                     const std::function<void(std::string name, std::string_view value)>& visit);

}  // namespace troupe::http
