// actor_flags: the bits of an actor's flags that CAF 0.17 does not use, and Troupe does. They are
// listed together, so that none is taken twice. Independent of everything else.
#pragma once

namespace troupe::actors {

inline constexpr int may_block_flag = 0x00400000;            ///< its turns do not wait for a thread
inline constexpr int allows_direct_turns_flag = 0x00800000;  ///< see direct.hpp
inline constexpr int is_user_actor_flag = 0x20000000;  ///< a user's processor, or a child of one
inline constexpr int is_processor_flag = 0x40000000;   ///< it runs on the processor threads

}  // namespace troupe::actors
