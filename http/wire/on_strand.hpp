// on_strand: how handlers ask groups and go on with what they answer. Knows no route.
#pragma once

#include <memory>
#include <utility>

#include "groups/cluster_view.hpp"
#include "http/wire/exchange.hpp"

namespace troupe::http {

using view_ptr = std::shared_ptr<cluster_view>;

/// The options of a write that `call` asks for.
inline propose_options with_trace(const exchange_ptr& call, propose_options options = {}) {
  options.trace = call->trace();
  return options;
}

/// Completions run on foreign threads and must not block there: continues on the connection's
/// strand with `then`, or answers what `failed` makes of the error.
template <class Then, class Failed>
completion on_strand(const exchange_ptr& call, Then then, Failed failed) {
  // Called once, as completions are: what it holds may go on into what is posted.
  return [call, then = std::move(then), failed = std::move(failed)](result r) mutable {
    call->post([call, then = std::move(then), failed = std::move(failed), r = std::move(r)] {
      r ? then(*r) : call->respond(failed(r.error()));
    });
  };
}

}  // namespace troupe::http
