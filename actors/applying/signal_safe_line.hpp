// signal_safe_line: a short line of text that a signal handler may build and write. It allocates
// nothing; text beyond its capacity is dropped.
#pragma once

#include <unistd.h>

#include <array>
#include <charconv>
#include <cstdint>
#include <string_view>

namespace troupe::actors {

class signal_safe_line {
 public:
  signal_safe_line& operator<<(std::string_view part) noexcept {
    size_ += part.copy(bytes_.data() + size_, bytes_.size() - size_);
    return *this;
  }
  signal_safe_line& operator<<(std::uint64_t number) noexcept {
    std::array<char, 20> digits{};
    const char* end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
    return *this << std::string_view(digits.data(), static_cast<std::size_t>(end - digits.data()));
  }

  [[nodiscard]] std::string_view text() const noexcept { return {bytes_.data(), size_}; }
  [[nodiscard]] bool write_to(int file) const noexcept {
    return ::write(file, bytes_.data(), size_) == static_cast<ssize_t>(size_);
  }

 private:
  std::array<char, 2048> bytes_{};  ///< an actor's key takes up to 768
  std::size_t size_ = 0;
};

}  // namespace troupe::actors
