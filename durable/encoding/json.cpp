#include "durable/encoding/json.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <functional>
#include <limits>
#include <nlohmann/json.hpp>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "codec/base64.hpp"
#include "codec/bounded_json.hpp"
#include "durable/encoding/schema_lookup.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/encoding/value_writer.hpp"
#include "durable/encoding/worker_json.hpp"

namespace troupe::durable {

namespace {

/// Base64 and field names make JSON longer than the value that it stands for.
constexpr std::size_t json_text_bytes_max = 2 * value_bytes_max;

nlohmann::json parse_json_text(std::string_view text) {
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos) return nlohmann::json::object();
  // Parsing takes about 100 bytes of memory for each '['.
  if (json_nests_deeper(text, value_depth_max)) {
    value_path().fail("is nested more than " + std::to_string(value_depth_max) + " levels deep");
  }
  try {
    return nlohmann::json::parse(text);
  } catch (const nlohmann::json::parse_error& e) {
    value_path().fail("is not valid JSON at byte " + std::to_string(e.byte));
  } catch (const nlohmann::json::out_of_range&) {
    value_path().fail("contains a number that is too large");
  }
}

/// Accepts only the form that wide_integer::text() writes, so that each number has one text.
std::optional<wide_integer> parse_decimal(std::string_view text) {
  wide_integer number{0, text.starts_with('-')};
  const auto digits = text.substr(number.is_negative ? 1 : 0);
  std::from_chars(digits.data(), digits.data() + digits.size(), number.bits);
  if (number.is_negative) number.bits = 0 - number.bits;
  if (number.text() != text) return std::nullopt;
  return number;
}

/// The double with the fewest digits that rounds to `value`: 0.1 instead of 0.10000000149011612.
double shortest_double(float value) {
  if (!std::isfinite(value)) return value;
  std::array<char, 32> text{};
  const auto* end = std::to_chars(text.data(), text.data() + text.size(), value).ptr;
  double shortest = 0;
  std::from_chars(text.data(), end, shortest);
  // Rounding twice can give the neighbouring float.
  return value_path().to_float(shortest) == value ? shortest : value;
}

constexpr auto real_infinity = std::numeric_limits<double>::infinity();
constexpr std::array<std::pair<std::string_view, double>, 3> special_reals{
    {{"NaN", std::numeric_limits<double>::quiet_NaN()},
     {"Infinity", real_infinity},
     {"-Infinity", -real_infinity}}};

/// Whether a double has exactly this value, or is written with these digits, as JavaScript writes
/// the numbers below 1e21.
bool is_text_of_double(std::string_view integer) {
  double value = 0;
  std::from_chars(integer.data(), integer.data() + integer.size(), value);
  std::array<char, 320> buffer{};
  auto* const first = buffer.data();
  auto* const last = first + buffer.size();
  auto* end = std::to_chars(first, last, value, std::chars_format::fixed, 0).ptr;
  if (std::string_view(first, end) == integer) return true;
  end = std::to_chars(first, last, value, std::chars_format::scientific).ptr;
  std::string shortest(first, std::find(first, end, 'e'));
  std::erase(shortest, '.');
  return shortest == integer.substr(0, integer.find_last_not_of('0') + 1);
}

/// Whether parsing loses digits of an integer outside its strings. Checks no other syntax.
bool has_rounded_integer(std::string_view text) {
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '"') {
      at = json_string_end(text, at);
    } else if (text[at] == '-' || (text[at] >= '0' && text[at] <= '9')) {
      const auto number = text.substr(at, text.find_first_not_of("0123456789+-.eE", at) - at);
      const bool is_long_integer =
          number.size() >= 20 && number.find_first_of(".eE") == std::string_view::npos;
      if (is_long_integer && !parse_decimal(number) && !is_text_of_double(number)) return true;
      at += number.size() - 1;
    }
  }
  return false;
}

/// The parser turns such an integer into a double.
void reject_rounded_integers(const nlohmann::json& value, const value_path& at) {
  if (value.is_number_float() && std::abs(value.get<double>()) >= 0x1p63) {
    at.fail("has a number beyond 64 bits, which would be rounded; send it as a string");
  }
  if (!value.is_structured()) return;
  for (const auto& inner : value) reject_rounded_integers(inner, at);
}

