#include "nacos/config/config_cache.hpp"

#include <utility>

#include "nacos/naming/json_text.hpp"

namespace troupe::http {

config_cache::entry::entry(version read_at, const processors::config::get_reply& read)
    : at(read_at),
      encoded(processors::config::encode(read)),
      found(*processors::config::decode_get_reply(encoded)) {
  naming::append_json(content_json, found.content);
}

config_cache::entry_ptr config_cache::find(std::string_view key) {
  auto known = entries_.find(key);
  if (known && known->at.is_current()) return known;
  return nullptr;
}

config_cache::entry_ptr config_cache::put(std::string key, version read_at,
                                          const processors::config::get_reply& read) {
  if (!read_at.is_current() || read.content.size() > config_inline_bytes_max) return nullptr;
  // After a change, all listeners miss at once.
  if (auto known = find(key); known && known->at.value_ == read_at.value_) return known;
  auto made = std::make_shared<const entry>(read_at, read);
  entries_.put(std::move(key), made, made->encoded.capacity() + made->content_json.capacity());
  return made;
}

void config_cache::invalidate_all() {
  for (auto& counter : counters_) ++counter;
}

}  // namespace troupe::http
