#include "backup/backup_saver.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "actors/callback.hpp"
#include "backup/backup_survey.hpp"
#include "backup/cluster_survey.hpp"
#include "backup/directory_calls.hpp"
#include "backup/group_cut.hpp"
#include "backup/repetition.hpp"
#include "backup/rules/cut_rules.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/directory/quotas.hpp"
#include "codec/group_name.hpp"
#include "codec/release.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

/// Elections add entries without changing data. Beyond this many, comparing is not worthwhile.
constexpr std::uint64_t idle_entries_max = 100;
constexpr std::chrono::seconds level_timeout{2};
/// How often a backup starts over because a part of its cut is lost.
constexpr int lost_cuts_max = 2;

error try_again(const std::string& why) {
  return {error_code::no_leader, why + "; make the backup again", {}};
}

class backup_saver {
 public:
  backup_saver(node& on, durable::app_views& views, backup_order order, const backup_sink& sink)
      : node_(on), views_(views), order_(std::move(order)), sink_(sink) {}
  ~backup_saver() {
    actors::call_back([this] { drop_views(); });
  }
  backup_saver(const backup_saver&) = delete;
  backup_saver& operator=(const backup_saver&) = delete;

  error save() {
    if (order_.head && order_.head->cluster != node_.inside().facts->cluster) {
      return {error_code::unreachable, "this node is not of cluster " + order_.head->cluster, {}};
    }
    auto why = read_directory();
    if (order_.head) head_ = *order_.head;
    if (why.code == error_code::ok) why = order_.head ? resume() : plan();
    while (why.code == error_code::ok && order_.saved < head_.groups.size()) {
      const auto* const app = app_at(order_.saved);
      why = app != nullptr ? save_app(*app) : cut_ ? save_from_cut() : save_batch();
    }
    if (why.code != error_code::ok) return can_send_ ? explained(std::move(why)) : why;
    // The head is already sent, and must cover every state that follows it.
    if (recorded_level(static_cast<std::uint32_t>(agreed_level(node_))) > head_.level) {
      return try_again("the feature level rose during the backup");
    }
    return send_fields(job_message::end, {{"groups", head_.groups.size()}});
  }

 private:
  // ---- what to save ----------------------------------------------------------------------------

  /// Without a majority of the directory, this node's view of it is all that there is.
  error read_directory() {
    auto why = repeat([this] {
      is_directory_current_ = reaches_directory(node_);
      return is_directory_current_ ? catch_up_with_directory(node_) : error{};
    });
    if (why.code != error_code::ok && !may_pass(why)) return why;
    is_directory_current_ = is_directory_current_ && why.code == error_code::ok;
    directory_ = node_.inside().cluster->snapshot();
    return check_majority(is_directory_current_);
  }

  [[nodiscard]] error check_majority(bool is_current) const {
    if (is_current || !order_.needs_majority) return {};
    return {error_code::unreachable, "this node reaches no majority of the directory", {}};
  }

  /// Only the directory knows which apps and groups of kinds exist.
  error note_directory(bool is_current) {
    const bool is_needed =
        order_.selection.empty() || std::ranges::any_of(head_.apps, &codec::backup_app::is_kind);
    if (is_current || !is_needed || runs_without_directory()) return {};
    return send_note(
        {std::string(codec::directory_group_name), std::string(stale_directory_warning)});
  }

  /// Not only this node, which may have yet to join.
  [[nodiscard]] bool runs_without_directory() const {
    if (has_directory(node_) || head_.groups.empty()) return false;
    const auto id = placement::directory_group.value();
    auto seen = views_.ask_for_replicas({id});
    return seen && std::ranges::all_of((*seen)[id], [](const auto& r) { return r.applied == 0; });
  }

  /// The cut that another node has made is gone.
  error resume() {
    const bool is_open = order_.saved < head_.groups.size();
    return is_open && wants_cut() && durable::cluster_uses_channels(node_) ? restart() : error{};
  }

