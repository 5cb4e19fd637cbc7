#include "apps/ctl/time_text.hpp"

#include <algorithm>
#include <cstdlib>
#include <ctime>

namespace troupe::apps {

std::optional<std::int64_t> read_time_ms(std::string text) {
  std::ranges::replace(text, 't', 'T');
  std::ranges::replace(text, 'z', 'Z');
  std::tm parts{};
  const char* rest = strptime(text.c_str(), "%Y-%m-%d", &parts);
  if (rest == nullptr || (*rest != 'T' && *rest != ' ')) return std::nullopt;
  rest = strptime(rest + 1, "%H:%M:%S", &parts);
  if (rest == nullptr) return std::nullopt;
  std::int64_t ms = 0;
  if (*rest == '.' || *rest == ',') {
    ++rest;
    for (std::int64_t unit = 100; *rest >= '0' && *rest <= '9'; unit /= 10, ++rest) {
      ms += (*rest - '0') * unit;
    }
  }
  std::tm zone{};
  rest = strptime(rest, "%z", &zone);
  if (rest == nullptr || *rest != '\0' || std::abs(zone.tm_gmtoff) >= 86'400) return std::nullopt;
  const auto day = parts.tm_mday;
  const auto seconds = timegm(&parts);
  if (parts.tm_mday != day) return std::nullopt;  // it turns 31 April into 1 May
  return ((seconds - zone.tm_gmtoff) * 1'000) + ms;
}

}  // namespace troupe::apps
