#include "backup/scratch_states.hpp"

#include <rocksdb/db.h>

#include <filesystem>
#include <utility>

#include "persistence/database/rocks_database.hpp"
#include "persistence/database/rocks_pointer.hpp"
#include "persistence/database/state_keys.hpp"

namespace troupe::groups {

class scratch_states::state final : public state_batch {
 public:
  state(scratch_states& all, std::size_t number)
      : all_(all), prefix_(std::to_string(number) + '/') {
    unlogged_.disableWAL = true;
  }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    std::string value;
    if (!is_usable() || !check(all_.database_->Get({}, whole(key), &value))) return std::nullopt;
    return value;
  }

  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    if (!is_usable()) return;
    const auto end = persistence::end_of_prefix(whole(prefix));
    const rocksdb::Slice bound(end);
    rocksdb::ReadOptions options;
    options.iterate_upper_bound = &bound;
    const std::unique_ptr<rocksdb::Iterator> at(all_.database_->NewIterator(options));
    at->Seek(whole(std::max(prefix, from)));
    while (at->Valid() && is_usable() &&
           visit(at->key().ToStringView().substr(prefix_.size()), at->value().ToStringView())) {
      at->Next();
    }
    check(at->status());
  }

  void put(std::string_view key, std::string_view value) override {
    if (is_usable()) check(all_.database_->Put(unlogged_, whole(key), value));
  }

  void erase(std::string_view key) override {
    if (is_usable()) check(all_.database_->Delete(unlogged_, whole(key)));
  }

 private:
  [[nodiscard]] std::string whole(std::string_view key) const { return prefix_ + std::string(key); }

  [[nodiscard]] bool is_usable() const {
    if (all_.is_cancelled_()) check(rocksdb::Status::Aborted("the node is stopping"));
    return all_.status_.ok();
  }

  bool check(const rocksdb::Status& done) const {
    if (!done.ok() && !done.IsNotFound() && all_.status_.ok()) {
      all_.status_ = {persistence::status_code::io_error, done.ToString()};
    }
    return done.ok();
  }

  scratch_states& all_;
  std::string prefix_;
  rocksdb::WriteOptions unlogged_;
};

scratch_states::scratch_states(std::string path, std::function<bool()> is_cancelled)
    : directory_(std::move(path)), is_cancelled_(std::move(is_cancelled)) {
  constexpr int open_files_max = 64;  // the node needs the other descriptors
  rocksdb::Options options;
  persistence::set_common_options(options);
  options.create_if_missing = true;
  options.error_if_exists = true;
  options.avoid_flush_during_shutdown = true;
  options.max_open_files = open_files_max;
  persistence::rocks_pointer opened = nullptr;
  const auto done = rocksdb::DB::Open(options, directory_, &opened);
  database_ = persistence::take_database(opened);
  if (!done.ok()) status_ = {persistence::status_code::io_error, done.ToString()};
}

scratch_states::~scratch_states() {
  database_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

state_batch& scratch_states::add() {
  return *states_.emplace_back(std::make_unique<state>(*this, states_.size()));
}

}  // namespace troupe::groups
