// The msgpack of `#ephemeral` and of the file `ephemeral`. The three leading numbers are the
// version, the message type and the operation. copy_messages.hpp explains the fields, and
// tests/nacos/copies/codec_test.cpp pins the bytes.
//
//   request  = [1 2 3 node run time_ms [position…] [[name deregisters until_us]…] is_immediate]
//            | [1 2 1 node run time_ms [position…] [[name deregisters]…]]          only read
//   response = [1 3 2 owner time_ms ready awake_ms [[owner]…] [update…]]
//   saved    = [1 4 1 wall_ms time_ms [update…]]
//   position = [node run revision in_full]
//   owner    = node run before_ms leaving remembered
//   update   = [owner from_start after revision complete count [change…]]
//   change   = [name revision registered_us beats instance]
//   name     = namespace service_group service address
//   instance = [] | [ip port cluster healthy enabled weight instance_id {metadata} health_since
//                    health_reason]
//
// `address` is `ip:port`. Further instances of a batch at that address are `ip:port/1`, `ip:port/2`
// and so on, counted from its end. `beats` says that heartbeats keep the instance alive, rather
// than a connection.
#include "nacos/naming/copies/copies_codec.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "nacos/state/naming/naming_fields.hpp"
#include "nacos/state/stamp.hpp"
#include "processors/payload.hpp"

