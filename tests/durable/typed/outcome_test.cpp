#include <any>
#include <catch2/catch.hpp>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <troupe/outcome.hpp>
#include <vector>

namespace typed_tests::outcomes {

using troupe::outcome;

struct converts_to_anything {
  template <class T>
  operator T() const {
    return T(7);
  }
};

static_assert(!std::is_convertible_v<std::string_view, outcome<std::string>>);
static_assert(!std::is_convertible_v<int, outcome<std::vector<int>>>);
static_assert(!std::is_convertible_v<outcome<int>, outcome<std::optional<int>>>);

TEST_CASE("an outcome accepts whatever converts implicitly to its value") {
  CHECK([]() -> outcome<std::string> { return "ok"; }().value() == "ok");
  CHECK_FALSE([]() -> outcome<std::optional<int>> { return std::nullopt; }().value());
  CHECK([]() -> outcome<std::optional<int>> { return 3; }().value() == 3);
  const outcome<std::shared_ptr<const int>> shared = std::make_unique<int>(4);
  CHECK(**shared == 4);
}

TEST_CASE("an outcome does not take an error, a copy or a conversion to itself for a value") {
  outcome<std::any> rejected = troupe::reject("no");
  CHECK_FALSE(outcome<std::any>(rejected));
  troupe::response_of<std::any> response{rejected, 1};
  CHECK_FALSE(outcome<std::any>(response));
  const outcome<int> converted = converts_to_anything();
  CHECK(*converted == 7);
}

}  // namespace typed_tests::outcomes
