// Both stores survive a lack of file descriptors, at whichever open it begins.
#include <rocksdb/env.h>

#include <atomic>
#include <catch2/catch.hpp>
#include <climits>
#include <future>
#include <thread>

#include "persistence/log_store.hpp"
#include "persistence/state_store.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::persistence::descriptor_wait_test {
namespace {

constexpr raft::group_id group{7};
const auto voters = raft::make_configuration({raft::node_id{1}});

class scarce_env final : public rocksdb::EnvWrapper {
 public:
  scarce_env() : EnvWrapper(rocksdb::Env::Default()) {}

  /// After `skipped` opens, the next `count` fail.
  void fail(int skipped, int count) {
    skipped_ = skipped;
    count_ = count;
  }
  [[nodiscard]] int failures() const { return failures_; }

  rocksdb::Status NewWritableFile(const std::string& path,
                                  std::unique_ptr<rocksdb::WritableFile>* file,
                                  const rocksdb::EnvOptions& options) override {
    return fails() ? failure() : target()->NewWritableFile(path, file, options);
  }
  rocksdb::Status ReopenWritableFile(const std::string& path,
                                     std::unique_ptr<rocksdb::WritableFile>* file,
                                     const rocksdb::EnvOptions& options) override {
    return fails() ? failure() : target()->ReopenWritableFile(path, file, options);
  }
  rocksdb::Status NewRandomAccessFile(const std::string& path,
                                      std::unique_ptr<rocksdb::RandomAccessFile>* file,
                                      const rocksdb::EnvOptions& options) override {
    return fails() ? failure() : target()->NewRandomAccessFile(path, file, options);
  }
  rocksdb::Status NewDirectory(const std::string& path,
                               std::unique_ptr<rocksdb::Directory>* file) override {
    return fails() ? failure() : target()->NewDirectory(path, file);
  }

 private:
  bool fails() { return skipped_-- <= 0 && count_-- > 0; }
  rocksdb::Status failure() {
    ++failures_;
    return rocksdb::Status::IOError("While open a file", "Too many open files in system");
  }

  std::atomic<int> skipped_{0};
  std::atomic<int> count_{0};
  std::atomic<int> failures_{0};
};

struct scarce_state {
  explicit scarce_state(std::uint64_t table_bytes_min = 1U << 20U) {
    state_store_options options{directory.path() + "/state"};
    options.env = &env;
    options.write_table_bytes_min = table_bytes_min;
    store = state_store::open(options).value();
    state = store->open_group(group, voters).value();
  }
  void apply(std::uint64_t index) const {
    const auto write = state->begin();
    write->put(std::to_string(index), "v");
    REQUIRE(write->commit({raft::log_index{index}, raft::term{1}, {}}).ok());
  }

  scratch_directory directory;
  scarce_env env;
  std::unique_ptr<state_store> store;
  std::shared_ptr<group_state> state;
};

/// Calls `run` with the number of opens that succeed, until it has had no failure.
void for_each_open(const std::function<int(int)>& run) {
  int skipped = 0;
  while (run(skipped) > 0) REQUIRE(++skipped < 50);
  CHECK(skipped >= 3);
}

void succeeds_if_repeated(const std::function<status()>& operation) {
  auto done = operation();
  if (done.code() == status_code::lacking) done = operation();
  INFO(done.message());
  REQUIRE(done.ok());
}

}  // namespace

TEST_CASE("the state stays writable whichever open of a flush gets no descriptor") {
  const std::uint64_t table_bytes_min = GENERATE(1U, 1U << 20U);
  for_each_open([&](int skipped) {
    scarce_state s(table_bytes_min);
    s.env.fail(skipped, 1);
    s.apply(1);
    succeeds_if_repeated([&] { return s.store->flush(); });
    s.env.fail(0, 0);
    s.apply(2);
    REQUIRE(s.store->flush().ok());
    CHECK(s.state->view()->get("1") == "v");
    return s.env.failures();
  });
}

TEST_CASE("a snapshot can be installed again whichever open gets no descriptor") {
  const scarce_state from;
  from.apply(5);
  int exports = 0;
  for_each_open([&](int skipped) {
    scarce_state to(1);  // as tables, which needs the most descriptors
    to.apply(1);
    REQUIRE(to.store->flush().ok());
    to.env.fail(skipped, 1);
    succeeds_if_repeated([&] {
      const auto path = to.directory.path() + "/" + std::to_string(++exports);
      REQUIRE(from.store->export_snapshot(group, path));
      return to.store->install_snapshot(group, path);
    });
    to.env.fail(0, 0);
    CHECK(to.store->flush().ok());
    return to.env.failures();
  });
}

TEST_CASE("a flush that waits for a descriptor lets reads pass, and ends when the store closes") {
  scarce_state s;
  s.apply(1);
  s.env.fail(GENERATE(0, 1, 2), INT_MAX);
  auto flushed = std::async(std::launch::async, [&] { return s.store->flush(); });
  while (s.env.failures() < 3) {
    REQUIRE(flushed.wait_for(std::chrono::milliseconds{5}) == std::future_status::timeout);
  }
  CHECK(s.state->view()->get("1") == "v");
  s.store->begin_closing();
  CHECK(flushed.get().code() == status_code::lacking);
}

TEST_CASE("a closing store does not read a whole state") {
  const scarce_state s;
  s.apply(1);
  REQUIRE(s.store->content_of(group));
  s.store->begin_closing();
  CHECK_FALSE(s.store->content_of(group));
}

TEST_CASE("the log stays writable whichever open of a new segment gets no descriptor") {
  for_each_open([](int skipped) {
    const scratch_directory directory;
    scarce_env env;
    log_store_options options;
    options.path = directory.path() + "/log";
    options.env = &env;
    options.segment_bytes = 1;
    auto log = log_store::open(options).value();
    REQUIRE(log->load(group, voters));
    raft::write vote;
    vote.hard = raft::hard_state{raft::term{3}, {}};
    const group_write one{group, &vote};
    env.fail(skipped, 1);
    succeeds_if_repeated([&] { return log->append({&one, 1}); });
    env.fail(0, 0);
    log.reset();
    CHECK(log_store::open(options).value()->load(group, voters)->hard == *vote.hard);
    return env.failures();
  });
}

}  // namespace troupe::persistence::descriptor_wait_test