  error plan() {
    // In a cluster that has just started, the level would rise during the backup.
    static_cast<void>(
        repeat_for(std::min<std::chrono::milliseconds>(order_.timeout, level_timeout), [this] {
          return is_directory_current_ && is_level_rising(node_) ? try_again({}) : error{};
        }));
    surveyed_backup found;
    auto why = survey(found);
    if (why.code == error_code::ok) why = make_cut(found);
    // All apps are pinned first, because the head has their versions.
    for (const auto& app : head_.apps) {
      if (why.code != error_code::ok || app.shard_count <= 1) continue;
      if (why = pin(app); why.code != error_code::ok) break;
      const auto& view = of_apps_.at(app.name);
      std::ranges::find(found.survey.apps, app.name, &codec::backup_app::name)->version =
          view.version;
      if (std::ranges::all_of(view.holders, &raft::node_id::is_none)) {
        why = found.leave_out(app.name, order_.selection);
      }
    }
    if (why.code == error_code::ok) why = make_head(found.survey);
    // If this node was cut off meanwhile, it has taken groups for lost that another can save.
    if (auto cut_off = check_majority(reaches_directory(node_)); cut_off.code != error_code::ok) {
      return cut_off;
    }
    // Before the head, because a node that continues the backup does not know them.
    for (const auto& note : found.notes) {
      if (why.code == error_code::ok) why = send_note(note);
    }
    if (why.code == error_code::ok) why = note_directory(is_directory_current_);
    if (why.code != error_code::ok) return why;
    return send_fields(job_message::head, {{"head", encode_head(head_)}});
  }

  error survey(surveyed_backup& found) {
    auto why = obtain(
        found, [&] { return survey_for_backup(node_, views_, *directory_, order_.selection); });
    return why.code == error_code::ok ? make_head(found.survey) : why;
  }

  error make_head(const backup_survey& surveyed) {
    auto head = backup_contents(surveyed, order_.selection);
    if (!head) return {error_code::refused, head.error(), {}};
    head_ = *std::move(head);
    head_.cluster = node_.inside().facts->cluster;
    head_.program = codec::release_version();
    return {};
  }

  /// The app with several shards whose first shard has this position in the head, if any.
  [[nodiscard]] const codec::backup_app* app_at(std::size_t position) const {
    const auto found = std::ranges::find_if(head_.apps, [&](const auto& app) {
      return app.shard_count > 1 &&
             head_.groups[position] == codec::shard_group_name(app.name, 0, app.shard_count);
    });
    return found == head_.apps.end() ? nullptr : &*found;
  }

  /// A resharding makes a backup fail in many ways, such as with a group that no longer exists. So
  /// if one of its apps is being resharded, or has another count now, the error names that first.
  [[nodiscard]] error explained(error why) const {
    if (!directory_ || why.code == error_code::unreachable) return why;
    const auto now = node_.inside().cluster->snapshot();
    for (const auto& [name, attempt] : now->reshardings) {
      const auto* const before = placement::lookup(directory_->apps, name);
      const auto* const after = placement::lookup(now->apps, name);
      const bool is_wanted =
          order_.selection.empty() || std::ranges::count(order_.selection, name) > 0;
      if (before == nullptr || after == nullptr || !is_wanted) continue;
      const bool was_starting = std::ranges::any_of(attempt.shards, [&](const auto& shard) {
        const auto* const record = placement::lookup(directory_->groups, shard.id);
        return record != nullptr && !record->has_started();
      });
      const bool has_changed = was_starting || before->shard_count != after->shard_count;
      if (!attempt.is_in_progress() && !has_changed) continue;
      const auto advice =
          attempt.is_in_progress()
              ? " is being resharded. Wait for that, or end it with: troupectl app reshard " +
                    name + " --cancel"
              : " was just resharded; make the backup again";
      return {error_code::no_leader,
              ("app " + name).append(advice).append(" (").append(why.message).append(")"),
              {}};
    }
    return why;
  }

  // ---- apps with several shards ----------------------------------------------------------------

  /// If a shard stays without a leader, takes the best replicas, whose view has a warning.
  error pin(const codec::backup_app& app) {
    durable::app_view view;
    auto why = obtain(view, [&] { return views_.pin(app.name); });
    if (may_pass(why)) {
      if (why = check_majority(reaches_directory(node_)); why.code != error_code::ok) return why;
      why = obtain(view, [&] { return views_.pin_best_replicas(app.name); });
    }
    if (why.code != error_code::ok) {
      return {why.code, "app " + app.name + " was not saved: " + why.message, {}};
    }
    of_apps_[app.name] = view;
    if (view.holders.size() == app.shard_count) return {};
    return try_again("app " + app.name + " was just resharded");
  }

