#include "persistence/segments/sized_log_files.hpp"

#include <fcntl.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <string>
#include <utility>

#include "persistence/open_file.hpp"

namespace troupe::persistence {
namespace {

using rocksdb::FSWritableFile;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

/// How far ahead a file has its size; so often the size is written after all.
constexpr std::uint64_t step_bytes = 4U << 20U;

/// A sync of blocks that were only reserved also writes metadata. So a window is filled with zeros
/// first, unless the one before took fewer appends: then writing each block twice costs more.
constexpr std::uint64_t window_bytes = 512U << 10U;
constexpr std::uint64_t window_appends_min = 32;
/// Linux caches the bytes of one write as a unit, and every later sync visits all of that unit.
constexpr std::size_t zeros_bytes = 16U << 10U;
static_assert(step_bytes % window_bytes == 0 && window_bytes % zeros_bytes == 0);

bool is_log(const std::string& path) {
  constexpr std::string_view ending = ".segment";
  return path.size() > ending.size() &&
         path.compare(path.size() - ending.size(), ending.size(), ending) == 0;
}

class sized_file final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  sized_file(std::unique_ptr<FSWritableFile>&& file, const std::string& path)
      : FSWritableFileOwnerWrapper(std::move(file)),
        sized_by_(::open(path.c_str(), O_WRONLY | O_CLOEXEC)) {}

  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    make_room(data.size());
    return FSWritableFileOwnerWrapper::Append(data, options, debug);
  }
  IOStatus Append(const Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& verification,
                  IODebugContext* debug) override {
    make_room(data.size());
    return FSWritableFileOwnerWrapper::Append(data, options, verification, debug);
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    // What stays behind the end, should this fail, is zeros as after a crash.
    if (sized_ > written_) static_cast<void>(!::ftruncate(sized_by_.number(), to_offset(written_)));
    return FSWritableFileOwnerWrapper::Close(options, debug);
  }

 private:
  static off_t to_offset(std::uint64_t bytes) { return static_cast<off_t>(bytes); }

  void make_room(std::uint64_t bytes) {
    written_ += bytes;
    if (sized_by_.valid() && written_ >= sized_) grow();
    ++window_appends_;
    if (!sized_by_.valid() || written_ <= window_end_) return;
    window_end_ = (written_ / window_bytes + 1) * window_bytes;
    if (std::exchange(window_appends_, 0) >= window_appends_min) write_zeros();
  }

  /// From the end of this append to the end of the window. A failure only makes syncs slower.
  void write_zeros() const {
    static constexpr std::array<char, zeros_bytes> zeros{};
    for (auto at = written_; at < window_end_;) {
      const auto count = zeros_bytes - at % zeros_bytes;
      if (::pwrite(sized_by_.number(), zeros.data(), count, to_offset(at)) < 0) return;
      at += count;
    }
  }

  void grow() {
    const auto wanted = (written_ / step_bytes + 1) * step_bytes;
    if (::fallocate(sized_by_.number(), 0, 0, to_offset(wanted)) == 0) {
      sized_ = wanted;
    } else {
      sized_by_ = open_file();
    }
  }

  open_file sized_by_;  ///< not valid: the file grows as it is written
  std::uint64_t written_ = 0;
  std::uint64_t sized_ = 0;
  std::uint64_t window_end_ = 0;
  std::uint64_t window_appends_ = 0;
};

class file_system final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  [[nodiscard]] const char* Name() const override { return "troupe.sized_log_files"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<FSWritableFile>* file, IODebugContext* debug) override {
    auto made = FileSystemWrapper::NewWritableFile(path, options, file, debug);
    if (made.ok() && is_log(path)) *file = std::make_unique<sized_file>(std::move(*file), path);
    return made;
  }
};

}  // namespace

rocksdb::Env* sized_log_files() {
  static const auto env =
      rocksdb::NewCompositeEnv(std::make_shared<file_system>(rocksdb::FileSystem::Default()));
  return env.get();
}

}  // namespace troupe::persistence
