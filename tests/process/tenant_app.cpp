// A server with the app `log`, which has a group for each tenant, and an ordinary app `plain`.
#include <stdexcept>
#include <string>
#include <troupe/actor.hpp>
#include <troupe/server.hpp>
#include <troupe/workflow.hpp>

namespace {

// clang-format off
struct append  { std::string text; TROUPE_FIELDS(append, text) };
struct length  { TROUPE_FIELDS(length) };
struct spoil   { TROUPE_FIELDS(spoil) };
struct archive { TROUPE_FIELDS(archive) };
struct upload  { TROUPE_FIELDS(upload) };
struct approve { TROUPE_FIELDS(approve) };
// clang-format on

struct partition {
  int count = 0;
  TROUPE_FIELDS(partition, count)
  TROUPE_SHARD_SEPARATOR("/")
  using api = troupe::list<append, length, spoil, archive>;
  using event = append;

  troupe::outcome<int> on(troupe::context& c, const append& m) {
    if (m.text == "spoilt") return troupe::reject("it is spoilt");
    c.publish(m);
    return ++count;
  }
  int on(const troupe::context& /*c*/, length /*m*/) const { return count; }
  void on(troupe::context& c, spoil /*m*/) { c.send<partition>(c.key(), append{"spoilt"}); }
  void on(troupe::context& c, archive /*m*/) { c.effect(upload{}); }
};

struct review {
  TROUPE_FIELDS(review)
  TROUPE_SHARD_SEPARATOR("/")
  using signals = troupe::list<approve>;

  static std::string run(troupe::workflow& w, const append& draft) {
    w.signal<approve>().get();
    return draft.text;
  }
};

void fail_to_upload(const upload& /*e*/, const troupe::attempt& /*a*/) {
  throw std::runtime_error("the archive is down");
}

}  // namespace

int main(int argc, char** argv) {
  troupe::app log("log");
  log.actors<partition>().workflows<review>().effect<upload>(fail_to_upload).shard_per_tenant();
  return troupe::server{troupe::without_nacos}
      .add(log)
      .add(troupe::app("plain").actors<partition>().effect<upload>(fail_to_upload))
      .run(argc, argv);
}
