// never_blocks: for processors that promise to be quick. Independent of what they do.
#pragma once

namespace troupe {

/// Derive from it beside `processor` to run on the threads that serve sockets, which saves two
/// thread switches per batch. If such a processor sleeps or hangs, the whole node stalls.
struct never_blocks {};

}  // namespace troupe
