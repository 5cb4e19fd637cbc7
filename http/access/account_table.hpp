// account_table: users, roles and permissions as this node knows them: what the configuration
// group has committed. Answers at once and works without a leader. Knows nothing of passwords in
// clear, of tokens and of requests. nacos/behaviour#authentication.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "actors/read_mostly_mutex.hpp"
#include "processors/configuration/account_observer.hpp"

namespace troupe::http {

/// What somebody wants to touch. "*" stands for all there are, and needs a permission that says so.
struct resource {
  std::string namespace_id;  ///< "public" for the default one
  std::string group;
  std::string name;        ///< with its kind: "naming/orders", "config/app.yaml"
  bool is_actor = false;   ///< then `group` is the app, and `name` is "type/key"
  bool is_worker = false;  ///< then `group` is the app
  std::string action{};    ///< the narrow action that also permits the request
  bool is_group = false;   ///< then `group` is the kind, and `name` the key
};

/// Starts the permissions for durable actors. No wildcard matches it.
inline constexpr std::string_view actor_namespace = "@actor";
/// Starts the permission of an app's workers, "@worker:APP". No wildcard matches it.
inline constexpr std::string_view worker_namespace = "@worker";
/// Starts the permission to create and remove (w), list (r) or use (command, query) groups,
/// "@group:KIND:KEY". No wildcard matches it.
inline constexpr std::string_view group_namespace = "@group";

/// For the group `KIND:KEY`, also by its exact name, or for all groups of a kind. A malformed name
/// matches no permission.
resource resource_of_groups(std::string_view name);
/// For a command or a query with access_mode::narrow, and to find an ID with access_mode::read.
resource resource_to_use(std::string_view group, bool is_command);

enum class access_mode : std::uint8_t {
  read,
  write,
  narrow,  ///< neither r nor w permits it
};

/// Whether the action of a permission that covers the resource suffices.
bool action_permits(std::string_view granted, const resource& what, access_mode how);

struct stored_account {
  std::string hash;
  std::uint64_t revision = 0;
  std::string fingerprint{};  ///< see token_claims
};

/// A permission's resource in its three parts.
struct resource_pattern {
  std::string namespace_id;
  std::string group;
  std::string name;

  /// Nothing unless "namespace:group:name"; an empty namespace is the default one.
  static std::optional<resource_pattern> parse(std::string_view text);
  [[nodiscard]] bool covers(const resource& r) const;
};

/// Any thread.
class account_table final : public processors::auth::account_observer {
 public:
  /// False until the group has told its whole state once.
  [[nodiscard]] bool is_loaded() const;
  [[nodiscard]] std::optional<stored_account> find(std::string_view user) const;
  [[nodiscard]] bool is_administrator(std::string_view user) const;
  [[nodiscard]] bool has_administrator() const;
  /// Whether one of the user's roles may do it; an administrator may do everything.
  [[nodiscard]] bool permits(std::string_view user, const resource& what, access_mode how) const;
  /// Like permits(), but also true while that is false only because of check_groups_with().
  [[nodiscard]] bool may_soon_permit(std::string_view user, const resource& what,
                                     access_mode how) const;
  /// A permission that names one group without a wildcard then counts only if `is_current` is true
  /// for its `KIND:KEY`; see group_permissions.hpp. Call it before the first request.
  void check_groups_with(std::function<bool(const std::string& group)> is_current) {
    is_group_current_ = std::move(is_current);
  }
  /// In an app for which `is_divided` is true, a permission that names a tenant covers no other
  /// one, and is like one that names the tenant's group. Call it before the first request.
  void find_tenants_with(std::function<bool(const std::string& app)> is_divided) {
    has_tenants_ = std::move(is_divided);
  }
  /// Whether the app has a group for each tenant.
  [[nodiscard]] bool has_tenants(const std::string& app) const {
    return has_tenants_ && has_tenants_(app);
  }
  /// For a resource that names a group by its exact name, also as an actor's tenant.
  struct exact_resource {
    std::string group;  ///< the exact name
    std::string plain;  ///< the resource without the ID
  };
  [[nodiscard]] std::optional<exact_resource> split_exact_resource(std::string_view written) const;
  /// Whether check_groups_with() holds back none of the user's permissions.
  [[nodiscard]] bool are_groups_current(std::string_view user) const;
  /// Like permits(), for a resource and an action as a permission writes them. False if it is
  /// malformed. `is_fresh`: the accounts were read after the request arrived, so all of them count.
  [[nodiscard]] bool permits_written(std::string_view user, std::string_view written,
                                     std::string_view action, bool is_fresh) const;
  /// Whether the user may issue end users' tokens for at least some of the app's actors.
  [[nodiscard]] bool may_issue_in(std::string_view user, std::string_view app) const;
  /// Whether the user has any permission in this Nacos namespace, which is empty for the default.
  [[nodiscard]] bool has_permission_in(std::string_view user, std::string_view namespace_id) const;

