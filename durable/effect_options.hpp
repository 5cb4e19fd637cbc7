// effect_options: how the attempts of one effect type are run. Independent of what they do.
#pragma once

namespace troupe {

struct effect_options {};

}  // namespace troupe
