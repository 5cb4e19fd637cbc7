// batch_publisher: publishes many configurations for one request and collects the results.
// Independent of where they come from.
//
// Runs on the strand of the request's connection, with at most 16 publications in flight.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "nacos/http/config/config_handler.hpp"

namespace troupe::http {

/// What to do when a configuration already exists.
enum class same_config : std::uint8_t { abort, skip, overwrite };

/// Parses the parameter `policy`, ignoring case. The default is abort.
config_read<same_config> read_same_config(const config_parameters& p);

class batch_publisher : public std::enable_shared_from_this<batch_publisher> {
 public:
  struct source {
    /// Identifies each configuration in the response.
    std::vector<std::pair<std::string, std::string>> names;  ///< group and data id
    /// Produces the publish parameters of the n-th configuration, or an error. `got` is called
    /// once, on the strand.
    std::function<void(std::size_t n,
                       std::function<void(raft::expected<form_ptr, std::string>)> got)>
        make;
    std::vector<std::string> unrecognized;  ///< reported unchanged
  };

  batch_publisher(config_centre& centre, exchange_ptr call, config_dialect d, same_config policy,
                  source from)
      : centre_(centre.shared_from_this()),
        call_(std::move(call)),
        dialect_(d),
        policy_(policy),
        from_(std::move(from)) {}

  /// Responds when all are done. A failure of the Raft group ends the batch.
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
  std::size_t in_flight_ = 0;
  std::size_t written_ = 0;
  bool has_ended_ = false;
  nlohmann::ordered_json skipped_ = nlohmann::ordered_json::array();
  nlohmann::ordered_json failed_ = nlohmann::ordered_json::array();
};

/// Rejects the whole request, with an error code that Nacos consoles recognize.
response transfer_refused(config_dialect d, unsigned code, const std::string& why);

}  // namespace troupe::http
