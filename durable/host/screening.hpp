// screening: what a native client may send to a shard. Independent of connections and accounts.
//
// A native client has an administrator's rights, but it cannot act as the driver or choose its
// caller(). Its stamp needs no check, because the leader overwrites every stamp.
#pragma once

#include <string>

#include "raft/bytes.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe::durable {

/// The request with `user` as its caller. Errors: invalid_argument, refused.
raft::expected<raft::bytes, error> screen_client_command(raft::bytes command,
                                                         const std::string& user);
raft::expected<raft::bytes, error> screen_client_query(raft::bytes request,
                                                       const std::string& user);

}  // namespace troupe::durable
