#include "actors/doorbell.hpp"

#include <sys/eventfd.h>

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <mutex>
#include <utility>
#include <vector>

namespace troupe::actors {
namespace {

class doorbell final : public boost::asio::io_context::service {
 public:
  static inline boost::asio::io_context::id id;

  explicit doorbell(boost::asio::io_context& io) : service(io), bell_(io) {}

  void open(int descriptor) {
    bell_.assign(descriptor);
    listen();
  }

  void ring(std::function<void()> work) {
    {
      const std::lock_guard lock(guard_);
      if (is_over_) return;
      waiting_.push_back(std::move(work));
      if (waiting_.size() > 1) return;
    }
    eventfd_write(bell_.native_handle(), 1);
  }

 private:
  using works = std::vector<std::function<void()>>;

  void shutdown() override {
    works dropped;  // destroyed after unlocking: may ring
    const std::lock_guard lock(guard_);
    is_over_ = true;
    dropped.swap(waiting_);
  }

  void listen() {
    bell_.async_read_some(boost::asio::buffer(&rings_, sizeof rings_),
                          [this](boost::system::error_code, std::size_t) { answer(); });
  }

  /// A failure here would leave actors that never run, so terminating is the better outcome.
  void answer() noexcept {  // NOLINT(bugprone-exception-escape)
    works taken;
    {
      const std::lock_guard lock(guard_);
      taken.swap(waiting_);
    }
    // Not run inline: other threads must see the next ring while a long handler runs.
    for (auto& work : taken) boost::asio::post(get_io_context(), std::move(work));
    listen();
  }

  boost::asio::posix::stream_descriptor bell_;
  eventfd_t rings_ = 0;
  std::mutex guard_;  ///< guards the fields below
  works waiting_;
  bool is_over_ = false;
};

}  // namespace

void install_doorbell(boost::asio::io_context& io) {
  const int descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (descriptor >= 0) boost::asio::use_service<doorbell>(io).open(descriptor);
}

void post_from_outside(boost::asio::io_context& io, std::function<void()> work) {
  if (!boost::asio::has_service<doorbell>(io)) return boost::asio::post(io, std::move(work));
  boost::asio::use_service<doorbell>(io).ring(std::move(work));
}

}  // namespace troupe::actors
