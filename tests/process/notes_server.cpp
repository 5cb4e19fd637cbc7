// A server with the kind `tenant`. A command appends a note, and a query returns all notes, each
// followed by ';'. The note that NOTES_FATAL names crashes the process.
//
// The releases' kinds-program.tar.xz and kinds-data.tar.xz have the same rows, so these must not
// change. tests/install/build_releases.sh also compiles this file against each release.
#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <troupe/processor.hpp>
#include <troupe/server.hpp>
#include <utility>

namespace {

const char* const fatal_note = std::getenv("NOTES_FATAL");

class notes : public troupe::processor {
 public:
  explicit notes(std::string name) : name_(std::move(name)) {}
  [[nodiscard]] std::string group() const override { return name_; }

  troupe::reply apply(const troupe::command& entry, troupe::state_batch& batch) override {
    if (fatal_note != nullptr && entry.data.view() == fatal_note) std::abort();
    batch.put("notes", batch.get("notes").value_or("").append(entry.data.view()) + ';');
    return troupe::reply::ok();
  }

  [[nodiscard]] troupe::reply query(std::string_view /*request*/,
                                    const troupe::state_view& view) const override {
    return troupe::reply::ok(view.get("notes").value_or(""));
  }

 private:
  std::string name_;
};

std::shared_ptr<troupe::processor> make_notes(const std::string& name) {
  return std::make_shared<notes>(name);
}

}  // namespace

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  troupe::server server(troupe::without_nacos);
  server.add_kind("tenant", make_notes, troupe::text_form{});
  return server.run(argc, argv);
}