struct import_options {
  fidelity detail = fidelity::plain;
  bool is_worker = false;
  bool may_be_rounded = false;
};

class json_importer {
 public:
  json_importer(const schema& active, value_writer& out, import_options options)
      : active_(active), out_(out), options_(options) {}

  void write(const schema_type& type, const nlohmann::json& value, const value_path& at) {
    switch (type.kind) {
      case type_kind::nothing:
        if (!value.is_null()) at.fail("must be null");
        return out_.nil();
      case type_kind::boolean:
        if (!value.is_boolean()) at.fail("must be true or false");
        return out_.boolean(value.get<bool>());
      case type_kind::signed_integer:
      case type_kind::unsigned_integer:
        return write_integer(type, value, at);
      case type_kind::real:
        if ((options_.is_worker || options_.detail == fidelity::exact) && type.bits == 0 &&
            value.is_string()) {
          for (const auto& [name, number] : special_reals) {
            if (value.get_ref<const std::string&>() == name) return out_.real(number);
          }
        }
        if (!value.is_number()) at.fail("must be a number");
        if (type.bits != 0) return out_.single(at.to_float(value.get<double>()));
        return out_.real(value.get<double>());
      case type_kind::text:
        if (type.unit == json_unit) return write_json_text(value, at);
        if (!value.is_string()) at.fail("must be a string");
        return out_.text(value.get_ref<const std::string&>());
      case type_kind::bytes: {
        const auto bytes = value.is_string()
                               ? codec::from_base64(value.get_ref<const std::string&>())
                               : std::nullopt;
        if (!bytes) at.fail("must be a string in Base64");
        return out_.binary(*bytes);
      }
      case type_kind::optional:
        return value.is_null() ? out_.nil() : write(type.element.front(), value, at);
      case type_kind::list:
        if (!value.is_array()) at.fail("must be an array");
        out_.array(value.size());
        for (std::size_t i = 0; i < value.size(); ++i) {
          write(type.element.front(), value[i], at.element(i));
        }
        return;
      case type_kind::map:
        if (!type.key.empty()) return write_integer_map(type, value, at);
        out_.map(members_of(value, at).size());
        for (const auto& [key, element] : members_of(value, at)) {
          out_.text(key);
          write(type.element.front(), element, at.field(key));
        }
        return;
      case type_kind::structure:
        return write_fields(type, value, at);
      case type_kind::set:
        return write_set(type.element.front(), value, at);
      case type_kind::variant:
        return write_alternative(type, value, at);
    }
  }

 private:
  /// In name order.
  static const nlohmann::json::object_t& members_of(const nlohmann::json& value,
                                                    const value_path& at) {
    if (!value.is_object()) at.fail("must be an object");
    return value.get_ref<const nlohmann::json::object_t&>();
  }

  /// A name of the enum, or else decimal digits if they are allowed.
  static std::optional<wide_integer> integer_in(const schema_type& type, std::string_view text,
                                                bool allows_digits) {
    for (const auto& [value, name] : type.names) {
      if (name != text) continue;
      return wide_integer{static_cast<std::uint64_t>(value),
                          type.kind == type_kind::signed_integer && value < 0};
    }
    return allows_digits ? parse_decimal(text) : std::nullopt;
  }

  /// check_value() rejects a number that the enum does not name.
  void write_checked(const schema_type& type, const std::optional<wide_integer>& given,
                     const value_path& at) {
    const bool is_signed = type.kind == type_kind::signed_integer;
    if (!given || !given->fits(is_signed, type.bits)) {
      if (!type.names.empty()) at.fail_name(type.names);
      if (!given && !type.unit.empty()) at.fail("must be an integer, in the unit " + type.unit);
      at.fail_range(is_signed, type.bits);
    }
    if (given->is_negative) return out_.signed_integer(static_cast<std::int64_t>(given->bits));
    out_.unsigned_integer(given->bits);
  }

  void write_integer(const schema_type& type, const nlohmann::json& value, const value_path& at) {
    std::optional<wide_integer> given;
    if (value.is_number_integer()) {
      given = wide_integer{value.get<std::uint64_t>(),
                           !value.is_number_unsigned() && value.get<std::int64_t>() < 0};
    } else if (value.is_string()) {
      given = integer_in(type, value.get_ref<const std::string&>(), type.bits == 64);
    }
    write_checked(type, given, at);
  }

