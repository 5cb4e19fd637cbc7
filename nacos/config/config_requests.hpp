// config_requests: the typed configuration requests that HTTP and gRPC fill in, and their
// validation. nacos/behaviour#parameter-checks, #configurations. Independent of transports and
// stored state.
//
// Texts are untrimmed views into the transport's request.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "actors/result.hpp"
#include "nacos/config/config_listeners.hpp"
#include "nacos/operations/refusal.hpp"
#include "nacos/state/configuration/configuration_queries.hpp"

namespace troupe::http {

struct config_name {
  std::string_view tenant;  ///< trimmed; see canonical_tenant()
  std::optional<std::string_view> group;
  std::optional<std::string_view> data_id;
  std::string_view group_parameter = "group";  ///< for error texts
};

/// Unset fields keep their stored value.
struct publish_request {
  config_name name;
  std::optional<std::string_view> content;
  std::string_view type;  ///< blank: keep
  std::optional<std::string_view> app_name;
  std::string_view encrypted_key;
  std::optional<std::string_view> description;
  std::optional<std::string_view> use;
  std::optional<std::string_view> effect;
  std::optional<std::string_view> schema;
  std::optional<std::string_view> tags;          ///< comma-separated
  std::string_view expected_md5;                 ///< blank: unconditional
  bool must_exist = false;                       ///< otherwise any digest matches a missing one
  std::string_view beta_addresses;               ///< of a beta release
  std::string_view tag;                          ///< of a tag release
  std::string_view user;                         ///< the author, unless the client is signed in
  std::string_view user_parameter = "src_user";  ///< for error texts
  std::string_view client_address;
  std::shared_ptr<const void> storage;  ///< keeps texts alive that the call does not own
};

struct remove_request {
  processors::config::item_key key;
  std::string_view tag;     ///< unless blank, removes only this release
  bool is_beta = false;     ///< removes only the beta release
  std::string_view user{};  ///< the author, unless the client is signed in
};

struct read_request {
  processors::config::item_key key;
  std::string_view tag;  ///< unless blank, reads only this release
  processors::config::config_reader reader;
  std::optional<consistency> wanted{};    ///< unset: see config_centre::when_agreed()
  std::shared_ptr<const void> storage{};  ///< keeps texts alive that the call does not own
};

/// The non-blank elements of a comma-separated list.
std::vector<std::string_view> split_list(std::string_view list);
refusal config_missing(std::string_view parameter);

/// Checked first, on every part that was sent. With `has_patterns`, names may contain '*'.
std::optional<refusal> check_limits(const config_name& name, bool has_patterns = false);

checked<processors::config::item_key> validate_key(const config_name& name);
/// Leaves digest, source and stamp unset, and the type empty if none was sent.
checked<processors::config::publish> validate_publication(const publish_request& r);
checked<processors::config::audience> validate_audience(const publish_request& r);

constexpr std::string_view invalid_listen_text = "invalid probeModify";
/// Validates one entry of a listen request and appends it. `sent.tenant` is not canonical.
std::optional<refusal> add_belief(std::vector<config_belief>& to,
                                  const processors::config::item_key& sent, std::string_view md5);

}  // namespace troupe::http
