// tls: the certificates of a node or client, for node_options::tls and client_options::tls.
// Independent of OpenSSL's headers. See docs/how-to/secure.md#tls.
#pragma once

#include "actors/tls/context.hpp"

namespace troupe {

/// tls_context::load(settings) blocks while it reads the PEM files, and returns a context or a
/// failure. reload() reads them again. Its types:
///   tls_context::settings_type   the file names `authority`, `certificate` and `key`, and `mode`
///   tls_context::mode_type       accept, dial, nodes or all, the default
///   tls_context::failure_type    the `setting` at fault and a `message`
using actors::tls_context;
/// A shared pointer to a const tls_context. Null: no TLS.
using actors::tls_ptr;

}  // namespace troupe