  void write_integer_map(const schema_type& type, const nlohmann::json& value,
                         const value_path& at) {
    const auto& key_type = type.key.front();
    std::vector<std::string> entries;
    for (const auto& [key, element] : members_of(value, at)) {
      value_writer entry;
      json_importer inner(active_, entry, options_);
      const auto member = at.field(key);
      inner.write_checked(key_type, integer_in(key_type, key, true), member.field("(key)"));
      inner.write(type.element.front(), element, member);
      entries.push_back(std::move(entry).take());
    }
    if (!out_.sorted(type_kind::map, key_type.kind, entries)) at.fail("has a key twice");
  }

  void write_set(const schema_type& element, const nlohmann::json& value, const value_path& at) {
    if (!value.is_array()) at.fail("must be an array");
    std::vector<std::string> entries;
    for (std::size_t i = 0; i < value.size(); ++i) {
      value_writer entry;
      json_importer(active_, entry, options_).write(element, value[i], at.element(i));
      entries.push_back(std::move(entry).take());
    }
    if (!out_.sorted(type_kind::set, element.kind, entries)) at.fail("has an element twice");
  }

  void write_alternative(const schema_type& type, const nlohmann::json& value,
                         const value_path& at) {
    const auto& members = members_of(value, at);
    const auto name = members.empty() ? std::string_view() : members.begin()->first;
    const auto position = at.find_alternative(type.names, members.size(), name);
    out_.map(1);
    out_.text(name);
    write(type.element[position], members.begin()->second, at.field(name));
  }

  void write_json_text(const nlohmann::json& value, const value_path& at) {
    if (options_.may_be_rounded) reject_rounded_integers(value, at);
    const auto text = value.dump();
    if (json_nests_deeper(text, value_depth_max)) {
      at.fail("is nested more than " + std::to_string(value_depth_max) + " levels deep");
    }
    out_.text(text);
  }

  void write_fields(const schema_type& type, const nlohmann::json& value, const value_path& at) {
    const auto& fields = active_.structs.at(type.name);
    const auto& members = members_of(value, at);
    const auto is_in_use = [](const auto& field) { return !field.second.is_retired; };
    if (options_.detail == fidelity::exact &&
        std::ssize(members) < std::ranges::count_if(fields, is_in_use)) {
      out_.partial_struct(members.size());
      for (const auto& [name, given] : members) {
        out_.text(name);
        write(settable_field(active_, type, name, at).type, given, at.field(name));
      }
    } else {
      auto open = out_.begin_struct();
      for (const auto& member : members) {
        const auto& field = settable_field(active_, type, member.first, at);
        out_.field(open, member.first, field.default_value.view(),
                   [&] { write(field.type, member.second, at.field(member.first)); });
      }
      out_.end_struct(open);
    }
    for (const auto& [name, field] : fields) {
      if (field.is_required && !value.contains(name)) at.field(name).fail("is required");
    }
  }

  const schema& active_;
  value_writer& out_;
  import_options options_;
};

struct json_too_large {};

/// For a field of a run's status or steps that no schema lists. Null unless it is shown.
const schema_type* unlisted_type(std::string_view name, const json_form& form) {
  if (name != undone_field && !form.explains_run) return nullptr;
  static const by_name<schema_type> types{{std::string(undone_field), {type_kind::boolean}},
                                          {"troupe_can_retry", {type_kind::boolean}},
                                          {"troupe_cleans_up", {type_kind::unsigned_integer, 32}},
                                          {"troupe_error_from", {type_kind::text}},
                                          {"troupe_parent", {type_kind::text}},
                                          {"troupe_undoes", {type_kind::unsigned_integer, 32}},
                                          {"troupe_work", {type_kind::text}}};
  const auto found = types.find(name);
  return found == types.end() ? nullptr : &found->second;
}

/// Writes all text into one buffer, and counts each byte once.
class json_exporter {
 public:
  json_exporter(const schema& active, std::string& out, std::size_t bytes_max, json_form form,
                bool is_worker, retired_fields shown)
      : active_(active),
        out_(out),
        bytes_left_(bytes_max),
        form_(form),
        is_worker_(is_worker),
        shown_(shown) {}

