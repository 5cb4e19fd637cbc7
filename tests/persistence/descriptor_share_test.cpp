#include "persistence/descriptor_share.hpp"

#include <sys/resource.h>

#include <catch2/catch.hpp>

using namespace troupe::persistence;

namespace {

/// Sets the process's open file limit for its lifetime.
class open_files_max {
 public:
  explicit open_files_max(rlim_t files) {
    getrlimit(RLIMIT_NOFILE, &before_);
    const rlimit now{files, before_.rlim_max};
    REQUIRE(setrlimit(RLIMIT_NOFILE, &now) == 0);
  }
  ~open_files_max() { setrlimit(RLIMIT_NOFILE, &before_); }
  open_files_max(const open_files_max&) = delete;
  open_files_max& operator=(const open_files_max&) = delete;

 private:
  rlimit before_{};
};

constexpr descriptor_use uses[] = {
    descriptor_use::http_connections, descriptor_use::peer_connections,
    descriptor_use::grpc_connections, descriptor_use::state_tables, descriptor_use::health_checks};

}  // namespace

TEST_CASE("the shares of the open file limit leave a reserve for the log") {
  for (const rlim_t files : {200, 256, 1'024, 4'096}) {
    const open_files_max limit(files);
    std::size_t given = 0;
    for (const auto use : uses) given += descriptor_share(use);
    CHECK(given + descriptors_kept <= files);
    CHECK(given > files / 2);
  }
}

TEST_CASE("every share is at least 1 under the smallest limit") {
  const open_files_max limit(10);
  for (const auto use : uses) CHECK(descriptor_share(use) == 1);
}
