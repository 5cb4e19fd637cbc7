#include "processors/configuration/account_messages.hpp"

#include <algorithm>

#include "processors/configuration/configuration_part.hpp"
#include "processors/configuration/name_listing.hpp"
#include "processors/payload.hpp"

namespace troupe::processors::auth {

namespace {

/// Users of a page and every binding that there may be.
constexpr std::size_t reply_fields_max = 8 * list_limit_max + 2 * bindings_max;

/// Of replies and records: on the wire and on disk, never renumber.
enum class operation : std::uint8_t { write = 1, users = 2, user = 3 };

template <class T>
using decoded = raft::expected<T, codec::decode_error>;

constexpr payload_format format{configuration_format};
constexpr auto write_reply_type = format.reply<write_reply>(operation::write);
constexpr auto users_reply_type = format.reply<users_reply>(operation::users, reply_fields_max);
constexpr auto user_record_type = format.record<user_record>(operation::user);

void hash_field(auto& f, auto& hash) {
  f("password hash", hash, as::text{hash_bytes_max});
  f.require(is_bcrypt(hash), "password hash: is not as bcrypt writes one");
}

}  // namespace

void fields(auto& f, is<user_command> auto& m) {
  f("user", m.user, as::name{user_bytes_max});
  if (m.verb != verb_user_remove) hash_field(f, m.hash);
}

void fields(auto& f, is<role_command> auto& m) {
  f("role", m.role, as::name{role_bytes_max});
  f("user", m.user, as::name{user_bytes_max, m.verb == verb_role_remove});
}

void fields(auto& f, is<permission_command> auto& m) {
  auto& [role, resource, action] = m.permission;
  f("role", role, as::name{role_bytes_max});
  f("resource", resource, as::name{resource_bytes_max});
  f("action", action);
  f.require(action == "r" || action == "w" || action == "rw", "action: is not r, w or rw");
}

void fields(auto& f, is<write_reply> auto& m) {
  f("changed", m.changed);
}

void fields(auto& f, is<user_item> auto& m) {
  f("user", m.user, as::name{user_bytes_max});
  f("roles", m.roles, as::list{bindings_max, "role", as::name{role_bytes_max}});
}

void fields(auto& f, is<users_reply> auto& m) {
  f("users", m.users, as::list{list_limit_max, "user", as::tuple{2}});
  f("more", m.more);
}

void fields(auto& f, is<user_record> auto& m) {
  hash_field(f, m.hash);
  f("revision", m.revision);
}

bool is_bcrypt(std::string_view text) {
  // crypt(5): "$2", a letter, "$", two digits, "$", 22 characters of salt, 31 of hash.
  constexpr std::string_view alphabet =
      "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  return text.size() == 60 && text.substr(0, 2) == "$2" &&
         std::string_view("aby").find(text[2]) != std::string_view::npos && text[3] == '$' &&
         is_digit(text[4]) && is_digit(text[5]) && text[6] == '$' &&
         text.find_first_not_of(alphabet, 7) == std::string_view::npos;
}

std::string encode(const command& c) {
  return std::visit([]<class M>(const M& m) { return format.command<M>(m.verb).encode(m); }, c);
}

std::string encode(const write_reply& r) {
  return write_reply_type.encode(r);
}

std::string encode(const list_users& q) {
  return encode_listing(query_users, q);
}

std::string encode(const users_reply& r) {
  return users_reply_type.encode(r);
}

std::string encode_record(const user_record& r) {
  return user_record_type.encode(r);
}

decoded<command> decode_command(std::string_view bytes) {
  payload_reader r(bytes, format.version, payload_kind::command);
  const auto verb = r.text("verb");
  const auto is_one_of = [verb](std::initializer_list<std::string_view> verbs) {
    return std::find(verbs.begin(), verbs.end(), verb) != verbs.end();
  };
  if (is_one_of({verb_user_add, verb_user_update, verb_user_remove, verb_user_admin})) {
    return r.finish<command>(r.read(user_command{verb, {}, {}}));
  }
  if (is_one_of({verb_role_add, verb_role_remove})) {
    return r.finish<command>(r.read(role_command{verb, {}, {}}));
  }
  if (is_one_of({verb_permission_add, verb_permission_remove})) {
    return r.finish<command>(r.read(permission_command{verb, {}}));
  }
  fail_unknown(r, verb);
  return raft::unexpected(r.error());
}

decoded<write_reply> decode_write_reply(std::string_view bytes) {
  return write_reply_type.decode(bytes);
}

decoded<list_users> decode_query(std::string_view bytes) {
  return decode_listing<list_users>(bytes, query_users, user_bytes_max, list_limit_max);
}

decoded<users_reply> decode_users_reply(std::string_view bytes) {
  return users_reply_type.decode(bytes);
}

decoded<user_record> decode_record(std::string_view bytes) {
  return user_record_type.decode(bytes);
}

}  // namespace troupe::processors::auth
