// actor_calls: runs an actor's command or query with JSON in and out.
#pragma once

#include <optional>

#include "http/actors/actor_path.hpp"
#include "http/actors/app_request.hpp"
#include "http/actors/call_lane.hpp"

namespace troupe::http {

class guard;
class paced_response;
class streamed_response;

/// What a call in a batch has besides a request.
class batched_call : public exchange {
 public:
  std::optional<call_lane> lane;
  bool is_proposed = false;            ///< set by call_actor(): the call may have changed something
  paced_response* pacing = nullptr;    ///< of a watch
  streamed_response* pages = nullptr;  ///< of a watch that has more than one result
};

/// POST /actors/v1/{app}/{type}/{key}/{name}. Makes one attempt: the client retries. It confirms
/// the permission if it may send the call by another schema than the program's.
void call_actor(const exchange_ptr& call, const app_ptr& app, const actor_path& path,
                const guard& door);

}  // namespace troupe::http
