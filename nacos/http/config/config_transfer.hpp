// config_transfer: export, import and cloning of many configurations. Independent of routes.
// nacos/behaviour#archives.
//
// An import or a clone holds one content at a time. An export holds all until it has packed them,
// and they count against the client memory budget. Limits: archive_limits.
#pragma once

#include "nacos/http/config/config_handler.hpp"
#include "nacos/transfer/zip_reader.hpp"

namespace troupe::http {

/// Export and import share these limits, so that an export can be imported.
constexpr zip_limits archive_limits{65'535, processors::config::content_bytes_max, 256U << 20U,
                                    200};

/// Responds with an archive of the configurations that match the pattern or the ids.
void export_configs(config_centre& centre, const exchange_ptr& call, const config_parameters& p);
void import_configs(config_centre& centre, const exchange_ptr& call, const config_parameters& p);
/// The user must also be permitted to read the originals.
void clone_configs(config_centre& centre, const guard& access, const exchange_ptr& call,
                   const config_parameters& p);
/// Publishes, or with DELETE removes, a configuration. The history shows the given `time`,
/// `src_user` and `src_ip`.
void replay_config_change(config_centre& centre, const exchange_ptr& call,
                          const config_parameters& p);

}  // namespace troupe::http
