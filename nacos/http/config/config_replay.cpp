// Replays changes from another server with their original time and author, for troupectl import.
// They are ordinary log entries with timestamps in the past.
#include <algorithm>

#include "nacos/http/config/config_handler.hpp"
#include "nacos/http/config/config_transfer.hpp"
#include "processors/md5.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;

config_read<std::string> replayed_entry(const request& r, const config_parameters& p,
                                        processors::stamp stamp) {
  const auto time_ms = read_config_number(p, "time");
  if (!time_ms) return raft::unexpected(time_ms.error());
  stamp.proposer_ms = std::min(stamp.proposer_ms, *time_ms);
  const cfg::source by{p.text("src_ip"), p.text("src_user")};
  if (r.method == "DELETE") {
    const auto key = read_config_key(p);
    if (!key) return raft::unexpected(key.error());
    return cfg::encode(cfg::remove{*key, by, stamp});
  }
  auto what = validate_publication(read_publication(r, p));
  if (!what) return raft::unexpected(config_refusal(p.dialect(), what.error()));
  const auto md5 = processors::md5_hex(what->content);
  // Nacos with an encryption plugin returns the plaintext with the digest of the ciphertext.
  if (!what->encrypted_key.empty() && p.text("md5") != md5) {
    return raft::unexpected(config_invalid(
        p.dialect(),
        "the configuration is encrypted but was exported as plaintext; publish it with a client "
        "that encrypts"));
  }
  what->md5 = md5;
  if (what->type.empty()) what->type = cfg::type_default;
  what->app_name = what->app_name.value_or("");
  what->source = by;
  what->stamp = stamp;
  return cfg::encode(*what);
}

}  // namespace

void replay_config_change(config_centre& centre, const exchange_ptr& call,
                          const config_parameters& p) {
  auto entry = replayed_entry(call->request(), p, centre.next_stamp());
  if (!entry) return call->respond(entry.error());
  centre.propose(caller_of(call, p.dialect()), std::move(*entry),
                 [call](const cfg::write_reply& reply) {
                   call->respond(config_answer(config_dialect::v1, reply.done));
                 });
}

}  // namespace troupe::http