  void write(const schema_type& type, value_reader& in, const value_path& at) {
    // Defaults add levels below the stored ones.
    at.check_depth(2 * value_depth_max);
    switch (type.kind) {
      case type_kind::nothing:
        in.nil(at);
        return put("null");
      case type_kind::boolean:
        return put(in.boolean(at) ? "true" : "false");
      case type_kind::signed_integer:
      case type_kind::unsigned_integer:
        return put_integer(type, integer_of(type, in, at));
      case type_kind::real:
        return put_real(type.bits == 0 ? in.real(at) : shortest_double(at.to_float(in.real(at))));
      case type_kind::text:
        return type.unit == json_unit ? put_json(in.text(at)) : put_string(in.text(at));
      case type_kind::bytes:
        return put_base64(in.binary(at));
      case type_kind::optional:
        return in.take_nil() ? put("null") : write(type.element.front(), in, at);
      case type_kind::list:
      case type_kind::set:
        spend(2);
        out_ += '[';
        for (std::size_t i = 0, count = in.array(at); i < count; ++i) {
          if (i != 0) put(",");
          write(type.element.front(), in, at.element(i));
        }
        out_ += ']';
        return;
      case type_kind::variant: {
        const auto position = in.alternative(at, type.names);
        const auto& name = type.names.at(static_cast<std::int64_t>(position));
        const auto object = begin_object();
        add_member(name, [&] { write(type.element[position], in, at.field(name)); });
        return end_object(object);
      }
      case type_kind::map: {
        if (!type.key.empty()) return write_integer_map(type, in, at);
        const auto object = begin_object();
        for (auto left = in.map(at); left > 0; --left) {
          const auto key = in.text(at.field("(key)"));
          add_member(key, [&] { write(type.element.front(), in, at.field(key)); });
        }
        return end_object(object);
      }
      case type_kind::structure:
        return write_fields(type, in, at);
    }
  }

 private:
  /// The place of `"name":value,` in the output.
  struct member {
    std::string_view name;
    std::size_t start = 0;
    std::size_t bytes = 0;
    std::size_t name_bytes = 0;  ///< with its quotes and escapes
  };

  struct open_object {
    std::size_t start = 0;  ///< in the output, after the brace
    std::size_t first_member = 0;
  };

  static wide_integer integer_of(const schema_type& type, value_reader& in, const value_path& at) {
    return in.integer(at, type.kind == type_kind::signed_integer, type.bits);
  }

  /// Null if the type is not an enum, or has no name for this number.
  static const std::string* enum_name(const schema_type& type, wide_integer number) {
    const auto named = type.names.find(static_cast<std::int64_t>(number.bits));
    return named == type.names.end() ? nullptr : &named->second;
  }

  /// Keeps the numeric order of the keys.
  void write_integer_map(const schema_type& type, value_reader& in, const value_path& at) {
    const auto count = in.map(at);
    spend(2 + count);  // braces and colons
    out_ += '{';
    for (std::size_t i = 0; i < count; ++i) {
      const auto number = integer_of(type.key.front(), in, at.field("(key)"));
      const auto* const name = enum_name(type.key.front(), number);
      const auto key = name != nullptr ? *name : number.text();
      if (i != 0) put(",");
      put_string(key);
      out_ += ':';
      write(type.element.front(), in, at.field(key));
    }
    out_ += '}';
  }

  void write_fields(const schema_type& type, value_reader& in, const value_path& at) {
    const auto& fields = active_.structs.at(type.name);
    const bool shows_unset = form_.detail == fidelity::exact && in.is_partial_struct();
    const auto object = begin_object();
    for (auto left = in.map(at); left > 0; --left) {
      const auto name = in.text(at.field("(name)"));
      const auto field = fields.find(name);
      if (const auto* unlisted = field == fields.end() ? unlisted_type(name, form_) : nullptr) {
        add_member(name.substr(name.find('_') + 1), [&] { write(*unlisted, in, at.field(name)); });
      } else if (field == fields.end() ||
                 (field->second.is_retired && shown_ == retired_fields::none)) {
        in.skip(at.field(name));
      } else {
        add_member(name, [&] { write(field->second.type, in, at.field(name)); });
      }
    }
    // A client may not know the defaults.
    if (!shows_unset || !is_worker_) add_defaults(object, fields, shows_unset, at);
    end_object(object);
  }

