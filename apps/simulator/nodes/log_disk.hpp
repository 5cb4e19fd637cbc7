// log_disk: the files of a simulated node's log, in memory, on a disk that can stop taking writes.
#pragma once

#include <rocksdb/env.h>

#include <memory>
#include <string>
#include <utility>

namespace troupe::simulated {

class log_disk final : public rocksdb::EnvWrapper {
 public:
  log_disk() : rocksdb::EnvWrapper(rocksdb::NewMemEnv(Default())), memory_(target()) {}

  /// Unless it is OK, new files and appends fail with it, and change nothing.
  rocksdb::Status fault;

  rocksdb::Status NewWritableFile(const std::string& path,
                                  std::unique_ptr<rocksdb::WritableFile>* opened,
                                  const rocksdb::EnvOptions& options) override {
    if (!fault.ok()) return fault;
    auto outcome = target()->NewWritableFile(path, opened, options);
    if (outcome.ok()) *opened = std::make_unique<file>(std::move(*opened), *this);
    return outcome;
  }

 private:
  class file final : public rocksdb::WritableFileWrapper {
   public:
    file(std::unique_ptr<rocksdb::WritableFile> inner, const log_disk& disk)
        : rocksdb::WritableFileWrapper(inner.get()), inner_(std::move(inner)), disk_(disk) {}

    using rocksdb::WritableFileWrapper::Append;
    rocksdb::Status Append(const rocksdb::Slice& data) override {
      return disk_.fault.ok() ? inner_->Append(data) : disk_.fault;
    }

   private:
    std::unique_ptr<rocksdb::WritableFile> inner_;
    const log_disk& disk_;
  };

  std::unique_ptr<rocksdb::Env> memory_;
};

}  // namespace troupe::simulated
