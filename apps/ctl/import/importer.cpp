#include "apps/ctl/import/importer.hpp"

#include <functional>
#include <mutex>
#include <thread>

#include "apps/ctl/import/accounts.hpp"
#include "apps/ctl/import/configs.hpp"
#include "apps/ctl/import/marks.hpp"
#include "apps/ctl/import/services.hpp"
#include "apps/ctl/import/worker_pool.hpp"

namespace troupe::apps::importing {
namespace {

/// Another round completes writes that a leader change interrupted, or that a follower rejected
/// because it had not yet applied an earlier write.
constexpr int rounds_max = 3;
/// Lists come from the endpoint's local state, which may be a heartbeat behind the leader.
constexpr std::chrono::milliseconds follower_delay{250};

class importer {
 public:
  importer(const server& nacos, const server& troupe, import_marks& marks,
           const import_options& options)
      : nacos_(nacos),
        troupe_(troupe),
        marks_(marks),
        options_(options),
        workers_{options.jobs},
        configs_{nacos, troupe, options.overwrites} {}

  import_result run() {
    choose_namespaces();
    // Troupe first, so that a missing token is reported before the long read of Nacos.
    found_ = read(troupe_);
    wanted_ = read(nacos_);
    withhold_placeholder_passwords(wanted_, found_);
    import_result result{compare(wanted_, found_), {}};
    for (int round = 0; round < rounds_max && !options_.checks_only; ++round) {
      mark_equal_items();
      if (!write_all(result.after.differences)) break;
      std::this_thread::sleep_for(follower_delay);
      found_ = read(troupe_);
      result.after = compare(wanted_, found_);
    }
    for (auto& d : result.after.differences) {
      if (rejections_.contains(d.which)) d.why = rejections_.at(d.which);
    }
    result.after.notes.merge(notes_);
    for (const auto& which : written_) ++result.written[which.what];
    return result;
  }

 private:
  [[nodiscard]] bool wants(const char* part) const {
    return options_.parts.empty() || options_.parts.contains(part);
  }

  void choose_namespaces() {
    namespaces_ = options_.namespaces;
    if (!namespaces_.empty()) return;
    namespaces_.insert(default_namespace);
    for (const auto* each : {&nacos_, &troupe_}) {
      const auto listed = read_namespaces(*each);
      for (const auto& entry : listed.items) namespaces_.insert(entry.first.name[0]);
    }
  }

  [[nodiscard]] inventory read(const server& from) const {
    auto all = wants("configs") || wants("services") ? read_namespaces(from) : inventory();
    std::erase_if(all.items,
                  [this](const auto& entry) { return !namespaces_.contains(entry.first.name[0]); });
    try {
      if (wants("users")) all.merge(read_accounts(from));
    } catch (const refused& why) {
      // Nacos before 1.2 has no accounts, and another authentication plugin may not list them.
      if (&from != &nacos_) throw;
      all.unreadable[{kind::user, {"*"}}] = why.what();
    }
    inventory listed;
    for (const auto& id : namespaces_) {
      if (wants("configs")) listed.merge(list_configs(from, id));
      if (wants("services")) listed.merge(list_services(from, id));
    }
    all.unreadable.merge(listed.unreadable);
    const std::vector<std::pair<item, record>> names(listed.items.begin(), listed.items.end());
    std::mutex guard;
    workers_.each(std::string("reading configurations and services of ") + from.name(),
                  names.size(), [&](std::size_t n) {
                    const auto& [which, r] = names[n];
                    auto part = which.what == kind::config ? read_config(from, which, r)
                                                           : read_service(from, which);
                    const std::lock_guard lock(guard);
                    all.merge(std::move(part));
                  });
    return all;
  }

  /// Also those that an interrupted import or an earlier release has written.
  void mark_equal_items() {
    marks_.load(wanted_);
    marks_.load(found_);
    for (const auto& [which, r] : wanted_.items) {
      const auto found = found_.items.find(which);
      if (found != found_.items.end() && found->second.compared == r.compared) {
        marks_.set(which, &r);
      }
    }
    store_marks();
  }

  void store_marks() {
    const item all{kind::user, {"*"}};
    notes_.erase(all);
    const auto why = marks_.store();
    if (why.empty()) return;
    notes_[all] =
        "the imported accounts and services were not recorded, so a repetition would "
        "bring back deleted ones. Finish any upgrade, and repeat the import now: " +
        why;
  }

