// A server whose kind `tenant` misbehaves on request. While the file that the variable BROKEN names
// exists, the factory throws for the keys that start with "throws", and does not return for those
// that start with "hangs". The processor throws for the command "throw", rejects "invalid" and
// "overloaded" with those codes, and obeys "write N MiB",
// "allocate 4 GiB [slowly] [in small blocks]" and "keep 400 MiB". The group `formless` has no text
// form, and that of the kind `garbled` throws for every response.
//
// The kind `records` stores each command. "clear" erases them all, "clear in a second" lets them
// expire, and a command that starts with "lie" only claims to free space. One that starts with
// "hoard" is stored again by each expiry, without end.
#include <sys/mman.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <new>
#include <stdexcept>
#include <thread>
#include <troupe/server.hpp>
#include <vector>

namespace {

constexpr std::chrono::milliseconds slow_unwinding{500};

/// Unlike malloc(), this never succeeds with memory that the process already has.
void take_address_space(std::size_t bytes) {
  if (::mmap(nullptr, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED) {
    throw std::bad_alloc();
  }
}

class thrower final : public troupe::processor {
 public:
  [[nodiscard]] std::string group() const override { return "formless"; }
  troupe::reply apply(const troupe::command& entry, troupe::state_batch& batch) override {
    if (entry.data.view() == "throw") throw std::runtime_error("a bug");
    if (entry.data.view() == "invalid") {
      auto rejection = troupe::reply::refused("that is no command");
      rejection.code = troupe::error_code::invalid_argument;
      return rejection;
    }
    if (entry.data.view() == "overloaded") {
      auto rejection = troupe::reply::refused("it is too busy");
      rejection.code = troupe::error_code::overloaded;
      return rejection;
    }
    if (entry.data.view().starts_with("write ") && entry.data.view().ends_with(" MiB")) {
      const std::string mebibyte(1U << 20U, 'x');
      const int count = std::stoi(std::string(entry.data.view().substr(6)));
      for (int i = 0; i < count; ++i) batch.put("large", mebibyte);
    }
    if (entry.data.view().starts_with("allocate 4 GiB")) {
      const std::size_t block_bytes =
          entry.data.view().ends_with("small blocks") ? 12'000 : 1 << 20;
      std::vector<std::string> blocks((std::size_t{4} << 30U) / block_bytes);
      try {
        for (auto& block : blocks) block.reserve(block_bytes);
      } catch (const std::bad_alloc&) {
        if (entry.data.view().contains("slowly")) std::this_thread::sleep_for(slow_unwinding);
        throw;
      }
    }
    if (entry.data.view() == "keep 400 MiB") take_address_space(400U << 20U);
    batch.put(to_string(entry.index), entry.data.view());
    return troupe::reply::ok();
  }
  [[nodiscard]] troupe::reply query(std::string_view /*request*/,
                                    const troupe::state_view& /*view*/) const override {
    return troupe::reply::ok();
  }
};

class records final : public troupe::processor, public troupe::timed {
 public:
  troupe::reply apply(const troupe::command& entry, troupe::state_batch& batch) override {
    const auto text = entry.data.view();
    if (text == "clear") {
      clear(batch);
    } else if (text == "clear in a second") {
      batch.put("due", std::to_string(entry.time.time_since_epoch().count() + 1'000));
    } else if (text.starts_with("hoard")) {
      batch.put("hoard", text);
      batch.put("due", "1");
    } else {
      batch.put(to_string(entry.index), text);
    }
    return troupe::reply::ok();
  }
  [[nodiscard]] troupe::reply query(std::string_view /*request*/,
                                    const troupe::state_view& view) const override {
    bool is_empty = true;
    view.scan({}, {}, [&](std::string_view, std::string_view) { return is_empty = false; });
    return troupe::reply::ok(is_empty ? "empty" : "has records");
  }
  [[nodiscard]] bool frees_space(std::string_view command) const override {
    return command.starts_with("clear") || command.starts_with("lie");
  }
  [[nodiscard]] std::optional<troupe::time_point> next_due(
      const troupe::state_view& view) const override {
    const auto due = view.get("due");
    if (!due) return std::nullopt;
    return troupe::time_point(std::chrono::milliseconds(std::stoll(*due)));
  }
  void expire(const troupe::command& entry, troupe::state_batch& batch) override {
    if (const auto hoard = batch.get("hoard")) {
      batch.put(to_string(entry.index), *hoard);
    } else {
      clear(batch);
    }
  }

 private:
  static void clear(troupe::state_batch& batch) {
    batch.scan({}, {}, [&](std::string_view key, std::string_view) {
      batch.erase(key);
      return true;
    });
  }
};

bool is_broken() {
  const char* const file = std::getenv("BROKEN");
  return file != nullptr && std::filesystem::exists(file);
}

std::shared_ptr<troupe::processor> make_thrower(const std::string& group) {
  if (group.starts_with("tenant:throws") && is_broken()) throw std::runtime_error("no licence");
  while (group.starts_with("tenant:hangs") && is_broken()) {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  return std::make_shared<thrower>();
}

}  // namespace

int main(int argc, char** argv) {
  troupe::server server(troupe::without_nacos);
  server.add(std::make_shared<thrower>());
  server.add_kind("tenant", make_thrower, troupe::text_form{.help = "any text"});
  server.add_kind(
      "records", [](const std::string&) { return std::make_shared<records>(); },
      troupe::text_form{});
  const auto garble = [](std::string_view) -> std::string { throw std::runtime_error("garbled"); };
  server.add_kind("garbled", make_thrower,
                  troupe::text_form{.show_command_answer = garble, .show_query_answer = garble});
  return server.run(argc, argv);
}