namespace troupe::naming {

namespace {

namespace state = processors::naming;
using processors::payload_kind;
using processors::payload_reader;
using processors::payload_writer;

constexpr std::uint32_t copies_version = 1;
constexpr std::uint64_t operation_sync = 1;
constexpr std::uint64_t operation_long_sync = 2;
constexpr std::uint64_t operation_ordered_sync = 3;

/// The reader's limits exceed the writer's, because a later release may write more.
constexpr std::size_t fields_max = 4U << 20U;
constexpr std::size_t owners_max = 4'096;
constexpr std::size_t records_max = 65'536;

std::uint32_t size_of(const auto& list) {
  return static_cast<std::uint32_t>(list.size());
}

// ---- writing ------------------------------------------------------------------------------------

void write(payload_writer& w, const instance_owner& o) {
  w.integer(o.node.value()).integer(o.run);
}

void write(payload_writer& w, const instance_name& n) {
  state::write(w, n.service.view());
  w.text(n.address);
}

void write(payload_writer& w, const owner_status& h) {
  write(w, h.who);
  w.integer(h.before_ms).boolean(h.leaving).integer(h.remembered);
}

void write(payload_writer& w, const host& h) {
  w.array(10).text(h.ip).integer(h.port).text(h.cluster);
  w.boolean(h.healthy).boolean(h.enabled).number(h.weight).text(h.generated_id);
  state::write(w, h.metadata);
  w.integer(h.health_since_ms).text(h.health_reason);
}

void write(payload_writer& w, const copied_instance& c) {
  w.array(8);
  write(w, c.name);
  w.integer(c.revision).integer(c.registered_us).boolean(c.beats);
  if (c.instance) {
    write(w, *c.instance);
  } else {
    w.array(0);
  }
}

void write(payload_writer& w, const owner_update& n) {
  w.array(11);
  write(w, n.of);
  w.boolean(n.from_start).integer(n.after).integer(n.revision).boolean(n.complete).integer(n.count);
  w.array(size_of(n.changes));
  for (const auto& c : n.changes) write(w, c);
}

// ---- reading ------------------------------------------------------------------------------------

instance_owner read_owner(payload_reader& r) {
  instance_owner o;
  o.node = raft::node_id{r.integer("node")};
  o.run = r.integer("run");
  return o;
}

instance_name read_instance_name(payload_reader& r) {
  instance_name n;
  n.service = key_of(state::read_service(r));
  n.address = r.text("address", state::ip_bytes_max + 8);
  return n;
}

owner_status read_status(payload_reader& r) {
  owner_status h;
  h.who = read_owner(r);
  h.before_ms = r.integer("before");
  h.leaving = r.boolean("leaving");
  h.remembered = r.integer("remembered");
  return h;
}

host_ptr read_host(payload_reader& r, std::string_view address) {
  auto h = std::make_shared<host>();
  h->ephemeral = true;
  h->ip = r.text("ip", state::ip_bytes_max);
  h->port = static_cast<std::uint16_t>(r.integer("port", UINT16_MAX));
  h->cluster = r.text("cluster", state::cluster_bytes_max);
  h->healthy = r.boolean("healthy");
  h->enabled = r.boolean("enabled");
  h->weight = state::read_between(r, "weight", 0, state::weight_max);
  h->generated_id = r.text("instance id", state::instance_id_bytes_max);
  h->metadata = state::read_text_map(r, "metadata");
  h->health_since_ms = r.integer("health since");
  h->health_reason = r.text("health reason");
  // A host name may contain '/', but no port does.
  const auto slash = address.find('/', address.rfind(':'));
  if (slash != std::string_view::npos) {
    std::from_chars(address.data() + slash + 1, address.data() + address.size(), h->ordinal);
    if (h->address() != address) r.fail("address: does not match the instance");
  }
  return h;
}

copied_instance read_copied(payload_reader& r) {
  r.tuple("change", 8);
  copied_instance c;
  c.name = read_instance_name(r);
  c.revision = r.integer("revision");
  c.registered_us = r.integer("registered");
  c.beats = r.boolean("beats");
  const auto fields = r.array("instance", 10);
  if (fields == 10) {
    c.instance = read_host(r, c.name.address);
  } else if (fields != 0) {
    r.fail("instance: must have 0 or 10 fields");
  }
  return c;
}

owner_update read_update(payload_reader& r) {
  r.tuple("update", 11);
  owner_update n;
  n.of = read_status(r);
  n.from_start = r.boolean("from start");
  n.after = r.integer("after");
  n.revision = r.integer("revision");
  n.complete = r.boolean("complete");
  n.count = r.integer("count");
  const auto count = r.array("changes", records_max);
  for (std::size_t i = 0; i < count && r.ok(); ++i) n.changes.push_back(read_copied(r));
  return n;
}

}  // namespace

std::string encode(const sync_request& q) {
  payload_writer w(copies_version, payload_kind::query, q.is_ordered ? 7 : 6);
  w.integer(q.is_ordered ? operation_ordered_sync : operation_sync);
  write(w, q.from);
  w.integer(q.time_ms).array(size_of(q.has));
  for (const auto& has : q.has) {
    w.array(4);
    write(w, has.of);
    w.integer(has.revision).boolean(has.in_full);
  }
  w.array(size_of(q.visits));
  for (const auto& v : q.visits) {
    w.array(q.is_ordered ? 6 : 5);
    write(w, v.name);
    w.boolean(v.deregisters);
    if (q.is_ordered) w.integer(v.deregisters ? v.until_us : 0);
  }
  if (q.is_ordered) w.boolean(q.is_immediate);
  return std::move(w).take();
}

raft::expected<sync_request, codec::decode_error> decode_question(std::string_view bytes) {
  payload_reader r(bytes, copies_version, payload_kind::query, fields_max);
  const auto operation = r.integer("operation");
  sync_request q;
  q.is_ordered = operation == operation_ordered_sync;
  if (!q.is_ordered && operation != operation_sync) r.fail("operation: is unknown");
  q.from = read_owner(r);
  q.time_ms = r.integer("time", state::proposer_ms_max);
  const auto owners = r.array("owners", owners_max);
  for (std::size_t i = 0; i < owners && r.ok(); ++i) {
    r.tuple("owner", 4);
    copy_position has;
    has.of = read_owner(r);
    has.revision = r.integer("revision");
    has.in_full = r.boolean("in full");
    q.has.push_back(has);
  }
  const auto visits = r.array("visits", records_max);
  for (std::size_t i = 0; i < visits && r.ok(); ++i) {
    r.tuple("visit", q.is_ordered ? 6 : 5);
    visit v;
    v.name = read_instance_name(r);
    v.deregisters = r.boolean("deregisters");
    if (q.is_ordered) v.until_us = r.integer("until");
    q.visits.push_back(std::move(v));
  }
  if (q.is_ordered) q.is_immediate = r.boolean("immediate");
  return r.finish(std::move(q));
}

std::string encode(const sync_response& a) {
  payload_writer w(copies_version, payload_kind::reply, 11);
  w.integer(operation_long_sync);
  write(w, a.from);
  w.integer(a.time_ms).boolean(a.ready).integer(a.awake_ms);
  w.array(size_of(a.known_owners));
  for (const auto& h : a.known_owners) {
    w.array(5);
    write(w, h);
  }
  w.array(size_of(a.updates));
  for (const auto& n : a.updates) write(w, n);
  return std::move(w).take();
}

raft::expected<sync_response, codec::decode_error> decode_answer(std::string_view bytes) {
  payload_reader r(bytes, copies_version, payload_kind::reply, fields_max);
  r.expect(operation_long_sync);
  sync_response a;
  a.from = read_status(r);
  a.time_ms = r.integer("time", state::proposer_ms_max);
  a.ready = r.boolean("ready");
  a.awake_ms = r.integer("awake", state::proposer_ms_max);
  const auto heard = r.array("known owners", owners_max);
  for (std::size_t i = 0; i < heard && r.ok(); ++i) {
    r.tuple("owner", 5);
    a.known_owners.push_back(read_status(r));
  }
  const auto count = r.array("updates", owners_max);
  for (std::size_t i = 0; i < count && r.ok(); ++i) a.updates.push_back(read_update(r));
  return r.finish(std::move(a));
}

std::string encode(const saved_copies& s) {
  payload_writer w(copies_version, payload_kind::record, 4);
  w.integer(operation_sync).integer(s.wall_ms).integer(s.time_ms).array(size_of(s.updates));
  for (const auto& n : s.updates) write(w, n);
  return std::move(w).take();
}

raft::expected<saved_copies, codec::decode_error> decode_saved(std::string_view bytes) {
  // A field takes at least one byte.
  payload_reader r(bytes, copies_version, payload_kind::record, std::max(fields_max, bytes.size()));
  r.expect(operation_sync);
  saved_copies s;
  s.wall_ms = r.integer("wall", state::proposer_ms_max);
  s.time_ms = r.integer("time", state::proposer_ms_max);
  const auto count = r.array("updates", bytes.size());
  for (std::size_t i = 0; i < count && r.ok(); ++i) s.updates.push_back(read_update(r));
  return r.finish(std::move(s));
}

}  // namespace troupe::naming
