#include "persistence/database/info_log.hpp"

#include <rocksdb/env.h>

#include <array>
#include <cstdarg>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <utility>

namespace troupe::persistence {
namespace {

class info_log final : public rocksdb::Logger {
 public:
  explicit info_log(std::string path)
      : rocksdb::Logger(rocksdb::WARN_LEVEL), path_(std::move(path)) {}

  /// The header is a dump of all options, which the OPTIONS file has as well.
  void LogHeader(const char* /*format*/, va_list /*values*/) override {}

  using rocksdb::Logger::Logv;
  void Logv(const char* format, va_list values) override {
    std::array<char, line_bytes_max> line{};
    if (std::vsnprintf(line.data(), line.size(), format, values) < 0) return;
    try {
      append(line.data());
    } catch (const std::bad_alloc&) {
      return;  // RocksDB is not exception-safe
    }
  }

 private:
  static constexpr std::size_t line_bytes_max = 2'048;
  static constexpr std::uintmax_t file_bytes_max = 1U << 20U;

  /// Lines are rare, so the file is opened for each: no state survives a failure.
  void append(const char* line) {
    const std::time_t now = std::time(nullptr);
    std::tm utc{};
    std::array<char, sizeof "2000-01-01T00:00:00Z "> time{};
    if (std::strftime(time.data(), time.size(), "%FT%TZ ", gmtime_r(&now, &utc)) == 0) return;
    const std::lock_guard lock(mutex_);
    std::error_code failed;
    if (std::filesystem::file_size(path_, failed) >= file_bytes_max && !failed) {
      std::filesystem::rename(path_, path_ + ".old", failed);
    }
    std::ofstream(path_, std::ios::app) << time.data() << line << '\n';
  }

  std::string path_;
  std::mutex mutex_;
};

}  // namespace

std::shared_ptr<rocksdb::Logger> make_info_log(const std::string& directory) {
  return std::make_shared<info_log>(directory + "/LOG");
}

}  // namespace troupe::persistence
