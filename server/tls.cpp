#include "server/tls.hpp"

#include <array>
#include <chrono>
#include <condition_variable>
#include <ctime>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "actors/contained.hpp"
#include "actors/logging.hpp"
#include "actors/tls/context.hpp"

namespace troupe::apps {
namespace {

std::string with_flag(const actors::tls_file_failure& failed) {
  return "--" + failed.setting + ": " + failed.message;
}

/// Compares the files' contents. Timestamps and notifications miss a symbolic link that is switched
/// to another directory, which is how Kubernetes replaces a secret.
class certificate_watch {
 public:
  explicit certificate_watch(std::shared_ptr<actors::tls_context> tls) : tls_(std::move(tls)) {
    tell_of_loading();
  }

  void check() {
    actors::contained("reloading the certificate", [this] { reload(); });
    warn_of_expiry();
  }

 private:
  static constexpr std::time_t day_s = 86'400;
  static constexpr std::time_t warns_before_s = 14 * day_s;

  void reload() {
    const auto changed = tls_->reload();
    if (changed.has_value() && *changed) tell_of_loading();
    const auto why = changed.has_value() ? std::string() : with_flag(changed.error());
    in_a_row_ = why == std::exchange(failure_, why) ? in_a_row_ + 1 : 1;
    // The first check may have run between the updates of key and certificate.
    if (!why.empty() && in_a_row_ == 2) {
      actors::log_warning("TLS: the previous certificate stays in use: {}", why);
    }
  }

  void tell_of_loading() const {
    actors::log_info("TLS: loaded {}, valid until {}", tls_->settings().certificate, expiry());
  }

  void warn_of_expiry() {
    const auto now_s = std::time(nullptr);
    if (tls_->own_expiry_s() - now_s > warns_before_s || now_s - warned_at_s_ < day_s) return;
    warned_at_s_ = now_s;
    actors::log_warning("TLS: renew {}: new connections fail after {}",
                        tls_->settings().certificate, expiry());
  }

  [[nodiscard]] std::string expiry() const {
    const std::time_t at = tls_->own_expiry_s();
    std::tm time{};
    std::array<char, 32> text{};
    std::strftime(text.data(), text.size(), "%F %T UTC", gmtime_r(&at, &time));
    return text.data();
  }

  std::shared_ptr<actors::tls_context> tls_;
  std::string failure_;  ///< of the last check
  std::uint64_t in_a_row_ = 0;
  std::time_t warned_at_s_ = 0;
};

void watch_certificates(const std::stop_token& stop, std::vector<certificate_watch> watches) {
  constexpr std::chrono::seconds interval{1};
  std::mutex guard;
  std::unique_lock lock(guard);
  std::condition_variable_any stopped;
  while (!stopped.wait_for(lock, stop, interval, [&stop] { return stop.stop_requested(); })) {
    for (auto& watch : watches) watch.check();
  }
}

}  // namespace

raft::expected<trouped_tls, std::string> start_tls(const actors::tls_settings& settings,
                                                   const actors::tls_settings& public_settings) {
  if (settings.certificate.empty()) return trouped_tls{};
  const auto loaded = actors::tls_context::load(settings);
  if (!loaded) return raft::unexpected(with_flag(loaded.error()));
  std::vector<certificate_watch> watches;
  watches.emplace_back(*loaded);
  actors::tls_ptr public_context = *loaded;
  if (!public_settings.certificate.empty()) {
    const auto second = actors::tls_context::load_public(public_settings, *loaded);
    if (!second) return raft::unexpected(with_flag(second.error()));
    watches.emplace_back(*second);
    public_context = *second;
  }
  return trouped_tls{*loaded, std::move(public_context),
                     std::jthread(watch_certificates, std::move(watches))};
}

}  // namespace troupe::apps
