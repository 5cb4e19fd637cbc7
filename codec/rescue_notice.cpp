#include "codec/rescue_notice.hpp"

#include "codec/fields.hpp"

namespace troupe::codec {

void fields(auto& f, is<node_storage> auto& m) {
  f("node", m.node);
  f("storage", m.storage);
  f.require(!m.node.is_none() && m.storage != 0, "node, storage: must not be 0");
}

/// notice = [[rescuer storage] [[node storage]…]]; tests/codec/hello_test.cpp pins the bytes.
void fields(auto& f, is<rescue_notice> auto& m) {
  f.tuple("notice", 2);
  f("rescuer", m.rescuer, as::tuple{2});
  f("given_up", m.given_up, as::list{rescue_notice::given_up_max, "given_up", as::tuple{2}});
}

std::string encode_rescue_notice(const rescue_notice& notice) {
  field_writer w;
  fields(w, notice);
  return std::move(w).take();
}

raft::expected<rescue_notice, decode_error> decode_rescue_notice(std::string_view record) {
  field_reader r(record);
  return r.finish(r.read<rescue_notice>());
}

}  // namespace troupe::codec
