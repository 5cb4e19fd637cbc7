// builtin: the processors that come with Troupe, in namespace troupe::processors. Add one like any
// other processor; its group is named by its `group_name`. Independent of HTTP.
//
// Their requests and replies are structs. encode(request) returns the bytes for group::propose() or
// group::query(). The decode_* functions take `response::data.view()` and return an expected. The
// strings in these structs are views, so keep the underlying bytes alive.
//
// key_value, group "kv", messages in kv::. Keys have up to 4 KiB and values up to 4 MiB. A value's
// version is the log index of its last write.
//   commands  put{key, value, condition}, erase{key, condition}
//                 decode_write_reply: {swapped, existed, version}
//             condition{kind, version} has the kind none, absent, exists or version. If it does not
//             hold, the command succeeds with `swapped` false and changes nothing.
//   queries   get{key}
//                 decode_get_reply: {found, version, value}
//             list{prefix, from, limit}, with a limit of 1 to 1,000
//                 decode_list_reply: {items, next}; pass `next` as `from` to get the next page
// kv.hpp has a client with TTLs, transactions and watches.
//
// string_list, group "strings", messages in strings::. A list has a name of up to 256 bytes and up
// to 10,000 elements of 64 KiB each, 16 MiB in total.
//   commands  push_back{name, elements}, remove{name, element, count_max}, clear{name}
//                 decode_write_reply: {changed, length}
//   queries   range{name, from, limit}, length{name}
//                 decode_range_reply: {length, elements}
#pragma once

#include "processors/kv/key_value.hpp"
#include "processors/string_list.hpp"
#include "troupe/processor.hpp"
