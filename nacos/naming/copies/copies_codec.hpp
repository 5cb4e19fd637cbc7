// copies_codec: the bytes of what nodes ask each other about ephemeral instances. Knows nothing of
// links. docs/wire-format.md#ephemeral-instances.
#pragma once

#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "nacos/naming/copies/copy_messages.hpp"
#include "raft/expected.hpp"

namespace troupe::naming {

/// The part of a server that these questions are for.
inline constexpr std::string_view copies_part = "#ephemeral";

/// In a question's `has`: the asker reads answers with `remembered` and `awake_ms`. Nodes that know
/// neither take it for an owner that they have never heard of.
inline const copy_position reads_long_answers{{}, 2, false};

/// The answer for a node that does not say so.
std::string encode_short(const copy_answer& a);
std::string encode(const copy_question& q);
std::string encode(const copy_answer& a);
std::string encode(const saved_copies& s);
raft::expected<copy_question, codec::decode_error> decode_question(std::string_view bytes);
raft::expected<copy_answer, codec::decode_error> decode_answer(std::string_view bytes);
raft::expected<saved_copies, codec::decode_error> decode_saved(std::string_view bytes);

}  // namespace troupe::naming