  void add_defaults(const open_object& object, const by_name<schema_field>& fields,
                    bool shows_unset, const value_path& at) {
    sort_members(object);
    const auto stored_end = members_.size();
    auto stored = object.first_member;
    nlohmann::json unset;
    for (const auto& [name, field] : fields) {
      while (stored < stored_end && members_[stored].name < name) ++stored;
      if (field.is_retired || (stored < stored_end && members_[stored].name == name)) continue;
      value_reader default_value(field.default_value.view());
      add_member(name, [&] { write(field.type, default_value, at.field(name)); });
      if (shows_unset) unset.push_back(name);
    }
    if (!unset.empty()) add_member("$unset", [&] { put_tree(unset); });
  }

  open_object begin_object() {
    out_ += '{';
    return {out_.size(), members_.size()};
  }

  /// end_object() counts the name, because a later member may replace this one.
  void add_member(std::string_view name, const auto& write_value) {
    const auto start = out_.size();
    append_text(out_, name);
    const auto name_bytes = out_.size() - start;
    out_ += ':';
    write_value();
    out_ += ',';
    members_.push_back({name, start, out_.size() - start, name_bytes});
  }

  /// Puts them in name order, and keeps the last of those with the same name.
  void sort_members(const open_object& object) {
    const auto all = std::span(members_).subspan(object.first_member);
    if (std::ranges::adjacent_find(all, std::greater_equal(), &member::name) == all.end()) return;
    std::ranges::sort(all, [](const member& a, const member& b) {
      return std::tie(a.name, b.start) < std::tie(b.name, a.start);
    });
    const auto kept = all.size() - std::ranges::unique(all, {}, &member::name).size();
    unsorted_.assign(out_, object.start);
    out_.resize(object.start);
    for (auto& one : all.first(kept)) {
      const auto from = std::exchange(one.start, out_.size()) - object.start;
      out_.append(unsorted_, from, one.bytes);
    }
    members_.resize(object.first_member + kept);
  }

  void end_object(const open_object& object) {
    sort_members(object);
    const auto all = std::span(members_).subspan(object.first_member);
    spend(all.empty() ? 2 : 1);  // the closing brace replaces the last comma
    for (const auto& one : all) spend(one.name_bytes + 2);
    if (!all.empty()) out_.pop_back();
    out_ += '}';
    members_.resize(object.first_member);
  }

  void put_integer(const schema_type& type, wide_integer number) {
    if (const auto* const name = enum_name(type, number)) return put_string(*name);
    constexpr std::uint64_t exact_max = (std::uint64_t{1} << 53U) - 1;
    const auto size = number.is_negative ? 0 - number.bits : number.bits;
    const bool is_string =
        (type.bits == 64 && form_.wide == int64_form::string) || (is_worker_ && size > exact_max);
    is_string ? put_string(number.text()) : put(number.text());
  }

  void put_real(double value) {
    if (std::isfinite(value)) {
      // What dump() calls, after it has allocated a serializer and asked for the locale.
      std::array<char, 64> text{};
      return put({text.data(), nlohmann::detail::to_chars(text.data(), &text.back(), value)});
    }
    if (!is_worker_ && form_.detail != fidelity::exact) return put("null");
    if (std::isnan(value)) return put_string("NaN");
    put_string(value > 0 ? "Infinity" : "-Infinity");
  }

  /// A native client can send any text, which then counts as a string.
  void put_json(std::string_view text) {
    const auto parsed = read_json<nlohmann::json, value_depth_max>(text).value;
    parsed.is_discarded() ? put_string(text) : put_tree(parsed);
  }

