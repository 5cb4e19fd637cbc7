// A line is `WORD GROUP INDEX TERM DETAIL`, in decimal. Those for crash, hang and query end with
// the percent-encoded `TYPE/KEY` and handler, if there is one.
//
//   WORD        records                                   DETAIL
//   crash       a crash at that entry                     process_identity::program
//   hang        an abandoned handler                      likewise
//   query       a crash in a query at that applied index  likewise
//   suspended   a replica that is suspended there         process_identity::settings
//   data        a problem with the replica's data         its replica_state; 0 once resolved
#include "actors/applying/fault_log.hpp"

#include <fcntl.h>
#include <link.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <sstream>
#include <string_view>
#include <utility>

#include "actors/applying/signal_safe_line.hpp"
#include "actors/logging.hpp"
#include "codec/checksum.hpp"
#include "persistence/durable_file.hpp"

namespace troupe::actors {
namespace {

constexpr std::string_view crash_word = "crash";
constexpr std::string_view suspended_word = "suspended";
constexpr std::string_view data_word = "data";
constexpr std::string_view hang_word = "hang";
constexpr std::string_view query_word = "query";

signal_safe_line fault_line(std::string_view word, raft::group_id group, entry_id at,
                            std::uint64_t detail, std::string_view actor = {},
                            std::string_view handler = {}) noexcept {
  signal_safe_line line;
  line << word << " " << group.value() << " " << at.index.value() << " " << at.term.value() << " "
       << detail;
  if (!actor.empty()) line << " " << actor << " " << handler;
  return line << "\n";
}

bool append_line(const std::string& path, const signal_safe_line& line) noexcept {
  if (path.empty()) return true;
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
  if (file < 0) return false;
  const bool is_written = line.write_to(file);
  ::close(file);
  return is_written;
}

void append_or_warn(const std::string& path, const signal_safe_line& line) {
  if (append_line(path, line)) return;
  log_warning("cannot write {}; after a restart the fault must be detected again", path);
}

/// The linker's build ID, which is a hash of the code; empty if the object has none.
std::string_view build_id_of(const dl_phdr_info& object) {
  const auto padded = [](std::size_t bytes) { return (bytes + 3) & ~std::size_t{3}; };
  for (std::size_t i = 0; i < object.dlpi_phnum; ++i) {
    const auto& segment = object.dlpi_phdr[i];
    if (segment.p_type != PT_NOTE || segment.p_align != 4) continue;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as integers
    const auto* notes = reinterpret_cast<const char*>(object.dlpi_addr + segment.p_vaddr);
    for (std::size_t at = 0; at + sizeof(ElfW(Nhdr)) <= segment.p_memsz;) {
      const auto* note = reinterpret_cast<const ElfW(Nhdr)*>(notes + at);
      const auto data = at + sizeof(*note) + padded(note->n_namesz);
      if (note->n_type == NT_GNU_BUILD_ID) return {notes + data, note->n_descsz};
      at = data + padded(note->n_descsz);
    }
  }
  return {};
}

std::uint64_t program_hash() {
  std::string all;
  dl_iterate_phdr(
      [](dl_phdr_info* object, std::size_t, void* text) {
        auto& out = *static_cast<std::string*>(text);
        const auto id = build_id_of(*object);
        out += id;
        const char* path = *object->dlpi_name == '\0' ? "/proc/self/exe" : object->dlpi_name;
        struct stat file{};
        if (id.empty() && ::stat(path, &file) == 0) {
          out += std::to_string(file.st_size) + " " + std::to_string(file.st_mtime);
        }
        return 0;
      },
      &all);
  return codec::checksum64(all);
}

std::uint64_t settings_hash() {
  // systemd changes these at every start.
  constexpr std::array<std::string_view, 4> volatile_variables{
      "INVOCATION_ID=", "JOURNAL_STREAM=", "SYSTEMD_EXEC_PID=", "WATCHDOG_PID="};
  const auto arguments = persistence::read_file("/proc/self/cmdline");
  std::uint64_t sum = arguments ? codec::checksum64(*arguments) : 0;
  for (char* const* each = environ; each != nullptr && *each != nullptr; ++each) {
    const std::string_view variable(*each);
    const auto is_it = [&](std::string_view name) { return variable.starts_with(name); };
    if (std::ranges::none_of(volatile_variables, is_it)) sum += codec::checksum64(variable);
  }
  return sum;
}

}  // namespace

process_identity identity_of_this_process() {
  return {program_hash(), settings_hash()};
}

fault_log::fault_log(std::string path, process_identity identity)
    : path_(std::move(path)), identity_(identity) {
  const auto text = persistence::read_file(path_);
  if (!text) return;
  std::istringstream lines(*text);
  // A last line without a newline is truncated.
  for (std::string line; std::getline(lines, line) && !lines.eof();) read_line(line);
  rewrite_or_warn();
}

void fault_log::read_line(const std::string& line) {
  std::istringstream fields(line);
  std::string word;
  std::array<std::uint64_t, 4> numbers{};
  if (!(fields >> word >> numbers[0] >> numbers[1] >> numbers[2] >> numbers[3])) return;
  const raft::group_id group{numbers[0]};
  const entry_id at{raft::log_index{numbers[1]}, raft::term{numbers[2]}};
  const auto detail = numbers[3];
  const auto is = [detail](codec::replica_state s) { return detail == static_cast<unsigned>(s); };
  handler_name in;
  fields >> in.actor >> in.handler;
  if ((word == crash_word || word == hang_word) && detail == identity_.program) {
    auto& record = crashes_[group][at];
    const bool is_hang = word == hang_word;
    record = {std::min(record.count + (is_hang ? 0 : 1), crashes_to_suspend), std::nullopt,
              std::move(in), is_hang};
  } else if (word == query_word && detail == identity_.program) {
    auto& record = queries_[group][in.actor];
    record = {std::min(record.count + 1, crashes_to_suspend), at.index, std::move(in.handler)};
    has_queries_ = true;
  } else if (word == suspended_word && crashes_.contains(group) && crashes_[group].contains(at)) {
    crashes_[group][at].suspended_with = detail;
  } else if (word == data_word && is(codec::replica_state::diverged)) {
    differences_[group] = {codec::replica_state::diverged, at};
  } else if (word == data_word && is(codec::replica_state::no_majority)) {
    differences_[group] = {codec::replica_state::no_majority, at};
  } else if (word == data_word) {
    differences_.erase(group);
  }
}

persistence::status fault_log::rewrite() const {
  if (path_.empty()) return {};
  std::string text;
  for (const auto& [group, entries] : crashes_) {
    for (const auto& [at, record] : entries) {
      const auto& [actor, handler] = record.in;
      for (std::uint32_t i = 0; i < record.count; ++i) {
        text += fault_line(crash_word, group, at, identity_.program, actor, handler).text();
      }
      if (record.has_hung) {
        text += fault_line(hang_word, group, at, identity_.program, actor, handler).text();
      }
      if (record.suspended_with) {
        text += fault_line(suspended_word, group, at, *record.suspended_with).text();
      }
    }
  }
  for (const auto& [group, by_actor] : queries_) {
    for (const auto& [actor, record] : by_actor) {
      const auto line =
          fault_line(query_word, group, {record.applied}, identity_.program, actor, record.handler);
      for (std::uint32_t i = 0; i < record.count; ++i) text += line.text();
    }
  }
  for (const auto& [group, fault] : differences_) {
    text += fault_line(data_word, group, fault.at, static_cast<unsigned>(fault.state)).text();
  }
  if (!text.empty()) return persistence::replace_file(path_, text);
  if (::unlink(path_.c_str()) == 0 || errno == ENOENT) return {};
  return persistence::system_failure("delete", path_);
}

void fault_log::rewrite_or_warn() const {
  if (const auto written = rewrite(); !written.ok()) log_warning("{}", written.message());
}

void fault_log::record_crash(raft::group_id group, entry_id at,
                             const handler_site* in) const noexcept {
  append_line(path_, in == nullptr
                         ? fault_line(crash_word, group, at, identity_.program)
                         : fault_line(crash_word, group, at, identity_.program,
                                      in->actor_text().text(), in->handler_text().text()));
}

void fault_log::record_hang(raft::group_id group, entry_id at, const handler_name& in) {
  const std::scoped_lock lock(guard_);
  auto& record = crashes_[group][at];
  record = {record.count, identity_.settings, in, true};
  append_or_warn(path_, fault_line(hang_word, group, at, identity_.program, in.actor, in.handler));
  append_or_warn(path_, fault_line(suspended_word, group, at, identity_.settings));
}

handler_name fault_log::handler_at(raft::group_id group, entry_id at) const {
  const std::scoped_lock lock(guard_);
  const auto entries = crashes_.find(group);
  const bool is_known = entries != crashes_.end() && entries->second.contains(at);
  return is_known ? entries->second.at(at).in : handler_name{};
}

std::map<entry_id, std::uint32_t> fault_log::crashes(raft::group_id group) const {
  const std::scoped_lock lock(guard_);
  std::map<entry_id, std::uint32_t> counts;
  if (const auto found = crashes_.find(group); found != crashes_.end()) {
    for (const auto& [at, record] : found->second) counts.emplace(at, record.count);
  }
  return counts;
}

bool fault_log::suspends(raft::group_id group, entry_id at) {
  const std::scoped_lock lock(guard_);
  const auto entries = crashes_.find(group);
  if (entries == crashes_.end() || !entries->second.contains(at)) return false;
  auto& record = entries->second.at(at);
  if (record.count < crashes_to_suspend && !record.has_hung) return false;
  if (!record.suspended_with) {
    record.suspended_with = identity_.settings;
    append_or_warn(path_, fault_line(suspended_word, group, at, identity_.settings));
  }
  return record.suspended_with == identity_.settings;
}

void fault_log::record_query_crash(raft::group_id group, raft::log_index applied,
                                   const handler_site& in) const noexcept {
  append_line(path_, fault_line(query_word, group, {applied}, identity_.program,
                                in.actor_text().text(), in.handler_text().text()));
}

void fault_log::reject_queries(raft::group_id group, raft::log_index applied,
                               const handler_name& in) {
  const std::scoped_lock lock(guard_);
  auto& record = queries_[group][in.actor];
  const auto line =
      fault_line(query_word, group, {applied}, identity_.program, in.actor, in.handler);
  for (auto count = record.count; count < crashes_to_suspend; ++count) append_or_warn(path_, line);
  record = {crashes_to_suspend, applied, in.handler};
  has_queries_ = true;
}

std::vector<handler_name> fault_log::rejected_queries(raft::group_id group) const {
  std::vector<handler_name> rejected;
  if (!has_queries_) return rejected;
  const std::scoped_lock lock(guard_);
  if (const auto found = queries_.find(group); found != queries_.end()) {
    for (const auto& [actor, record] : found->second) {
      if (record.count == crashes_to_suspend) rejected.push_back({actor, record.handler});
    }
  }
  return rejected;
}

void fault_log::allow_queries(raft::group_id group, const std::string& actor,
                              raft::log_index index) {
  const std::scoped_lock lock(guard_);
  const auto found = queries_.find(group);
  if (found == queries_.end() || !found->second.contains(actor)) return;
  if (index <= found->second.at(actor).applied) return;
  found->second.erase(actor);
  rewrite_or_warn();
}

void fault_log::record_difference(raft::group_id group, const replica_fault& fault) {
  const std::scoped_lock lock(guard_);
  if (fault.state != codec::replica_state::healthy) {
    differences_[group] = fault;
  } else if (differences_.erase(group) == 0) {
    return;
  }
  append_or_warn(path_, fault_line(data_word, group, fault.at, static_cast<unsigned>(fault.state)));
}

replica_fault fault_log::difference(raft::group_id group) const {
  const std::scoped_lock lock(guard_);
  const auto found = differences_.find(group);
  return found == differences_.end() ? replica_fault{} : found->second;
}

void fault_log::forget(raft::group_id group) {
  const std::scoped_lock lock(guard_);
  if (crashes_.erase(group) + differences_.erase(group) + queries_.erase(group) > 0) {
    rewrite_or_warn();
  }
}

persistence::status fault_log::forget_compacted(
    const std::map<raft::group_id, raft::log_index>& firsts) {
  const std::scoped_lock lock(guard_);
  for (auto& [group, entries] : crashes_) {
    const auto first = firsts.find(group);
    if (first == firsts.end()) continue;
    entries.erase(entries.begin(), entries.lower_bound(entry_id{.index = first->second}));
  }
  return rewrite();
}

}  // namespace troupe::actors
