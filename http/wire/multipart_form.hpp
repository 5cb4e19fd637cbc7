// multipart_form: the fields of a multipart/form-data body (RFC 7578), as curl -F and forms with
// files send them. Knows nothing of what they mean.
#pragma once

#include <functional>
#include <string_view>

#include "http/wire/text_forms.hpp"

namespace troupe::http {

/// Adds each field that is there from its first to its last byte; those of files, too. Nothing when
/// `content_type` is another one.
void add_multipart(parameters& to, std::string_view content_type, std::string_view body);

/// The same fields, not copied. Ends once the heads of the parts have more than `head_bytes_max`.
void visit_multipart(std::string_view content_type, std::string_view body,
                     std::size_t head_bytes_max,
                     const std::function<void(std::string name, std::string_view value)>& visit);

}  // namespace troupe::http