  void put_tree(const nlohmann::json& value) {
    put(value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
  }

  void put_string(std::string_view value) {
    const auto start = out_.size();
    append_text(out_, value);
    spend(out_.size() - start);
  }

  void put_base64(std::string_view bytes) {
    spend((bytes.size() + 2) / 3 * 4 + 2);
    out_ += '"';
    codec::append_base64(out_, bytes);
    out_ += '"';
  }

  void put(std::string_view text) {
    spend(text.size());
    out_ += text;
  }

  void spend(std::size_t bytes) {
    if (bytes > bytes_left_) throw json_too_large{};
    bytes_left_ -= bytes;
  }

  const schema& active_;
  std::string& out_;
  std::size_t bytes_left_;
  json_form form_;
  bool is_worker_;
  retired_fields shown_;
  std::vector<member> members_;  ///< of all open objects, the innermost last
  std::string unsorted_;         ///< only to reuse its memory
};

raft::unexpected<error> text_too_long(std::string_view text) {
  return raft::unexpected(error{error_code::too_large,
                                "the JSON text has " + std::to_string(text.size()) +
                                    " bytes; the limit is " + std::to_string(json_text_bytes_max),
                                {}});
}

/// `tree` returns the JSON value, and may throw bad_value.
raft::expected<std::string, error> import_json(const schema& active, const schema_type& type,
                                               const auto& tree, import_options options) {
  try {
    value_writer out;
    json_importer(active, out, options).write(type, tree(), {});
    auto bytes = std::move(out).take();
    auto failure = check_value(active, type, bytes);
    if (failure.code != error_code::ok) return raft::unexpected(std::move(failure));
    return bytes;
  } catch (const bad_value& bad) {
    return raft::unexpected(error{error_code::invalid_argument, bad.message, {}});
  }
}

raft::expected<std::string, error> export_json(const schema& active, const schema_type& type,
                                               std::string_view bytes, std::size_t bytes_max,
                                               json_form form, bool is_worker,
                                               retired_fields shown) {
  try {
    value_reader in(bytes);
    std::string text;
    text.reserve(std::min(bytes.size() / 2 * 3, bytes_max));  // enough for Base64
    json_exporter(active, text, bytes_max, form, is_worker, shown).write(type, in, {});
    in.finish();
    return text;
  } catch (const json_too_large&) {
    return raft::unexpected(
        error{error_code::too_large,
              "the value exceeds the limit of " + std::to_string(bytes_max) + " bytes as JSON",
              {}});
  } catch (const bad_value& bad) {
    return raft::unexpected(error{error_code::invalid_argument, bad.message, {}});
  }
}

}  // namespace

void append_text(std::string& out, std::string_view text) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::ranges::all_of(text, is_plain)) {
    out.append(1, '"').append(text).append(1, '"');
  } else {
    out += nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  }
}

raft::expected<std::string, error> value_from_json(const schema& active, const schema_type& type,
                                                   std::string_view text, fidelity detail) {
  if (text.size() > json_text_bytes_max) return text_too_long(text);
  return import_json(active, type, [&] { return parse_json_text(text); },
                     {detail, false, has_rounded_integer(text)});
}

raft::expected<by_name<std::string>, error> members_from_json(const schema& active,
                                                              const by_name<schema_type>& types,
                                                              std::string_view text,
                                                              fidelity detail) {
  if (text.size() > json_text_bytes_max) return text_too_long(text);
  try {
    auto body = parse_json_text(text);
    const value_path root;
    if (!body.is_object()) root.fail("must be an object");
    for (const auto& member : body.items()) {
      if (types.contains(member.key())) continue;
      root.field(member.key())
          .fail("is unknown; the members are: " +
                list_names(types, [](const schema_type& /*type*/) { return true; }));
    }
    const import_options options{detail, false, has_rounded_integer(text)};
    by_name<std::string> values;
    for (const auto& [name, type] : types) {
      auto& given = body[name];
      if (given.is_null()) given = nlohmann::json::object();
      auto value = import_json(
          active, type, [&]() -> const nlohmann::json& { return given; }, options);
      if (!value) {
        auto why = std::move(value).error();
        why.message.insert(0, name + ": ");
        return raft::unexpected(std::move(why));
      }
      values[name] = *std::move(value);
    }
    return values;
  } catch (const bad_value& bad) {
    return raft::unexpected(error{error_code::invalid_argument, bad.message, {}});
  }
}

raft::expected<std::string, error> value_to_json(const schema& active, const schema_type& type,
                                                 std::string_view bytes, std::size_t bytes_max,
                                                 json_form form) {
  return export_json(active, type, bytes, bytes_max, form, false, retired_fields::none);
}

raft::expected<std::string, error> value_from_worker(const schema& active, const schema_type& type,
                                                     const nlohmann::json& value, fidelity detail) {
  return import_json(active, type, [&]() -> const nlohmann::json& { return value; },
                     {detail, true});
}

raft::expected<std::string, error> value_for_worker(const schema& active, const schema_type& type,
                                                    std::string_view bytes, fidelity detail,
                                                    retired_fields shown) {
  return export_json(active, type, bytes, json_output_bytes_max, {int64_form::number, detail}, true,
                     shown);
}

}  // namespace troupe::durable
