// request_subject: what a request's head says about its tenant, before it is authenticated or
// routed. Independent of whether that group or app exists.
#pragma once

#include <cstdint>

#include "http/wire/exchange.hpp"

namespace troupe::http {

/// For actors::tenant_key: the group or app in the path, or else the client's address together
/// with the path's first segment.
[[nodiscard]] std::uint64_t subject_of(const request& r);

/// Whether that subject is a group, and so one tenant. An app or an address may stand for many.
[[nodiscard]] bool addresses_group(const request& r);

/// Health checks and metrics belong to no tenant, and must work while the port is full.
[[nodiscard]] bool is_probe(const request& r);

/// Whether it changes nothing, so that `overloaded` is true of it at any time.
[[nodiscard]] bool changes_nothing(const request& r);

}  // namespace troupe::http
