// standard_output: buffers the output of commands and reports write errors. Independent of the
// content.
#pragma once

#include <array>
#include <streambuf>
#include <string>

namespace troupe::apps {

/// Replaces the buffer of std::cout during its lifetime. After a failed write, std::cout is no
/// longer good() and discards output. Commands that print a lot may stop then; the others continue.
class standard_output : public std::streambuf {
 public:
  standard_output();
  ~standard_output() override;
  standard_output(const standard_output&) = delete;
  standard_output& operator=(const standard_output&) = delete;

  /// Flushes the rest and returns the write error. Empty on success, or if the reader closed the
  /// pipe, as `head` does.
  std::string finish();

 protected:
  int_type overflow(int_type c) override;
  int sync() override;

 private:
  std::array<char, 8'192> buffer_{};
  std::streambuf* before_;
  int failed_with_ = 0;  ///< errno of the first write that failed
};

}  // namespace troupe::apps
