#include "nacos/state/naming/naming_overlay_messages.hpp"

#include "nacos/state/naming/naming_fields.hpp"

namespace troupe::processors::naming {

namespace {

/// On the wire and on disk: never renumber.
constexpr std::uint64_t operation_overlay = 2;

constexpr auto overlay_command_type = naming_payloads.command<overlay_command>();
constexpr auto patch_overlays_type = naming_payloads.command<patch_overlays>(verb_patch);
constexpr auto expire_overlays_type = naming_payloads.command<expire_overlays>(verb_expire);
constexpr auto get_overlay_type = naming_payloads.query<get_overlay>(operation_overlay);
constexpr auto overlay_reply_type = naming_payloads.reply<overlay_reply>(operation_overlay);
constexpr auto overlay_record_type = naming_payloads.record<overlay_record>(operation_overlay);

/// The values that both an overlay and a change of an overlay can set.
void override_fields(auto& f, auto& m) {
  f("enabled", m.enabled, as::optional{});
  f("weight", m.weight, as::optional{as::between{0, weight_max}});
}

}  // namespace

/// Four texts, not an array of them.
void fields(auto& f, is<overlay_name> auto& m) {
  f("service", m.service);
  f("tag", m.tag, as::name{tag_bytes_max});
}

void fields(auto& f, is<instance_overlay> auto& m) {
  f.tuple("overlay", 3);
  override_fields(f, m);
  f("metadata", m.metadata, as_metadata{});
}

void fields(auto& f, is<overlay_record> auto& m) {
  f("written_ms", m.written_ms, as::at_most{proposer_ms_max});
  f("overlay", m.overlay);
}

void fields(auto& f, is<overlay_command> auto& m) {
  f("verb", m.verb, as::text{verb_bytes_max});
  const bool deletes = m.verb == verb_delete;
  f.tuple("request", deletes ? 1 : 2);
  f.tuple("overlay name", 4);
  f("service", m.service);
  f("tag", m.tag, as::name{tag_bytes_max});
  if (!deletes) f("overlay", m.overlay);
  f("stamp", m.stamp);
}

void fields(auto& f, is<patch_overlays> auto& m) {
  f.tuple("request", 6);
  f("service", m.service, as::tuple{3});
  f("tags", m.tags, as::list{patched_instances_max, "tag", as::name{tag_bytes_max}});
  override_fields(f, m.change);
  f("metadata edit", m.change.edit, as::at_most{static_cast<std::uint64_t>(metadata_edit::remove)});
  f("metadata", m.change.metadata, as_metadata{});
  f("stamp", m.stamp);
}

void fields(auto& f, is<expire_overlays> auto& m) {
  f.tuple("request", 2);
  f("cutoff_ms", m.cutoff_ms, as::at_most{proposer_ms_max});
  f("overlays", m.overlays, as::list{expired_overlays_max, "overlay name", as::tuple{4}});
  f("stamp", m.stamp);
}

void fields(auto& f, is<get_overlay> auto& m) {
  f("name", m.name);
}

void fields(auto& f, is<overlay_reply> auto& m) {
  f("known", m.known);
  f("record", m.record);
}

std::string overlay_tag(std::string_view ip, std::uint16_t port, std::string_view cluster) {
  return std::string(ip).append(":").append(std::to_string(port)).append(":").append(cluster);
}

instance_overlay changed(instance_overlay before, const overlay_change& change) {
  if (change.enabled) before.enabled = change.enabled;
  if (change.weight) before.weight = change.weight;
  switch (change.edit) {
    case metadata_edit::keep:
      break;
    case metadata_edit::replace:
      before.metadata = change.metadata;
      break;
    case metadata_edit::merge:
      for (const auto& [key, value] : change.metadata) before.metadata[key] = value;
      break;
    case metadata_edit::remove:
      for (const auto& [key, value] : change.metadata) before.metadata.erase(key);
      break;
  }
  return before;
}

std::string encode(const overlay_command& c) {
  return overlay_command_type.encode(c);
}

std::string encode(const patch_overlays& c) {
  return patch_overlays_type.encode(c);
}

std::string encode(const expire_overlays& c) {
  return expire_overlays_type.encode(c);
}

std::string encode(const get_overlay& q) {
  return get_overlay_type.encode(q);
}

std::string encode(const overlay_reply& r) {
  return overlay_reply_type.encode(r);
}

std::string encode_record(const overlay_record& r) {
  return overlay_record_type.encode(r);
}

decoded<overlay_command> decode_overlay_command(std::string_view bytes) {
  return overlay_command_type.decode(bytes);
}

decoded<patch_overlays> decode_patch_overlays(std::string_view bytes) {
  return patch_overlays_type.decode(bytes);
}

decoded<expire_overlays> decode_expire_overlays(std::string_view bytes) {
  return expire_overlays_type.decode(bytes);
}

decoded<get_overlay> decode_overlay_query(std::string_view bytes) {
  return get_overlay_type.decode(bytes);
}

decoded<overlay_reply> decode_overlay_reply(std::string_view bytes) {
  return overlay_reply_type.decode(bytes);
}

decoded<overlay_record> decode_overlay_record(std::string_view bytes) {
  return overlay_record_type.decode(bytes);
}

}  // namespace troupe::processors::naming