  /// Its shards belong together, so the loss of one holder takes a new view of all.
  error save_app(const codec::backup_app& app) {
    if (!of_apps_.contains(app.name)) {
      if (auto why = pin(app); why.code != error_code::ok) return why;
    }
    const auto view = of_apps_.at(app.name);
    if (view.version > app.version) return try_again("app " + app.name + " was just upgraded");
    auto why =
        send_fields(job_message::app,
                    {{"app", app.name}, {"held_ms", view.held.count()}, {"warning", view.warning}});
    for (std::uint32_t i = 0; why.code == error_code::ok && i < app.shard_count; ++i) {
      why = send_group(codec::shard_group_name(app.name, i, app.shard_count), view.name, i,
                       {.holder = view.holders[i]});
    }
    of_apps_.erase(app.name);
    views_.drop(view.name);
    if (why.code == error_code::ok) count_saved(app.shard_count);
    return may_read_again(why) ? send(job_message::again) : why;
  }

  // ---- groups with channels --------------------------------------------------------------------

  [[nodiscard]] bool wants_cut() const {
    return !has_given_up_cut_ && may_have_peers(order_.selection, head_.apps);
  }

  /// Without a cut, the backup goes on with a warning.
  error make_cut(surveyed_backup& found) {
    if (!wants_cut() || !(has_seen_channels_ || durable::cluster_uses_channels(node_))) return {};
    error unlisted;
    const auto list = [&]() -> raft::expected<cut_members, error> {
      is_directory_current_ = reaches_directory(node_) && catch_up_briefly();
      directory_ = node_.inside().cluster->snapshot();
      if (unlisted = survey(found); unlisted.code != error_code::ok) {
        return raft::unexpected(unlisted);
      }
      return cut_members{groups_in_cut(head_), directory_};
    };
    auto& cut =
        cut_.emplace(node_, views_, order_.timeout, [this] { return send(job_message::waiting); });
    const auto why = cut.make(groups_in_cut(head_), list);
    if (why.code == error_code::ok) return {};
    return unlisted.code != error_code::ok ? unlisted : give_up_cut(why);
  }

  [[nodiscard]] bool catch_up_briefly() const {
    const auto attempt = [this] { return catch_up_with_directory(node_, cut_patience); };
    return repeat_for(cut_patience, attempt).code == error_code::ok;
  }

  error give_up_cut(const error& why) {
    cut_.reset();
    has_given_up_cut_ = true;
    return send_note({std::string(channels_note_name),
                      std::string(uncut_warning).append(": ").append(why.message)});
  }

  /// The next batch. A group of a cut cannot be pinned again by itself.
  error save_from_cut() {
    if (!cut_) return {};
    auto batch = cut_->take_batch();
    batch_view_ = batch.pinned.view;
    auto lost = views_.fetch_first_parts(batch.pinned);
    batch_view_ = batch.pinned.view;
    if (lost.code == error_code::ok) {
      const auto end = order_.saved + batch.names.size();
      auto why = save_pinned(batch.names, std::move(batch.pinned));
      if (why.code != error_code::ok || order_.saved == end) return why;
      lost = {error_code::no_leader, head_.groups[order_.saved] + " could not be read", {}};
    }
    drop_batch_view();
    return ++lost_cuts_ <= lost_cuts_max ? restart() : give_up_cut(lost);
  }

  /// With a new head, because a group that was created meanwhile may have received messages.
  error restart() {
    drop_views();
    has_seen_channels_ = true;
    order_.head.reset();
    order_.saved = 0;
    order_.earlier.clear();
    failed_reads_ = 0;
    report_ = {};
    auto why = send(job_message::restart);
    if (why.code == error_code::ok) why = read_directory();
    return why.code == error_code::ok ? plan() : why;
  }

  // ---- all other groups ------------------------------------------------------------------------

  /// May end early, at a group that has to be pinned again.
  error save_batch() {
    std::vector<std::string> names;
    for (auto i = order_.saved; i < head_.groups.size() && names.size() < groups_per_batch; ++i) {
      names.push_back(head_.groups[i]);
    }
    durable::group_exports batch;
    auto why = obtain(batch, [&] {
      return views_.export_groups(names, patience_for_batch(order_.timeout, report_));
    });
    if (why.code != error_code::ok) return why;
    batch_view_ = batch.view;
    // The cluster's first message has been sent since the backup began.
    if (batch.uses_channels && wants_cut()) return restart();
    return save_pinned(names, std::move(batch));
  }

