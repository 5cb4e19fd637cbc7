// config_transfer: many configurations at a time: into an archive, out of one, and from namespace
// to namespace. nacos-interfaces#archives. Knows nothing of paths and of who may do it.
//
// One after the other, so that a request holds one content and, on its way out, the archive, which
// counts in the memory of clients. Bounds: archive_limits.
#pragma once

#include "nacos/config/config_centre.hpp"
#include "nacos/transfer/zip_reader.hpp"

namespace troupe::http {

/// Of archives that are written and read: what was exported can be imported.
constexpr zip_limits archive_limits{65'535, processors::config::content_bytes_max, 256U << 20U,
                                    200};

/// Answers the archive: those that fit the pattern or have one of the ids.
void export_configs(config_centre& centre, const exchange_ptr& call, const config_parameters& p);
void import_configs(config_centre& centre, const exchange_ptr& call, const config_parameters& p);
void clone_configs(config_centre& centre, const exchange_ptr& call, const config_parameters& p);
/// A publication, or with DELETE a removal, that the history shows with `time`, `src_user`,
/// `src_ip`.
void replay_config_change(config_centre& centre, const exchange_ptr& call,
                          const config_parameters& p);

}  // namespace troupe::http
