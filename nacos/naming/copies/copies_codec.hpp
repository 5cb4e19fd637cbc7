// copies_codec: encodes the messages that sync ephemeral instances between nodes. Independent of
// links. copies_codec.cpp has the bytes.
#pragma once

#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "nacos/naming/copies/copy_messages.hpp"
#include "raft/expected.hpp"

namespace troupe::naming {

/// The name of the server component that handles these requests.
inline constexpr std::string_view copies_part = "#ephemeral";

/// In a request's `has`, this entry means that the sender can read responses with `remembered` and
/// `awake_ms`. Every request has it, because a node of 0.6.0 would leave them out.
inline const copy_position reads_long_answers{{}, 2, false};

std::string encode(const sync_request& q);
std::string encode(const sync_response& a);
std::string encode(const saved_copies& s);
raft::expected<sync_request, codec::decode_error> decode_question(std::string_view bytes);
raft::expected<sync_response, codec::decode_error> decode_answer(std::string_view bytes);
raft::expected<saved_copies, codec::decode_error> decode_saved(std::string_view bytes);

}  // namespace troupe::naming