  error save_pinned(const std::vector<std::string>& names, durable::group_exports batch) {
    const auto first = order_.saved;
    auto why = check_majority(batch.is_directory_current);
    if (why.code == error_code::ok) why = note_directory(batch.is_directory_current);
    for (std::uint32_t i = 0;
         why.code == error_code::ok && i < names.size() && order_.saved == first + i; ++i) {
      why = save_exported(names[i], i, std::move(batch.groups[i]));
    }
    drop_batch_view();
    return why;
  }

  /// Counts the group as saved, unless it has to be pinned again.
  error save_exported(const std::string& group, std::uint32_t shard,
                      durable::group_export exported) {
    std::optional<codec::backup_group> same;
    if (const auto earlier = order_.earlier.extract(group); earlier && !exported.holder.is_none()) {
      bool has_lost_parts = false;
      same = unchanged(earlier.mapped(), shard, exported, has_lost_parts);
      if (!same && has_lost_parts && !cut_) return {};
      if (!same && has_lost_parts) exported.parts.clear();  // part 0 starts over
    }
    if (!exported.holder.is_none()) {
      auto why = send_group(group, batch_view_, shard, exported, same);
      if (may_read_again(why)) return send(job_message::again);
      if (!can_send_) return why;
      if (why.code != error_code::ok) exported = {job_outcome::failed, why.message};
    }
    if (exported.holder.is_none()) {
      if (!codec::is_of_kind(head_.apps, group)) {  // the file can leave out only a kind's group
        const auto cause = exported.message.empty() ? "it was removed" : exported.message;
        return {error_code::no_leader, "group " + group + " cannot be saved: " + cause, {}};
      }
      auto why = failed_reads_ > 0 ? send(job_message::again) : error{};
      if (why.code == error_code::ok) why = send_group(group, {}, shard, exported);
      if (why.code != error_code::ok) return why;
    }
    report_.add(group, exported.outcome, exported.message);
    count_saved(1);
    return {};
  }

  /// The group's index and term, if its state has the earlier hash, which only its last part shows.
  /// Adds the parts of a small group to `exported`, so that they need not be read again.
  std::optional<codec::backup_group> unchanged(const backup_order::earlier_state& earlier,
                                               std::uint32_t shard, durable::group_export& exported,
                                               bool& has_lost_parts) {
    constexpr std::size_t parts_of_small_group = 3;
    codec::backup_part seen;
    for (std::uint64_t number = 0; !seen.is_last; ++number) {
      has_lost_parts = number > exported.parts.size();  // the latest can be read again
      const auto part = part_of(batch_view_, shard, exported, number);
      if (!part || !read_part(*part, seen)) return std::nullopt;
      if (number == exported.parts.size() && number < parts_of_small_group) {
        exported.parts.push_back(*part);
      }
      if (seen.group.index.value() > earlier.index + idle_entries_max) return std::nullopt;
    }
    return seen.hash == earlier.hash ? std::optional(seen.group) : std::nullopt;
  }

  // ---- reading and sending ---------------------------------------------------------------------

  void count_saved(std::size_t groups) {
    order_.saved += groups;
    failed_reads_ = 0;
  }

  bool may_read_again(const error& why) {
    return why.code != error_code::ok && can_send_ && ++failed_reads_ < group_reads_max;
  }

  /// Does not copy or checksum a part that has records.
  static bool read_part(std::string_view part, codec::backup_part& seen) {
    constexpr char records = 'r';
    return part.starts_with(records) || codec::backup_writer().part({}, part, seen).has_value();
  }

  raft::expected<std::string, error> part_of(const std::string& view, std::uint32_t shard,
                                             const durable::group_export& exported,
                                             std::uint64_t number) {
    if (number < exported.parts.size()) return exported.parts[number];
    std::string bytes;
    auto why = obtain(bytes, [&] {
      auto part = views_.part(view, exported.holder, shard, number);
      if (part || placement::has(reached_nodes(node_), exported.holder)) return part;
      // Its view does not outlast a restart.
      return decltype(part)(raft::unexpected(error{error_code::refused, part.error().message, {}}));
    });
    if (why.code == error_code::ok) return bytes;
    if (can_send_ && why.code != error_code::storage_failed) why.code = error_code::no_leader;
    return raft::unexpected(std::move(why));
  }

