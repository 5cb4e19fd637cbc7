// error_form: error codes on the wire: how an unknown code is read, and which substitute an older
// reader receives. Private to this folder.
#pragma once

#include <cstdint>

#include "codec/tape.hpp"
#include "troupe/error.hpp"

namespace troupe::codec {

/// The code itself or, if a protocol 2 reader would close the connection on it, an older code with
/// the same retry semantics.
error_code code_for(std::uint32_t protocol, error_code code);

/// Reads a code. An unknown one is mapped to a known code with the same retry semantics.
error_code take_code(cursor& c, const char* field);

}  // namespace troupe::codec
