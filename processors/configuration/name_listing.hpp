// name_listing: the configuration group's queries for a page of at most `limit` names after
// `after`. Independent of what is listed and of the replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "processors/configuration/configuration_part.hpp"
#include "processors/payload.hpp"

namespace troupe::processors {

template <class Listing>
std::string encode_listing(std::string_view verb, const Listing& q) {
  payload_writer w(configuration_format, payload_kind::query, 3);
  w.text(verb).text(q.after).integer(q.limit);
  return std::move(w).take();
}

template <class Listing>
raft::expected<Listing, codec::decode_error> decode_listing(std::string_view bytes,
                                                            std::string_view verb,
                                                            std::size_t name_bytes_max,
                                                            std::uint32_t limit_max) {
  payload_reader r(bytes, configuration_format, payload_kind::query);
  if (const auto found = r.text("verb"); found != verb) {
    r.fail("verb: " + std::string(found) + " is unknown");
  }
  Listing q;
  q.after = r.text("after", name_bytes_max);
  q.limit = static_cast<std::uint32_t>(r.integer("limit", limit_max));
  if (q.limit == 0) r.fail("limit: is below 1");
  return r.finish(q);
}

}  // namespace troupe::processors
