// files: the templates in examples/starter, which the build embeds. Independent of their use.
#pragma once

#include <string_view>
#include <vector>

namespace troupe::apps {

struct starter_file {
  std::string_view name;
  std::string_view content;
};

/// The files of all templates, with names like "python/app.py". A template has no subfolders.
const std::vector<starter_file>& starter_files();

}  // namespace troupe::apps
