// A server whose kind `tenant` misbehaves on request. While the file that the variable BROKEN names
// exists, the factory throws for the keys that start with "throws", and does not return for those
// that start with "hangs". The processor throws for the command "throw", and obeys "write 600 MiB"
// and "allocate 4 GiB". The group `formless` has no text form, and that of the kind `garbled`
// throws for every response.
//
// The kind `records` stores each command. "clear" erases them all, "clear in a second" lets them
// expire, and a command that starts with "lie" only claims to free space.
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <stdexcept>
#include <thread>
#include <troupe/server.hpp>
#include <vector>

namespace {

class thrower final : public troupe::processor {
 public:
  [[nodiscard]] std::string group() const override { return "formless"; }
  troupe::reply apply(const troupe::command& entry, troupe::state_batch& batch) override {
    if (entry.data.view() == "throw") throw std::runtime_error("a bug");
    if (entry.data.view() == "write 600 MiB") {
      const std::string mebibyte(1U << 20U, 'x');
      for (int i = 0; i < 600; ++i) batch.put("large", mebibyte);
    }
    if (entry.data.view() == "allocate 4 GiB") {
      std::vector<std::string> blocks(4096);
      for (auto& block : blocks) block.reserve(1U << 20U);
    }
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
      expire(entry, batch);
    } else if (text == "clear in a second") {
      batch.put("due", std::to_string(entry.time.time_since_epoch().count() + 1'000));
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
  void expire(const troupe::command& /*entry*/, troupe::state_batch& batch) override {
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
