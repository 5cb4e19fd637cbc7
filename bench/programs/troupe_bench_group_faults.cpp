// troupe-bench-group-faults: creates, writes and removes the groups of examples/tenants on five
// processes, under kills, partitions, moves and restores. After each round, every group must have
// its acknowledged notes once and in order, and nothing of an earlier group with its name.
//
//   troupe-bench-group-faults TENANTS TROUPECTL [ROUNDS [SEED]]
#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <iostream>
#include <map>
#include <optional>
#include <random>
#include <sstream>
#include <thread>

#include "troupe/processes.hpp"
#include "troupe/session.hpp"

namespace {

using namespace std::chrono_literals;
using troupe::error_code;
using troupe::testing::processes;

constexpr int node_count = 5;
constexpr int writer_count = 6;
constexpr int tenants_per_writer = 3;
constexpr int rounds_per_restore = 5;

struct note {
  std::string text;
  bool is_acknowledged = false;  ///< otherwise its outcome is unknown
};

struct tenant {
  std::string name;
  troupe::group handle;
  bool exists = false;
  std::vector<note> notes{};
  std::optional<troupe::session> session{};
  std::optional<troupe::session> former_session{};  ///< with a group that was removed
};

struct counts {
  std::atomic<std::uint64_t> created{0};
  std::atomic<std::uint64_t> removed{0};
  std::atomic<std::uint64_t> written{0};
  std::atomic<std::uint64_t> unknown{0};
  std::atomic<std::uint64_t> notes{0};
};

void require(bool holds, const std::string& otherwise) {
  if (!holds) throw std::runtime_error(otherwise);
}

template <class Attempt>
void insist(const std::string& what, const Attempt& attempt) {
  const auto end = std::chrono::steady_clock::now() + 3min;
  for (;; std::this_thread::sleep_for(50ms)) {
    const troupe::error why = attempt();
    if (why.code == error_code::ok) return;
    require(std::chrono::steady_clock::now() < end, what + " fails: " + why.message);
  }
}

void write(tenant& t, bool in_session, counts& total) {
  if (in_session && !t.session) {
    if (const auto opened = troupe::session::open(t.handle).get()) t.session = *opened;
    return;
  }
  const auto text = std::to_string(++total.notes);
  auto sent = in_session ? t.session->propose(text) : t.handle.propose(text, {2s, {}});
  const auto done = sent.get();
  const auto code = done ? error_code::ok : done.error().code;
  require(code != error_code::unknown_group, t.name + " exists, but a write finds no such group");
  if (code != error_code::ok && code != error_code::outcome_unknown) return;
  t.notes.push_back({text, code == error_code::ok});
  ++(code == error_code::ok ? total.written : total.unknown);
}

void step(tenant& t, troupe::group_catalog& catalog, std::mt19937_64& random, counts& total) {
  if (!t.exists) {
    require(!t.handle.propose("late", {1s, {}}).get(), t.name + " takes a write after its removal");
    insist("creating " + t.name, [&] { return catalog.create_group(t.name).get(); });
    t.exists = true;
    ++total.created;
    if (t.former_session) static_cast<void>(t.former_session->propose("former", {1s, {}}).get());
  } else if (random() % 16 == 0) {
    insist("removing " + t.name, [&] {
      const auto why = catalog.remove_group(t.name).get();
      return why.code == error_code::unknown_group ? troupe::error{} : why;
    });
    t = {t.name, t.handle, false, {}, {}, t.session};
    ++total.removed;
  } else {
    write(t, random() % 2 == 0, total);
  }
}

void verify(const tenant& t) {
  std::string stored;
  bool exists = false;
  insist("reading " + t.name, [&] {
    const auto read = t.handle.query("").get();
    exists = read.has_value();
    if (read) stored = read->data.view();
    return read || read.error().code == error_code::unknown_group ? troupe::error{} : read.error();
  });
  require(exists == t.exists, t.name + (exists ? " has come back" : " is lost"));
  std::map<std::string, bool> unseen;
  for (const auto& each : t.notes) unseen[each.text] = each.is_acknowledged;
  std::uint64_t last = 0;
  std::istringstream lines(stored);
  for (std::string text; std::getline(lines, text);) {
    const auto known = unseen.extract(text);
    require(!known.empty(), t.name + " has the note '" + text + "' twice, or from another group");
    if (!known.mapped()) continue;
    require(std::exchange(last, std::stoull(text)) < std::stoull(text), t.name + " is reordered");
  }
  for (const auto& [text, is_acknowledged] : unseen) {
    require(!is_acknowledged, t.name + " has lost the note " + text);
  }
}

class run {
 public:
  run(const std::string& program, std::string troupectl, std::uint64_t seed)
      : troupectl_(std::move(troupectl)),
        random_(seed),
        cluster_(program, "tenant",
                 {node_count, 1, 3, seed, {"--election-timeout-ms", "500"}, 2s}) {
    for (int i = 0; i < writer_count * tenants_per_writer; ++i) {
      const auto name = "tenant:" + std::to_string(i);
      tenants_.push_back({name, cluster_.group(name)});
    }
  }
  ~run() { ::unlink(backup_.c_str()); }
  run(const run&) = delete;
  run& operator=(const run&) = delete;

