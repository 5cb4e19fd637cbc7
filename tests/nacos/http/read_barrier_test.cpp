// Which reads share a check. The test runs the posted work and completes the checks.
#include "nacos/operations/read_barrier.hpp"

#include <catch2/catch.hpp>
#include <deque>
#include <utility>

namespace read_barrier_test {

using namespace troupe;

namespace {

class posting_exchange final : public http::exchange {
 public:
  [[nodiscard]] const http::request& request() const override { return request_; }
  void respond(http::response) override {}
  void post(std::function<void()> work) override { posted_.push_back(std::move(work)); }

  void run() {
    for (; !posted_.empty(); posted_.pop_front()) posted_.front()();
  }

 private:
  http::request request_;
  std::deque<std::function<void()>> posted_;
};

struct shared_checks {
  /// Each read is named by a letter, which is recorded when the read continues.
  void read(std::string_view names) {
    for (const char name : names) {
      barrier.await(call, [this, name](bool ok, auto) { (ok ? passed : failed) += name; });
    }
    call->run();
  }
  void complete(bool ok) {
    REQUIRE(checks.size() == 1);
    std::exchange(checks, {}).front()(ok);
    call->run();
  }

  std::string passed;
  std::string failed;
  std::shared_ptr<posting_exchange> call = std::make_shared<posting_exchange>();
  std::vector<std::function<void(bool)>> checks;
  http::read_barrier barrier{[this](auto done) { checks.push_back(std::move(done)); }, 3};
};

}  // namespace

TEST_CASE_METHOD(shared_checks, "a read joins only a check that starts after it arrived") {
  read("ab");
  read("cd");
  CHECK(passed.empty());
  complete(true);
  CHECK(passed == "ab");
  complete(true);
  CHECK(passed == "abcd");
  CHECK(checks.empty());
  read("e");
  complete(true);
  CHECK(passed == "abcde");
}

TEST_CASE_METHOD(shared_checks, "a failed check releases all waiting reads, and none passes") {
  read("a");
  read("b");
  complete(false);
  CHECK(failed == "ab");
  read("c");
  complete(true);
  CHECK(passed == "c");
}

TEST_CASE_METHOD(shared_checks, "a read beyond the barrier's limit continues without passing") {
  read("abcd");
  CHECK(failed == "d");
  complete(true);
  CHECK(passed == "abc");
}

TEST_CASE_METHOD(shared_checks, "a dropped check drops its reads and does not block later ones") {
  read("a");
  read("b");
  checks.clear();
  CHECK(call.use_count() == 1);
  read("c");
  complete(true);
  CHECK(passed == "c");
}

}  // namespace read_barrier_test
