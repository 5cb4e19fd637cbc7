#include "codec/raft_codec.hpp"

#include <algorithm>
#include <functional>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "codec/entry_form.hpp"
#include "codec/invariant.hpp"
#include "codec/packing.hpp"
#include "codec/tape.hpp"

namespace troupe::codec {
namespace {

constexpr std::uint32_t envelope_fields = 5;  // group, from, to, term, type
constexpr std::size_t message_tokens_max =
    16 + configuration_tokens_max + entry_tokens_max * std::size_t{append_entries_max};

/// `of` leads from a body to the field: a pointer to the member, or `inside`.
template <class Of>
struct field {
  const char* name;
  Of of;
};
// clang 14 deduces the arguments of an aggregate by guides only.
template <class Of>
field(const char*, Of) -> field<Of>;

template <class Outer, class Inner>
struct inside {
  Outer outer;
  Inner inner;
  auto& operator()(auto& body) const { return body.*outer.*inner; }
};
template <class Outer, class Inner>
inside(Outer, Inner) -> inside<Outer, Inner>;

template <class Body, class... Of>
struct message_form {
  using body = Body;
  static constexpr std::uint32_t size = sizeof...(Of);
  std::uint8_t type;
  std::tuple<field<Of>...> fields;
};

template <class Body, class... Of>
constexpr message_form<Body, Of...> form(std::uint8_t type, field<Of>... fields) {
  return {type, {fields...}};
}

// On the wire, and in docs/specification/wire-format.md: never renumber, and give no number twice.
// Both directions follow this table; a message that lacks its line here does not compile.
constexpr std::tuple forms{
    form<raft::append_request>(
        1, field{"append_request.previous_index", &raft::append_request::previous_index},
        field{"append_request.previous_term", &raft::append_request::previous_term},
        field{"append_request.commit", &raft::append_request::commit},
        field{"append_request.entries", &raft::append_request::entries}),
    form<raft::append_response>(
        2, field{"append_response.accepted", &raft::append_response::accepted},
        field{"append_response.matched", &raft::append_response::matched},
        field{"append_response.rejected_index", &raft::append_response::rejected_index},
        field{"append_response.hint_index", &raft::append_response::hint_index},
        field{"append_response.hint_term", &raft::append_response::hint_term}),
    form<raft::vote_request>(3, field{"vote_request.pre_vote", &raft::vote_request::pre_vote},
                             field{"vote_request.forced", &raft::vote_request::forced},
                             field{"vote_request.last_index", &raft::vote_request::last_index},
                             field{"vote_request.last_term", &raft::vote_request::last_term}),
    form<raft::vote_response>(4, field{"vote_response.pre_vote", &raft::vote_response::pre_vote},
                              field{"vote_response.granted", &raft::vote_response::granted}),
    form<raft::heartbeat_request>(
        5, field{"heartbeat_request.commit", &raft::heartbeat_request::commit},
        field{"heartbeat_request.round", &raft::heartbeat_request::round},
        field{"heartbeat_request.quiesce", &raft::heartbeat_request::quiesce}),
    form<raft::heartbeat_response>(
        6, field{"heartbeat_response.round", &raft::heartbeat_response::round},
        field{"heartbeat_response.quiesced", &raft::heartbeat_response::quiesced}),
    form<raft::install_snapshot>(
        7,
        field{"install_snapshot.index",
              inside{&raft::install_snapshot::point, &raft::snapshot_point::index}},
        field{"install_snapshot.term",
              inside{&raft::install_snapshot::point, &raft::snapshot_point::term}},
        field{"install_snapshot.peers",
              inside{&raft::install_snapshot::point, &raft::snapshot_point::peers}},
        field{"install_snapshot.source", &raft::install_snapshot::source}),
    form<raft::timeout_now>(8),
    form<raft::read_index_request>(9,
                                   field{"read_index_request.id", &raft::read_index_request::id}),
    form<raft::read_index_response>(
        10, field{"read_index_response.id", &raft::read_index_response::id},
        field{"read_index_response.index", &raft::read_index_response::index}),
    form<raft::commit_request>(11),
    form<raft::commit_response>(12, field{"commit_response.index", &raft::commit_response::index},
                                field{"commit_response.term", &raft::commit_response::term}),
    form<raft::log_end_request>(13),
    form<raft::log_end_response>(14,
                                 field{"log_end_response.index", &raft::log_end_response::index},
                                 field{"log_end_response.term", &raft::log_end_response::term}),
    form<raft::commit_notice>(15, field{"commit_notice.commit", &raft::commit_notice::commit}),
};

constexpr bool types_rise = std::apply(
    [](const auto&... f) {
      std::uint8_t last = 0;
      return ((std::exchange(last, f.type) < f.type) && ...);
    },
    forms);
static_assert(types_rise, "`forms` has duplicate or unsorted type numbers");
constexpr std::uint8_t type_max = std::get<std::tuple_size_v<decltype(forms)> - 1>(forms).type;
constexpr std::uint32_t body_fields_max =
    std::apply([](const auto&... f) { return std::max({f.size...}); }, forms);

template <class Body, class... Forms>
constexpr std::size_t place_among(const std::tuple<Forms...>&) {
  std::size_t at = 0;
  static_cast<void>(((std::is_same_v<typename Forms::body, Body> || (++at, false)) || ...));
  return at;
}

template <class Body>
constexpr const auto& form_of() {
  constexpr std::size_t at = place_among<Body>(forms);
  static_assert(at < std::tuple_size_v<decltype(forms)>, "`forms` is missing this message");
  return std::get<at>(forms);
}

// ---- to bytes -----------------------------------------------------------------------------------

void pack(string_packer& p, const raft::configuration& c) {
  pack_configuration(p, c);
}

void pack(string_packer& p, const raft::bytes& data) {
  pack_binary(p, data.view());
}

void pack(string_packer& p, const raft::entries& entries) {
  if (entries.size() > append_entries_max) {
    broken_invariant("an append request holds more than append_entries_max entries");
  }
  p.pack_array(static_cast<std::uint32_t>(entries.size()));
  for (const auto& e : entries) {
    pack_entry(p, *e);
  }
}

// ---- from bytes ---------------------------------------------------------------------------------

struct source {
  cursor& from;
  const std::shared_ptr<const void>& owner;  ///< of the bytes
};

template <class Tag>
void take(const source& s, const char* name, raft::number<Tag>& to) {
  to = raft::number<Tag>{s.from.number(name)};
}

void take(const source& s, const char* name, bool& to) {
  to = s.from.boolean(name);
}

void take(const source& s, const char*, raft::configuration& to) {
  to = take_configuration(s.from);
}

void take(const source& s, const char* name, raft::bytes& to) {
  to = part_of(s.owner, s.from.binary(name));
}

/// They follow on `previous`.
void take_entries(const source& s, const char* name, raft::log_index previous, raft::entries& to) {
  const std::uint32_t count = s.from.array(name, 0, append_entries_max);
  to.reserve(count);
  raft::log_index wanted = previous;
  for (std::uint32_t i = 0; i < count; ++i) {
    raft::entry_ptr e = take_entry(s.from, s.owner);
    if (!s.from.ok()) {
      break;
    }
    wanted = next(wanted);
    if (e->index != wanted) {
      s.from.refuse(name, "index " + to_string(e->index) + ", expected " + to_string(wanted));
      break;
    }
    wanted = e->last();
    to.push_back(std::move(e));
  }
}

template <class Body, class Of>
void take_field(const source& s, const field<Of>& f, Body& body) {
  auto& to = std::invoke(f.of, body);
  if constexpr (std::is_same_v<decltype(to), raft::entries&>) {
    take_entries(s, f.name, body.previous_index, to);
  } else {
    take(s, f.name, to);
  }
}

template <class Form>
void take_fields(const source& s, const Form& form, raft::message_body& to) {
  auto& body = to.emplace<typename Form::body>();
  std::apply([&](const auto&... f) { (take_field(s, f, body), ...); }, form.fields);
}

/// False when no message has this type and so many fields.
bool take_body(const source& s, std::uint64_t type, std::uint32_t size, raft::message_body& to) {
  return std::apply(
      [&](const auto&... f) {
        return ((f.type == type && f.size == size && (take_fields(s, f, to), true)) || ...);
      },
      forms);
}

void take_message(cursor& c, const std::shared_ptr<const void>& owner, group_message& to) {
  const source s{c, owner};
  const std::uint32_t fields =
      c.array("message", envelope_fields, envelope_fields + body_fields_max);
  take(s, "message.group", to.group);
  take(s, "message.from", to.message.from);
  take(s, "message.to", to.message.to);
  take(s, "message.term", to.message.term);
  const std::uint64_t type = c.number("message.type", type_max);
  if (!c.ok()) {
    return;
  }
  if (to.group.is_none() || to.message.from.is_none() || to.message.to.is_none()) {
    c.refuse("message", "group, from and to must not be 0");
  } else if (!take_body(s, type, fields - envelope_fields, to.message.body)) {
    c.refuse("message", "no message of type " + std::to_string(type) + " has " +
                            std::to_string(fields) + " fields");
  }
}

}  // namespace

void append_message(raft::group_id group, const raft::message& m, std::string& out) {
  string_sink sink{out};
  string_packer p(sink);
  std::visit(
      [&]<class Body>(const Body& body) {
        constexpr const auto& form = form_of<Body>();
        p.pack_array(envelope_fields + form.size);
        pack(p, group);
        pack(p, m.from);
        pack(p, m.to);
        pack(p, m.term);
        p.pack_uint8(form.type);
        std::apply([&](const auto&... f) { (pack(p, std::invoke(f.of, body)), ...); }, form.fields);
      },
      m.body);
}

raft::expected<std::vector<group_message>, decode_error> decode_messages(const raft::bytes& body) {
  const auto refused = [](std::size_t at, const decode_error& why) {
    return raft::unexpected(decode_error{"message " + std::to_string(at) + ": " + why.what});
  };
  std::vector<group_message> messages;
  const auto owner = std::make_shared<const raft::bytes>(body);
  tape fields;
  for (std::size_t offset = 0; offset < body.size();) {
    const std::size_t at = messages.size();
    if (at == frame_messages_max) {
      return refused(at, {"at most " + std::to_string(frame_messages_max) + " in a frame"});
    }
    if (auto parsed = fields.parse(body.view(), offset, message_tokens_max); !parsed) {
      return refused(at, parsed.error());
    }
    cursor c(fields);
    take_message(c, owner, messages.emplace_back());
    if (!c.ok()) {
      return refused(at, c.error());
    }
  }
  return messages;
}

}  // namespace troupe::codec