  [[nodiscard]] bool is_changed_in_troupe(const difference& d) const {
    const auto& [what, name] = d.which;
    // That role comes with the user's password.
    if (what == kind::role && name[0] == administrator_role &&
        rejections_.contains({kind::user, {name[1]}})) {
      return true;
    }
    const auto found = found_.items.find(d.which);
    if (found == found_.items.end()) return marks_.is_changed_in_troupe(d, nullptr);
    if (what == kind::user && d.found == comparison_result::different) {
      // Earlier releases imported this well-known password.
      const auto& other = wanted_.items.at(d.which).other;
      const auto known = other.find("placeholder");
      if (known != other.end() && known->second == found->second.compared.at("hash")) return false;
    }
    return marks_.is_changed_in_troupe(d, &found->second);
  }

  /// Returns whether there was anything to write. Removals come last, in reverse order.
  bool write_all(const std::vector<difference>& differences) {
    std::map<kind, std::vector<difference>> writes;
    std::map<kind, std::vector<difference>, std::greater<>> removals;
    for (const auto& d : differences) {
      if (d.found != comparison_result::extra) {
        if (wanted_.items.contains(d.which)) writes[d.which.what].push_back(d);
      } else if (options_.prunes && wanted_.unreadable.empty()) {
        removals[d.which.what].push_back(d);
      } else if (options_.prunes) {
        rejections_[d.which] = "was not deleted, because some Nacos data could not be read";
      }
    }
    for (const auto& [what, all] : writes) write_each("writing ", what, all);
    for (const auto& [what, all] : removals) write_each("removing ", what, all);
    return !writes.empty() || !removals.empty();
  }

  void write_each(const std::string& verb, kind what, const std::vector<difference>& all) {
    std::vector<difference> due;
    for (const auto& d : all) {
      if (options_.overwrites || !is_changed_in_troupe(d)) {
        due.push_back(d);
      } else {
        rejections_[d.which] = "was last changed in Troupe; use --overwrite to replace it";
      }
    }
    std::mutex guard;
    workers_.each(verb + name_of(what) + 's', due.size(), [&](std::size_t n) {
      const auto& which = due[n].which;
      try {
        const auto note = write(due[n]);
        const std::lock_guard lock(guard);
        const bool removes = due[n].found == comparison_result::extra;
        marks_.set(which, removes ? nullptr : &wanted_.items.at(which));
        if (!note.empty()) notes_[which] = note;
        written_.insert(which);
        rejections_.erase(which);
      } catch (const refused& why) {
        const std::lock_guard lock(guard);
        rejections_[which] = why.what();
      }
    });
    store_marks();
  }

  /// Returns a note on what was left out, or an empty string.
  [[nodiscard]] std::string write(const difference& d) const {
    const bool removes = d.found == comparison_result::extra;
    const auto& r = (removes ? found_ : wanted_).items.at(d.which);
    switch (d.which.what) {
      case kind::name_space:
        write_namespace(troupe_, d, r);
        break;
      case kind::config:
        if (!removes) return configs_.copy(d.which, r);
        configs_.remove(d.which);
        break;
      case kind::beta:
        removes ? configs_.remove_beta(d.which) : configs_.copy_beta(d.which, r);
        break;
      case kind::service:
      case kind::cluster:
      case kind::instance:
        write_naming(troupe_, d, r);
        break;
      case kind::user:
      case kind::role:
      case kind::permission:
        write_account(troupe_, d, r);
        break;
    }
    return {};
  }

  const server& nacos_;
  const server& troupe_;
  import_marks& marks_;
  const import_options& options_;
  const worker_pool workers_;
  const config_copier configs_;
  std::set<std::string> namespaces_;
  inventory wanted_;  ///< of Nacos
  inventory found_;   ///< of Troupe
  std::set<item> written_;
  std::map<item, std::string> rejections_;
  std::map<item, std::string> notes_;
};

}  // namespace

raft::expected<import_result, failure> import_from(const source& from, const cluster_client& into,
                                                   const import_options& options) {
  try {
    server nacos(product::nacos, from.client, from.root);
    const server troupe(product::troupe, into);
    if (!from.user.empty()) nacos.sign_in(from.user, from.password);
    nacos.detect_api();
    import_marks marks(into);
    return importer(nacos, troupe, marks, options).run();
  } catch (const stopped& why) {
    return raft::unexpected<failure>({why.exit_code, why.what()});
  }
}

}  // namespace troupe::apps::importing
