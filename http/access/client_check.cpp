#include "http/access/client_check.hpp"

#include <utility>

namespace troupe::http {

namespace {

/// As over HTTP, a temporary failure is reported as retriable.
error told(const denial& why) {
  const bool may_retry = why.status != 403;
  return {may_retry ? error_code::overloaded : error_code::refused, why.text, {}};
}

}  // namespace

actors::client_check administrators_only(std::shared_ptr<authenticator> who) {
  return [who = std::move(who)](const codec::credentials& said, const std::string& address,
                                std::function<void(error)> done) {
    auto judge = [who, done = std::move(done)](const authenticator::user_or_denial& user) {
      if (!user) return done(told(user.error()));
      if (who->accounts().is_administrator(*user)) return done({error_code::ok, *user, {}});
      done({error_code::refused, "authorization failed!", {}});
    };
    if (said.secret.empty()) {
      return judge(raft::unexpected(
          denial{403, "clients must authenticate with a user and password, or a token"}));
    }
    if (said.user.empty()) return judge(who->by_token(said.secret));
    who->by_password(said.user, said.secret, std::move(judge), address);
  };
}

}  // namespace troupe::http
