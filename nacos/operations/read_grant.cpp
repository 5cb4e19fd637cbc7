#include "nacos/operations/read_grant.hpp"

#include <utility>

namespace troupe::http {

read_grant::read_grant(std::shared_ptr<const account_table> accounts,
                       const std::shared_ptr<const credential>& checked)
    : accounts_(std::move(accounts)), credential_(checked ? *checked : credential{}) {}

bool read_grant::covers(const resource& what) const {
  return is_valid() && accounts_->permits(user(), what, access_mode::read);
}

}  // namespace troupe::http