  /// The user who has the service token with this hash.
  [[nodiscard]] std::optional<std::string> owner_of_token(std::string_view hash) const;
  /// Whether the user has ended the sign-in with this ID. False for 0.
  [[nodiscard]] bool has_signed_out(std::string_view user, std::uint64_t sign_in) const;

  // Copies, sorted: for an operator's lists.
  struct user_row {
    std::string user;
    std::string hash;
  };
  struct role_row {
    std::string role;
    std::string user;
  };
  struct permission_row {
    std::string role;
    std::string resource;
    std::string action;
  };
  struct token_row {
    std::string user;
    std::string name;
    std::uint64_t created_ms = 0;
  };
  /// Of all users if `user` is empty.
  [[nodiscard]] std::vector<token_row> tokens(std::string_view user) const;
  [[nodiscard]] std::vector<user_row> users() const;
  [[nodiscard]] std::vector<role_row> roles() const;  ///< by user, then role
  [[nodiscard]] std::vector<permission_row> permissions() const;
  [[nodiscard]] std::vector<permission_row> permissions_of(std::string_view user) const;
  /// Those without a wildcard for the group `KIND:KEY`, or for any group of the kind `KIND`. That
  /// includes those for the actors of one tenant.
  [[nodiscard]] std::vector<permission_row> permissions_naming(std::string_view name) const;

  // account_observer
  void begin() override;
  void user_put(std::string_view user, const processors::auth::user_record& r) override;
  void user_erased(std::string_view user) override;
  void role_bound(std::string_view user, std::string_view role) override;
  void role_unbound(std::string_view user, std::string_view role) override;
  void permission_put(const processors::auth::permission& p) override;
  void permission_erased(const processors::auth::permission& p) override;
  void loaded() override;
  void token_put(std::string_view user, std::string_view name,
                 const processors::auth::token_record& r) override;
  void token_erased(std::string_view user, std::string_view name) override;
  void sign_outs_put(std::string_view user, std::string_view row) override;

 private:
  template <class Suffices>
  [[nodiscard]] bool has_permission(std::string_view user, const Suffices& suffices) const;
  /// `is_confirmed`: a permission that names the tenant needs no check_groups_with().
  [[nodiscard]] bool permits_in_tenant(std::string_view user, const resource& what, access_mode how,
                                       bool is_confirmed) const;

  /// By resource as written and action.
  using role_permissions = std::map<std::pair<std::string, std::string>, resource_pattern>;
  struct stored_token {
    std::string hash;
    std::uint64_t created_ms = 0;
  };
  struct tables {
    std::map<std::pair<std::string, std::string>, stored_token> tokens;  ///< by user and name
    std::map<std::string, std::string, std::less<>> token_owners;        ///< by hash
    std::map<std::string, std::string, std::less<>> sign_outs;           ///< rows by user
    std::map<std::string, stored_account, std::less<>> users;
    std::map<std::string, std::set<std::string, std::less<>>, std::less<>> roles;  ///< of users
    std::map<std::string, role_permissions, std::less<>> permissions;              ///< of roles
    /// Those that may name one group: the group, the resource, the role and the action.
    std::set<std::tuple<std::string, std::string, std::string, std::string>> of_one_group;
  };
  /// What is being told anew stands beside what is known until it is complete.
  tables& told() { return loading_ ? *loading_ : known_; }

  mutable actors::read_mostly_mutex guard_;
  tables known_;
  std::optional<tables> loading_;
  bool loaded_ = false;
  std::function<bool(const std::string& group)> is_group_current_;
  std::function<bool(const std::string& app)> has_tenants_;
};

}  // namespace troupe::http
