// on_strand: how a handler calls a group and continues with the result. Independent of routes.
#pragma once

#include <memory>
#include <utility>

#include "groups/cluster_view.hpp"
#include "http/wire/exchange.hpp"

namespace troupe::http {

using view_ptr = std::shared_ptr<cluster_view>;

/// The options for a write that `call` requests.
inline propose_options with_trace(const exchange_ptr& call, propose_options options = {}) {
  options.trace = call->trace();
  return options;
}

/// Completions run on other threads and must not block there. This one continues on the
/// connection's strand with `then`, or responds with what `failed` makes of the error.
template <class Then, class Failed>
completion on_strand(const exchange_ptr& call, Then then, Failed failed) {
  // A completion is called once, so its captures can be moved. A plain capture of `call` would be
  // const, and be copied whenever its lambda moves.
  return [call = call, then = std::move(then), failed = std::move(failed)](result r) mutable {
    call->post([call = call, then = std::move(then), failed = std::move(failed), r = std::move(r)] {
      r ? then(*r) : call->respond(failed(r.error()));
    });
  };
}

}  // namespace troupe::http
