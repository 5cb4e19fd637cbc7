// same_address: compares host:port addresses that are spelled differently, as far as that is
// possible without DNS. Independent of sockets.
#pragma once

#include <string_view>

namespace troupe::codec {

/// Whether connections to both would reach one socket. Case, a final dot and the notation of a
/// number make no difference, and `localhost` is both 127.0.0.1 and ::1. Malformed addresses must
/// match exactly.
bool is_same_address(std::string_view a, std::string_view b);
/// The same without the ports.
bool is_same_host(std::string_view a, std::string_view b);

/// Whether a connection to host:port stays on the machine that makes it.
bool is_local_address(std::string_view address);

}  // namespace troupe::codec
