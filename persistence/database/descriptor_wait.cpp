#include "persistence/database/descriptor_wait.hpp"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <chrono>
#include <thread>
#include <utility>

#include "persistence/rocks_status.hpp"

namespace troupe::persistence {
namespace {

class waiting_files final : public rocksdb::FileSystemWrapper {
 public:
  waiting_files(rocksdb::Env& base, std::string directory, std::function<bool()> may_wait)
      : FileSystemWrapper(base.GetFileSystem()),
        prefix_(std::move(directory) + '/'),
        may_wait_(std::move(may_wait)) {}
  [[nodiscard]] const char* Name() const override { return "troupe.descriptor_wait"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    return open_to_write(path,
                         [&] { return target()->NewWritableFile(path, options, file, debug); });
  }
  rocksdb::IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* file,
                                       rocksdb::IODebugContext* debug) override {
    return open_to_write(path,
                         [&] { return target()->ReopenWritableFile(path, options, file, debug); });
  }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    const auto open = [&] { return target()->NewRandomAccessFile(path, options, file, debug); };
    if (path != last_written()) return open();
    last_written().clear();
    return retry(open);
  }

 private:
  /// By this thread.
  static std::string& last_written() {
    thread_local std::string path;
    return path;
  }

  /// Exports, and the table that write_table() prepares, are not part of the database.
  rocksdb::IOStatus open_to_write(const std::string& path,
                                  const std::function<rocksdb::IOStatus()>& open) const {
    if (!path.starts_with(prefix_) || path.ends_with(".new")) return open();
    last_written() = path;
    return retry(open);
  }

  rocksdb::IOStatus retry(const std::function<rocksdb::IOStatus()>& open) const {
    constexpr std::chrono::milliseconds pause{20};
    for (;; std::this_thread::sleep_for(pause)) {
      auto outcome = open();
      const auto text = outcome.ToString();
      if (text.find(no_descriptors_text) == std::string::npos) return outcome;
      if (!may_wait_()) return rocksdb::IOStatus::IOError(descriptor_wait_ended, text);
    }
  }

  std::string prefix_;
  std::function<bool()> may_wait_;
};

}  // namespace

std::unique_ptr<rocksdb::Env> with_descriptor_wait(rocksdb::Env& base, std::string directory,
                                                   std::function<bool()> may_wait) {
  return rocksdb::NewCompositeEnv(
      std::make_shared<waiting_files>(base, std::move(directory), std::move(may_wait)));
}

}  // namespace troupe::persistence