  void round(int number) {
    const bool restores = number % rounds_per_restore == 0;
    const auto saved = tenants_;
    if (restores) insist("the backup", [&] { return ctl({"backup", backup_}); });
    work_under_faults();
    if (restores) restore(saved);
    for (const auto& each : tenants_) verify(each);
    std::cout << "round " << number << ": " << total_.created << " created, " << total_.removed
              << " removed, " << total_.written << " writes acknowledged, " << total_.unknown
              << " with an unknown outcome, " << moves_ << " moves requested" << std::endl;
  }

 private:
  int any_node() { return 1 + static_cast<int>(random_() % node_count); }

  void work_under_faults() {
    std::atomic<bool> is_over{false};
    std::vector<std::future<void>> writers;
    writers.reserve(writer_count);
    for (std::size_t w = 0; w < writer_count; ++w) {
      writers.push_back(std::async(std::launch::async, [&, w, seed = random_()] {
        for (std::mt19937_64 own(seed); !is_over; std::this_thread::sleep_for(5ms)) {
          auto& mine = tenants_[(w * tenants_per_writer) + (own() % tenants_per_writer)];
          step(mine, catalog_, own, total_);
        }
      }));
    }
    const std::shared_ptr<void> ends_writers(nullptr, [&](void*) { is_over = true; });
    for (int i = 0; i < 3; ++i) {
      const auto group = "tenant:" + std::to_string(random_() % tenants_.size());
      const auto from = std::to_string(any_node());
      const auto to = std::to_string(any_node());
      const auto moved = ctl({"group", "move", group, "--from", from, "--to", to});
      moves_ += moved.code == error_code::ok ? 1 : 0;
    }
    cluster_.random_faults(4s);
    cluster_.heal();
    is_over = true;
    for (auto& writer : writers) writer.get();
  }

  void restore(const std::vector<tenant>& saved) {
    insist("the restore", [&] { return ctl({"restore", backup_, "--replace"}); });
    for (std::size_t i = 0; i < saved.size(); ++i) {
      auto& t = tenants_[i];
      if (saved[i].exists) t = {t.name, t.handle, true, saved[i].notes};
    }
  }

  troupe::error ctl(std::vector<std::string> arguments) {
    std::string endpoints;
    for (int id = 1; id <= node_count; ++id) {
      endpoints += (id > 1 ? "," : "") + cluster_.http_address(id);
    }
    arguments.insert(arguments.begin(), {troupectl_, "--endpoints", endpoints});
    std::vector<char*> words;
    words.reserve(arguments.size() + 1);
    for (auto& word : arguments) words.push_back(word.data());
    words.push_back(nullptr);
    posix_spawn_file_actions_t quiet;
    posix_spawn_file_actions_init(&quiet);
    posix_spawn_file_actions_addopen(&quiet, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    if (arguments[3] == "group") posix_spawn_file_actions_adddup2(&quiet, 1, STDERR_FILENO);
    pid_t child = 0;
    const int failed = posix_spawn(&child, words[0], &quiet, nullptr, words.data(), environ);
    posix_spawn_file_actions_destroy(&quiet);
    int status = 0;
    require(failed == 0 && waitpid(child, &status, 0) == child, "cannot run " + troupectl_);
    return status == 0 ? troupe::error{} : troupe::error{error_code::refused, "see above", {}};
  }

  const std::string troupectl_;
  const std::string backup_ = std::filesystem::temp_directory_path() /
                              ("troupe-group-faults-" + std::to_string(getpid()));
  std::mt19937_64 random_;
  processes cluster_;
  troupe::group_catalog& catalog_ = cluster_.catalog();
  std::vector<tenant> tenants_;
  counts total_;
  int moves_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> given(argv + 1, argv + argc);
  if (given.size() < 2 || given.size() > 4) {
    std::cerr << "usage: troupe-bench-group-faults TENANTS TROUPECTL [ROUNDS [SEED]]\n";
    return 2;
  }
  try {
    run whole(given[0], given[1], given.size() > 3 ? std::stoull(given[3]) : 1);
    const int rounds = given.size() > 2 ? std::stoi(given[2]) : 50;
    for (int number = 1; number <= rounds; ++number) whole.round(number);
  } catch (const std::exception& failed) {
    std::cerr << "troupe-bench-group-faults: " << failed.what() << '\n';
    return 1;
  }
  return 0;
}
