#include "nacos/operations/read_grant.hpp"

#include <utility>

namespace troupe::http {

read_grant::read_grant(std::shared_ptr<const account_table> accounts, std::string user,
                       std::string service_token)
    : accounts_(std::move(accounts)),
      user_(std::move(user)),
      service_token_(std::move(service_token)),
      revision_(current_revision()) {}

std::optional<std::uint64_t> read_grant::current_revision() const {
  const auto account = accounts_->find(user_);
  return account ? std::optional(account->revision) : std::nullopt;
}

bool read_grant::is_valid() const {
  if (!service_token_.empty()) return accounts_->owner_of_token(service_token_) == user_;
  return revision_ && revision_ == current_revision();
}

bool read_grant::covers(const resource& what) const {
  return is_valid() && accounts_->permits(user_, what, access_mode::read);
}

}  // namespace troupe::http
