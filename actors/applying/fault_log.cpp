#include "actors/applying/fault_log.hpp"

#include <fcntl.h>
#include <link.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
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

signal_safe_line fault_line(std::string_view word, raft::group_id group, entry_id at,
                            std::uint64_t detail) noexcept {
  signal_safe_line line;
  line << word << " " << group.value() << " " << at.index.value() << " " << at.term.value() << " "
       << detail << "\n";
  return line;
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
        struct stat file {};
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
  rewrite();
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
  if (word == crash_word && detail == identity_.program) {
    auto& record = crashes_[group][at];
    record = {std::min(record.count + 1, crashes_to_suspend), std::nullopt};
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

void fault_log::rewrite() const {
  if (path_.empty()) return;
  std::string text;
  for (const auto& [group, entries] : crashes_) {
    for (const auto& [at, record] : entries) {
      for (std::uint32_t i = 0; i < record.count; ++i) {
        text += fault_line(crash_word, group, at, identity_.program).text();
      }
      if (record.suspended_with) {
        text += fault_line(suspended_word, group, at, *record.suspended_with).text();
      }
    }
  }
  for (const auto& [group, fault] : differences_) {
    text += fault_line(data_word, group, fault.at, static_cast<unsigned>(fault.state)).text();
  }
  if (text.empty()) {
    ::unlink(path_.c_str());
  } else if (const auto written = persistence::replace_file(path_, text); !written.ok()) {
    log_warning("{}", written.message());
  }
}

void fault_log::record_crash(raft::group_id group, entry_id at) const noexcept {
  append_line(path_, fault_line(crash_word, group, at, identity_.program));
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
  if (record.count < crashes_to_suspend) return false;
  if (!record.suspended_with) {
    record.suspended_with = identity_.settings;
    append_or_warn(path_, fault_line(suspended_word, group, at, identity_.settings));
  }
  return record.suspended_with == identity_.settings;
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
  if (crashes_.erase(group) + differences_.erase(group) > 0) rewrite();
}

}  // namespace troupe::actors
