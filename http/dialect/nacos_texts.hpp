// nacos_texts: the parts of the Nacos routes' error messages that troupectl matches. Those formats
// have no codes for these cases, and the node may be of another release, so none may change.
// Independent of the code that produces and matches them.
#pragma once

#include <string_view>

namespace troupe::http {

// A request with one of these can be repeated.
inline constexpr std::string_view no_leader_node_mark = "did not find the Leader node";
inline constexpr std::string_view not_up_mark = "now, please try again later!";
inline constexpr std::string_view password_queue_mark = "too many passwords are waiting";
inline constexpr std::string_view cannot_check_mark = "this node cannot";
inline constexpr std::string_view may_be_behind_mark = "this node may be behind";

inline constexpr std::string_view digest_differs_mark = "md5 may have changed";
inline constexpr std::string_view missing_item_mark = "not exist";
inline constexpr std::string_view missing_service_mark = "is not found";

}  // namespace troupe::http
