#include "backup/rules/backup_assembly.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "codec/base64.hpp"
#include "codec/bounded_json.hpp"
#include "codec/group_name.hpp"

namespace troupe::groups {
namespace {

constexpr const char* malformed_stream = "the node's response has an unexpected format";

std::optional<codec::backup_head> decode_head(const std::string& text) {
  const auto bytes = codec::from_base64(text).value_or("");
  std::string_view rest = bytes;
  auto head = codec::backup_reader([&rest](std::size_t count) {
                std::string piece(rest.substr(0, count));
                rest.remove_prefix(piece.size());
                return piece;
              }).begin();
  return head ? std::optional(*std::move(head)) : std::nullopt;
}

}  // namespace

std::string encode_head(const codec::backup_head& head) {
  return codec::to_base64(codec::backup_writer().begin(head));
}

std::string encode_order(const backup_order& order) {
  nlohmann::json fields{{"groups", order.selection},
                        {"timeout_ms", order.timeout.count()},
                        {"needs_majority", order.needs_majority}};
  for (const auto& [group, state] : order.earlier) {
    fields["earlier"][group] = {{"index", state.index}, {"hash", state.hash}};
  }
  if (order.head) fields.update({{"head", encode_head(*order.head)}, {"saved", order.saved}});
  return fields.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::optional<backup_order> decode_order(std::string_view text) try {
  const auto fields = read_json<nlohmann::json>(text).value;
  backup_order order{fields.value("groups", std::vector<std::string>{})};
  order.timeout = std::chrono::milliseconds(fields.value("timeout_ms", order.timeout.count()));
  if (order.timeout.count() < 0) return std::nullopt;
  order.timeout = std::min<std::chrono::milliseconds>(order.timeout, job_timeout_max);
  order.needs_majority = fields.value("needs_majority", false);
  const auto earlier = fields.value("earlier", nlohmann::json::object());
  for (const auto& [group, state] : earlier.items()) {
    order.earlier[group] = {state.at("index").get<std::uint64_t>(),
                            state.at("hash").get<std::uint64_t>()};
  }
  if (!fields.contains("head")) return order;
  order.head = decode_head(fields.at("head").get<std::string>());
  order.saved = fields.at("saved").get<std::size_t>();
  if (!order.head || order.saved > order.head->groups.size()) return std::nullopt;
  return order;
} catch (const nlohmann::json::exception&) {
  return std::nullopt;
}

backup_assembly::backup_assembly(backup_output& output, backup_order order, std::uint64_t made_ms)
    : output_(output), order_(std::move(order)), made_ms_(made_ms) {}

void backup_assembly::reuse(codec::backup_reader earlier,
                            const std::vector<saved_group>& its_groups) {
  if (!earlier.begin()) return;
  earlier_ = std::move(earlier);
  for (const auto& each : its_groups) {
    // Each backup changes the shards of an app, and those of a kind are too many to list.
    if (codec::app_of_shard(each.group.name) != each.group.name) continue;
    order_.earlier[each.group.name] = {each.group.index.value(), each.hash};
  }
}

std::string backup_assembly::take(job_message kind, std::string_view body) {
  if (kind == job_message::waiting) return {};
  if (is_finished_) return malformed_stream;
  if (kind == job_message::part) return add_part(body);
  if (kind == job_message::restart) return restart();
  if (kind == job_message::again) {
    return go_back() ? "" : "a group must be read again, but its start is written already";
  }
  try {
    return take_fields(kind, read_json<nlohmann::json>(body).value);
  } catch (const nlohmann::json::exception&) {
    return malformed_stream;
  }
}

std::string backup_assembly::take_fields(job_message kind, const nlohmann::json& fields) {
  if (kind == job_message::note) {
    notes_.try_emplace(fields.at("name").get<std::string>(),
                       noted{fields.at("warning").get<std::string>(), fields.at("doubt") == true});
    return {};
  }
  if (!order_.head) return kind == job_message::head ? begin(fields) : malformed_stream;
  if (part_) return malformed_stream;
  if (saved_.size() < order_.head->groups.size()) {
    if (kind == job_message::app) return begin_app(fields);
    return kind == job_message::group ? begin_group(fields) : malformed_stream;
  }
  if (kind != job_message::end || fields.at("groups") != saved_.size()) return malformed_stream;
  auto why = write(writer_.end());
  is_finished_ = why.empty();
  return why;
}

std::string backup_assembly::restart() {
  order_.head.reset();
  order_.saved = 0;
  order_.earlier.clear();  // their file is read only forwards
  kept_writer_ = {};
  kept_bytes_ = 0;
  held_ms_.clear();
  outcomes_ = of_kinds_ = {};
  if (go_back()) return {};
  return "groups that send messages to each other must all be read again, but some are written "
         "already; make the backup again";
}

std::string backup_assembly::begin(const nlohmann::json& fields) {
  order_.head = decode_head(fields.at("head").get<std::string>());
  if (!order_.head) return malformed_stream;
  order_.head->made_ms = made_ms_;
  auto why = write(writer_.begin(*order_.head));
  kept_writer_ = writer_;
  kept_bytes_ = bytes_;
  return why;
}

std::string backup_assembly::begin_app(const nlohmann::json& fields) {
  if (!order_.head || shards_left_ > 0) return malformed_stream;
  const auto name = fields.at("app").get<std::string>();
  const auto app = std::ranges::find(order_.head->apps, name, &codec::backup_app::name);
  if (app == order_.head->apps.end()) return malformed_stream;
  shards_left_ = app->shard_count;
  held_ms_[name] = fields.at("held_ms").get<std::uint64_t>();
  notes_.erase(name);  // of an earlier view
  const auto warning = fields.value("warning", "");
  if (!warning.empty()) notes_[name] = {name + ": " + warning};
  return {};
}

std::string backup_assembly::begin_group(const nlohmann::json& fields) {
  const auto name = fields.at("group").get<std::string>();
  const auto* const outcome = std::ranges::find(job_outcome_names, fields.value("outcome", "done"));
  if (!order_.head || name != order_.head->groups[saved_.size()] ||
      outcome == job_outcome_names.end()) {
    return malformed_stream;
  }
  outcome_ = static_cast<job_outcome>(outcome - job_outcome_names.begin());
  message_ = fields.value("message", "");
  auto& saved = saved_.emplace_back(saved_group{{name, {}, {}}});
  saved.is_of_kind = codec::is_of_kind(order_.head->apps, name);
  if (fields.value("empty", false)) {
    auto frames = writer_.begin_group(saved.group);
    return end_group(frames.append(writer_.end_group(0, 0)));
  }
  if (fields.contains("unchanged")) {
    saved.group.index = raft::log_index{fields.at("unchanged").at("index").get<std::uint64_t>()};
    saved.group.term = raft::term{fields.at("unchanged").at("term").get<std::uint64_t>()};
    return copy_earlier();
  }
  part_ = codec::backup_part{};
  part_->group.id = raft::group_id{fields.value("id", std::uint64_t{0})};
  auto& own = part_->group.limits;
  if (fields.contains("size_max")) fields.at("size_max").get_to(own.size_max.emplace());
  if (fields.contains("write_rate_max")) {
    fields.at("write_rate_max").get_to(own.write_rate_max.emplace());
  }
  return {};
}

std::string backup_assembly::copy_earlier() {
  auto& saved = saved_.back();
  const auto known = order_.earlier.find(saved.group.name);
  if (!earlier_ || known == order_.earlier.end()) return malformed_stream;
  constexpr const char* changed = "the previous backup changed while it was read";
  for (;;) {
    const auto next = earlier_->next_group();
    if (!next || !*next) return changed;
    if ((*next)->name == saved.group.name) break;
  }
  for (auto why = write(writer_.begin_group(saved.group));;) {
    if (!why.empty()) return why;
    std::string records;
    const auto more =
        earlier_->next_records([&](const auto& r) { codec::append_record(records, r); });
    if (!more) return changed;
    if (!*more) break;
    why = write(writer_.records(records));
  }
  saved.records = earlier_->sum().records();
  saved.hash = earlier_->sum().hash();
  saved.is_unchanged = true;
  if (saved.hash != known->second.hash) return changed;
  return end_group(writer_.end_group(saved.records, saved.hash));
}

std::string backup_assembly::add_part(std::string_view bytes) {
  if (!part_) return malformed_stream;
  auto& saved = saved_.back();
  const auto frame = writer_.part(saved.group.name, bytes, *part_);
  if (!frame) return malformed_stream;
  if (!part_->is_last) return write(*frame);
  saved = {part_->group, part_->records, part_->hash, false, saved.is_of_kind};
  part_.reset();
  return end_group(*frame);
}

std::string backup_assembly::end_group(std::string_view last_bytes) {
  if (auto why = write(last_bytes); !why.empty()) return why;
  const auto& saved = saved_.back();
  if (shards_left_ == 0) {
    outcomes_.add(saved.group.name, outcome_, message_);
    if (saved.is_of_kind) of_kinds_.add(saved.group.name, outcome_, message_);
  } else if (--shards_left_ > 0) {
    return {};
  }
  kept_writer_ = writer_;
  kept_bytes_ = bytes_;
  order_.saved = saved_.size();
  return {};
}

bool backup_assembly::go_back() {
  if (bytes_ != kept_bytes_ && !output_.cut_to(kept_bytes_)) return false;
  writer_ = kept_writer_;
  bytes_ = kept_bytes_;
  saved_.resize(order_.saved);
  part_.reset();
  shards_left_ = 0;
  if (!order_.head) notes_.clear();
  return true;
}

std::string backup_assembly::write(std::string_view bytes) {
  bytes_ += bytes.size();
  return output_.write(bytes);
}

std::vector<std::string> backup_assembly::warnings() const {
  std::vector<std::string> all;
  all.reserve(notes_.size());
  for (const auto& [name, note] : notes_) all.push_back(note.warning);
  for (const auto outcome : {job_outcome::warned, job_outcome::failed}) {
    for (auto& line : outcomes_.lines(outcome)) all.push_back(std::move(line));
  }
  return all;
}

std::vector<std::string> backup_assembly::doubts() const {
  std::vector<std::string> all;
  for (const auto& [name, note] : notes_) {
    if (note.is_doubt) all.push_back(name);
  }
  for (const auto outcome : {job_outcome::warned, job_outcome::failed}) {
    for (auto& group : outcomes_.groups(outcome)) all.push_back(std::move(group));
  }
  return all;
}

}  // namespace troupe::groups
