// open_file: owns a file descriptor and closes it on destruction. Independent of the content.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "persistence/status.hpp"

namespace troupe::persistence {

class open_file {
 public:
  open_file() = default;
  /// Takes the result of open(), even a failure.
  explicit open_file(int number) : number_(number) {}
  ~open_file();
  open_file(open_file&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  open_file& operator=(open_file&& other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  open_file(const open_file&) = delete;
  open_file& operator=(const open_file&) = delete;

  [[nodiscard]] bool valid() const { return number_ >= 0; }
  [[nodiscard]] int number() const { return number_; }

  /// Writes everything, retrying short writes. `path` is used in error messages.
  [[nodiscard]] status write(std::string_view content, const std::string& path) const;

 private:
  int number_ = -1;
};

}  // namespace troupe::persistence
