// worker_json: the JSON form of values between nodes and workers
// (docs/specification/worker-protocol.md#values).
// It is that of json.hpp, but loses nothing: NaN, infinity and integers beyond 2^53 are strings.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "durable/encoding/json.hpp"

namespace troupe::durable {

/// Appends a JSON string. Invalid UTF-8 becomes U+FFFD.
void append_text(std::string& out, std::string_view text);

/// Like value_from_json(). The caller has limited the nesting of `value`.
raft::expected<std::string, error> value_from_worker(const schema& active, const schema_type& type,
                                                     const nlohmann::json& value,
                                                     fidelity detail = fidelity::plain);

/// `stored`: those that have a value in the bytes.
enum class retired_fields : std::uint8_t { none, stored };

/// Like value_to_json().
raft::expected<std::string, error> value_for_worker(const schema& active, const schema_type& type,
                                                    std::string_view bytes,
                                                    fidelity detail = fidelity::plain,
                                                    retired_fields shown = retired_fields::none);

}  // namespace troupe::durable
