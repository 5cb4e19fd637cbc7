// What reading the value of a failed result throws.

#include <memory>
#include <string>
#include <variant>

#include "codec/applied_level.hpp"
#include "codec/feature.hpp"
#include "troupe/error.hpp"

namespace troupe {
namespace {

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

/// What a command throws may be stored, so its text must be the same on the replicas of an earlier
/// release, which does not name the error.
void report_missing_value(const error& why) {
  if (codec::supports(codec::applied_level(), codec::feature::named_missing_values)) {
    throw missing_value(why);
  }
}

}  // namespace troupe