  error send_group(const std::string& group, const std::string& view, std::uint32_t shard,
                   const durable::group_export& exported,
                   const std::optional<codec::backup_group>& same = std::nullopt) {
    nlohmann::json fields{{"group", group}};
    if (exported.outcome != job_outcome::done) {
      fields.update({{"outcome", name_of(exported.outcome)}, {"message", exported.message}});
    }
    if (!exported.id.is_none()) {
      fields["id"] = exported.id.value();
      const auto own = placement::stored_quota(*directory_, {}, exported.id);
      if (own.size_max) fields["size_max"] = *own.size_max;
      if (own.write_rate_max) fields["write_rate_max"] = *own.write_rate_max;
    }
    if (exported.holder.is_none()) fields["empty"] = true;
    if (same) fields["unchanged"] = {{"index", same->index.value()}, {"term", same->term.value()}};
    auto why = send_fields(job_message::group, fields);
    codec::backup_part seen{.is_last = same || exported.holder.is_none()};
    for (std::uint64_t number = 0; why.code == error_code::ok && !seen.is_last; ++number) {
      const auto part = part_of(view, shard, exported, number);
      if (!part) return {part.error().code, group + ": " + part.error().message, {}};
      if (!read_part(*part, seen)) {
        return {error_code::refused, group + ": a part is malformed", {}};
      }
      why = send(job_message::part, *part);
    }
    return why;
  }

  error send_note(const backup_note& note) {
    return send_fields(job_message::note,
                       {{"name", note.name}, {"warning", note.warning}, {"doubt", note.is_doubt}});
  }

  error send_fields(job_message kind, const nlohmann::json& fields) {
    return send(kind, fields.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
  }

  error send(job_message kind, std::string_view body = {}) {
    if (!can_send_) return sink_error_;
    keep_views();
    sink_error_ = sink_(kind, body);
    can_send_ = sink_error_.code == error_code::ok;
    return sink_error_;
  }

  void keep_views() {
    const auto now = std::chrono::steady_clock::now();
    if (now < kept_at_ + (durable::pinned_views::idle_timeout / 4)) return;
    kept_at_ = now;
    for (const auto& [app, view] : of_apps_) views_.keep(view.name);
    if (!batch_view_.empty()) views_.keep(batch_view_);
    if (cut_) cut_->keep();
  }

  void drop_batch_view() {
    if (!batch_view_.empty()) views_.drop(std::exchange(batch_view_, {}));
  }

  void drop_views() {
    for (const auto& [app, view] : std::exchange(of_apps_, {})) views_.drop(view.name);
    drop_batch_view();
    cut_.reset();
  }

  /// Each attempt begins with a message, so that none is made for a receiver that has gone.
  error repeat(const std::function<error()>& attempt) {
    return repeat_for(order_.timeout, [&] {
      auto why = send(job_message::waiting);
      return why.code == error_code::ok ? attempt() : why;
    });
  }

  template <class T, class Attempt>
  error obtain(T& value, const Attempt& attempt) {
    return repeat([&] {
      auto got = attempt();
      if (!got) return got.error();
      value = *std::move(got);
      return error{};
    });
  }

  node& node_;
  durable::app_views& views_;
  backup_order order_;  ///< its `saved` counts on
  const backup_sink& sink_;
  bool can_send_ = true;
  error sink_error_;
  std::shared_ptr<const placement::directory> directory_;  ///< when this node began
  bool is_directory_current_ = true;
  codec::backup_head head_;
  std::map<std::string, durable::app_view> of_apps_;  ///< pinned, and not sent yet
  std::string batch_view_;
  std::optional<group_cut> cut_;  ///< of the groups that are not sent yet
  bool has_seen_channels_ = false;
  bool has_given_up_cut_ = false;
  int lost_cuts_ = 0;
  std::chrono::steady_clock::time_point kept_at_ = std::chrono::steady_clock::now();
  int failed_reads_ = 0;  ///< of the next group or app
  job_report report_;
};

}  // namespace

error save_backup(node& on, durable::app_views& views, backup_order order,
                  const backup_sink& sink) {
  return backup_saver(on, views, std::move(order), sink).save();
}

}  // namespace troupe::groups
