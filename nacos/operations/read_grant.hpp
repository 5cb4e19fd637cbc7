// read_grant: the account behind a subscription, which is checked again before each push.
// nacos/behaviour#authentication. Independent of transports and of what is pushed.
//
// Thread-safe and immutable.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "http/access/account_table.hpp"

namespace troupe::http {

class read_grant {
 public:
  /// For a user who has just been authenticated. `service_token` is from service_token_in().
  read_grant(std::shared_ptr<const account_table> accounts, std::string user,
             std::string service_token = {});

  [[nodiscard]] const std::string& user() const { return user_; }
  /// False once the service token is revoked. Without one, false once the user is deleted or has
  /// another password.
  [[nodiscard]] bool is_valid() const;
  [[nodiscard]] bool covers(const resource& what) const;

 private:
  [[nodiscard]] std::optional<std::uint64_t> current_revision() const;

  std::shared_ptr<const account_table> accounts_;
  std::string user_;
  std::string service_token_;
  std::optional<std::uint64_t> revision_;
};

}  // namespace troupe::http
