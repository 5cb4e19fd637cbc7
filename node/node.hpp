// node: moved to troupe/node.hpp. Older programs may rely on the other includes.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "actors/tls/settings.hpp"
#include "codec/credentials.hpp"
#include "groups/cluster_view.hpp"
#include "groups/processor.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/node.hpp"
