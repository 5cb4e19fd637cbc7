// loads_aside: for processors that keep a view of their whole state. Knows nothing of what it
// holds.
#pragma once

namespace troupe {

/// Whoever derives from it beside `processor` visits many keys in loaded(), which then runs on a
/// thread of its own. Whatever else the processor is to do waits for it. Without this a long
/// loaded() holds up sockets and other actors.
///
/// When the member ends meanwhile a scan throws, and the next loaded() begins anew.
struct loads_aside {};

}  // namespace troupe
