// many_publications: configurations published one by one on behalf of one request, and what became
// of each. Knows nothing of where they come from.
//
// On the strand of the request's connection. Of the same request at most 16 are under way.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "nacos/config/config_centre.hpp"

namespace troupe::http {

/// What to do with a configuration that exists.
enum class same_config : std::uint8_t { abort, skip, overwrite };

/// The parameter `policy`, in any case; abort without one.
config_read<same_config> read_same_config(const config_parameters& p);

class many_publications : public std::enable_shared_from_this<many_publications> {
 public:
  struct source {
    /// Of each, what names it in the answer.
    std::vector<std::pair<std::string, std::string>> names;  ///< group and data id
    /// Makes the n-th, in a publication's parameters, or says why there is none; `got` is called
    /// once, on the strand.
    std::function<void(std::size_t n,
                       std::function<void(raft::expected<form_ptr, std::string>)> got)>
        make;
    std::vector<std::string> unrecognized;  ///< told as they are
  };

  many_publications(config_centre& centre, exchange_ptr call, config_dialect d, same_config policy,
                    source from)
      : centre_(centre.shared_from_this()),
        call_(std::move(call)),
        dialect_(d),
        policy_(policy),
        from_(std::move(from)) {}

  /// Answers once all is done. A failure of the group ends it.
  void go_on();

 private:
  class one_call;

  void publish(std::size_t n, const form_ptr& form);
  void published(std::size_t n, bool is_new);
  void refused(std::size_t n, const response& why);
  void done();
  void finish();
  [[nodiscard]] nlohmann::ordered_json named(std::size_t n) const;

  const config_centre_ptr centre_;
  const exchange_ptr call_;
  const config_dialect dialect_;
  const same_config policy_;
  const source from_;
  std::size_t next_ = 0;
  std::size_t under_way_ = 0;
  std::size_t written_ = 0;
  bool has_ended_ = false;
  nlohmann::ordered_json skipped_ = nlohmann::ordered_json::array();
  nlohmann::ordered_json failed_ = nlohmann::ordered_json::array();
};

/// Of what was wrong with the request as a whole: a code of Nacos's consoles, and why.
response transfer_refused(config_dialect d, unsigned code, const std::string& why);

}  // namespace troupe::http
