#include "nacos/http/config/config_task.hpp"

namespace troupe::http {

namespace {

bool reads(const request& r) {
  return r.method == "GET" || r.method == "HEAD";
}

}  // namespace

config_task task_of(const request& r, const config_parameters& p) {
  const auto& path = r.path;
  const bool is_post = r.method == "POST";
  if (is_post && path.ends_with("/configs/listener")) return config_task::await;
  if (path.ends_with("/cs/listener")) return config_task::by_address;
  if (path.ends_with("/history/configs")) return config_task::list;
  if (path.ends_with("/config/batch")) return config_task::remove_ids;
  if (path.ends_with("/config/clone")) return config_task::clone;
  if (path.ends_with("/config/import")) return config_task::import;
  if (path.ends_with("/config/export")) return config_task::export_all;
  // In v1, one path serves all tasks, which parameters distinguish.
  if (!path.ends_with("/v1/cs/configs")) return config_task::one;
  if (r.method == "DELETE" && p.is("delType", "ids")) return config_task::remove_ids;
  if (is_post && p.is_on("import")) return config_task::import;
  if (is_post && p.is_on("clone")) return config_task::clone;
  const bool is_export = reads(r) && (p.is_on("export") || p.is_on("exportV2"));
  return is_export ? config_task::export_all : config_task::one;
}

bool is_search(const request& r, const config_parameters& p) {
  if (!reads(r)) return false;
  return p.given("search") || r.path.ends_with("/searchDetail") ||
         r.path.ends_with("/config/list") || task_of(r, p) == config_task::export_all;
}

}  // namespace troupe::http
