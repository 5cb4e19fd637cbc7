#include "codec/missing_value.hpp"

#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "troupe/error.hpp"

namespace troupe {
namespace {

thread_local bool are_missing_values_unnamed = false;

class missing_value : public std::bad_variant_access {
 public:
  explicit missing_value(const error& why)
      : text_(std::make_shared<const std::string>(
            "the result has no value: " + std::string(name_of(why.code)) + ": " + why.message)) {}
  [[nodiscard]] const char* what() const noexcept override { return text_->c_str(); }

 private:
  std::shared_ptr<const std::string> text_;  ///< copying an exception must not throw
};

}  // namespace

void report_missing_value(const error& why) {
  if (!are_missing_values_unnamed) throw missing_value(why);
}

codec::unnamed_missing_values::unnamed_missing_values(bool activates)
    : before_(std::exchange(are_missing_values_unnamed, activates)) {}

codec::unnamed_missing_values::~unnamed_missing_values() {
  are_missing_values_unnamed = before_;
}

}  // namespace troupe
