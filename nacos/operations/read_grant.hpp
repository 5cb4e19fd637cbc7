// read_grant: the account behind a subscription, which is checked again before each push.
// nacos/behaviour#authentication. Independent of transports and of what is pushed.
//
// Thread-safe and immutable.
#pragma once

#include <memory>
#include <string>

#include "http/access/credential.hpp"

namespace troupe::http {

class read_grant {
 public:
  /// `checked` is from exchange::signed_in(). If it is null, nothing is granted.
  read_grant(std::shared_ptr<const account_table> accounts,
             const std::shared_ptr<const credential>& checked);

  [[nodiscard]] const std::string& user() const { return credential_.user; }
  /// It outlasts the token's lifetime, because a Nacos client that only receives pushes does not
  /// send its renewed token.
  [[nodiscard]] bool is_valid() const { return !credential_.is_revoked(*accounts_); }
  [[nodiscard]] bool covers(const resource& what) const;

 private:
  std::shared_ptr<const account_table> accounts_;
  credential credential_;
};

}  // namespace troupe::http
