// error_form: how an error code on the wire is read if it is unknown. Private to this folder.
#pragma once

#include "codec/tape.hpp"
#include "troupe/error.hpp"

namespace troupe::codec {

/// Reads a code. An unknown one is mapped to a known code with the same retry semantics.
error_code take_code(cursor& c, const char* field);

}  // namespace troupe::codec
