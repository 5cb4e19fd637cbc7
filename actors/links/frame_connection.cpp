#include "actors/links/frame_connection.hpp"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <utility>

#include "actors/io_scheduler.hpp"

namespace troupe::actors {
namespace {

/// Of one read, while little comes and while much does.
constexpr std::size_t small_chunk_bytes = 4U << 10U;
constexpr std::size_t large_chunk_bytes = 256U << 10U;
/// So long after much came, room for more of it is kept.
constexpr std::chrono::seconds keeps_room{1};
/// Until it is looked again whether there is memory for the frame that is awaited.
constexpr std::chrono::milliseconds memory_pause{10};

std::string describe(const tcp_socket& socket) {
  boost::system::error_code ignored;
  const auto end = socket.remote_endpoint(ignored);
  if (ignored) return "?";
  return end.address().to_string() + ":" + std::to_string(end.port());
}

std::vector<boost::asio::const_buffer> buffers_of(const std::vector<std::string>& pieces) {
  std::vector<boost::asio::const_buffer> buffers;
  buffers.reserve(pieces.size());
  for (const auto& piece : pieces) buffers.emplace_back(boost::asio::buffer(piece));
  return buffers;
}

}  // namespace

frame_connection::frame_connection(tcp_socket socket, frame_limits limits)
    : stream_(std::move(socket)),
      silence_(stream_.get_executor()),
      limits_(std::move(limits)),
      remote_(describe(stream_.socket())),
      heard_(std::chrono::steady_clock::now()) {}

void frame_connection::start(events on) {
  start(std::move(on), [](byte_stream&, const byte_stream::ready& done) { done({}); });
}

void frame_connection::start(events on,
                             std::function<void(byte_stream&, byte_stream::ready)> open) {
  boost::asio::dispatch(stream_.get_executor(), [self = shared_from_this(), on = std::move(on),
                                                 open = std::move(open)]() mutable {
    self->on_ = std::move(on);
    self->watch_silence();
    open(self->stream_, [self](boost::system::error_code failed) {
      failed ? self->finish(failed.message()) : self->read_more();
    });
  });
}

void frame_connection::send(std::string frames) {
  boost::asio::post(stream_.get_executor(),
                    [self = shared_from_this(), frames = std::move(frames)]() mutable {
                      self->guarded([&] { self->queue(std::move(frames)); });
                    });
}

void frame_connection::send_at_once(std::string frames, std::function<void()> taken) {
  boost::asio::dispatch(
      stream_.get_executor(),
      [self = shared_from_this(), frames = std::move(frames), taken = std::move(taken)]() mutable {
        if (taken && !self->closed_) taken();
        self->guarded([&] { self->queue(std::move(frames)); });
      });
}

void frame_connection::send_soon() {
  // Not to the strand at once: it would be busy until then, and send_at_once() have to wait.
  boost::asio::post(stream_.get_executor().get_inner_executor(), [self = shared_from_this()] {
    boost::asio::dispatch(self->stream_.get_executor(), [self] {
      // Where it is writing it is told once that is done.
      if (!self->is_writing()) self->guarded([&] { self->tell_drained(); });
    });
  });
}

void frame_connection::close(std::string why) {
  boost::asio::post(stream_.get_executor(),
                    [self = shared_from_this(), why = std::move(why)] { self->finish(why); });
}

void frame_connection::post(std::function<void()> work) {
  boost::asio::post(stream_.get_executor(), [self = shared_from_this(), work = std::move(work)] {
    if (!self->closed_) self->guarded(work);
  });
}

void frame_connection::set_limits(frame_limits limits) {
  limits_ = std::move(limits);
  arriving_ = new_claim();
}

void frame_connection::read_more() {
  if (closed_) return;
  if (!has_memory()) return read_later();
  if (chunk_.empty()) chunk_.resize(small_chunk_bytes);
  stream_.async_read_some(
      boost::asio::buffer(chunk_),
      [self = shared_from_this()](boost::system::error_code failed, std::size_t n) {
        if (self->closed_) return;
        if (failed) return self->finish(failed.message());
        self->guarded([&] { self->take(n); });
      });
}

void frame_connection::take(std::size_t read) {
  heard_ = std::chrono::steady_clock::now();
  incoming_.append({chunk_.data(), read});
  const bool goes_on = take_frames();
  // Actors may have had their turn meanwhile: what came since has yet to be read.
  heard_ = std::chrono::steady_clock::now();
  if (!goes_on) return;
  adapt_chunk(read);
  read_more();
}

bool frame_connection::has_memory() {
  const auto awaited = incoming_.awaited_bytes();
  if (awaited > memory_budget::small_bytes_max) return arriving_.grow_to(awaited);
  arriving_.hold(awaited);
  return true;
}

memory_claim frame_connection::take_memory() {
  if (arriving_.bytes() <= memory_budget::small_bytes_max) arriving_.hold(0);
  return std::exchange(arriving_, new_claim());
}

void frame_connection::read_later() {
  auto pause = std::make_shared<decltype(silence_)>(stream_.get_executor(), memory_pause);
  pause->async_wait([self = shared_from_this(), pause](auto) { self->read_more(); });
}

void frame_connection::adapt_chunk(std::size_t read) {
  if (read >= small_chunk_bytes && limits_.body_bytes_max > small_chunk_bytes) {
    filled_ = heard_;
    if (chunk_.size() < large_chunk_bytes) chunk_.resize(large_chunk_bytes);
  } else if (chunk_.size() > small_chunk_bytes && heard_ - filled_ > keeps_room) {
    chunk_ = std::vector<char>();
  }
}

bool frame_connection::take_frames() {
  const serves_woken actors;
  while (!closed_) {
    // An event may have raised the limits since the frame before.
    const auto next = incoming_.next(limits_.body_bytes_max);
    if (!next) {
      finish("bad frame: " + next.error().what);
      return false;
    }
    if (!*next) return true;
    on_.frame((*next)->kind, (*next)->body);
    arriving_.hold(0);
  }
  return false;
}

void frame_connection::queue(std::string frames) {
  if (closed_) return;
  {
    const std::lock_guard lock(write_guard_);
    queued_bytes_ += frames.size();
    queued_.push_back(std::move(frames));
  }
  if (queued_bytes_ > queued_bytes_max) return close("the peer is not reading; send queue is full");
  write_queued();
}

void frame_connection::write_queued() {
  if (closed_) return;
  std::unique_lock lock(write_guard_);
  if (!writing_.empty() || queued_.empty()) return;
  writing_.swap(queued_);
  const auto bytes = std::exchange(queued_bytes_, 0);
  // Most often the kernel takes all of it: then there is nothing to wait for.
  boost::system::error_code failed;
  const auto taken = stream_.write_some(buffers_of(writing_), failed);
  lock.unlock();
  if (!failed && taken == bytes) return wrote();
  // An error comes again, and is heard of where nobody is in the middle of sending.
  write_rest(failed ? 0 : taken);
}

bool frame_connection::is_writing() {
  const std::lock_guard lock(write_guard_);
  return !writing_.empty();
}

void frame_connection::write_rest(std::size_t taken) {
  stream_.async_write(bytes_after(buffers_of(writing_), taken),
                      [self = shared_from_this()](boost::system::error_code broken, std::size_t) {
                        if (self->closed_) return;
                        if (broken) return self->finish(broken.message());
                        self->guarded([&] { self->wrote(); });
                      });
}

bool frame_connection::try_send(std::string_view frames) {
  const std::unique_lock lock(write_guard_, std::try_to_lock);
  if (!lock || closed_ || !writing_.empty() || !queued_.empty()) return false;
  boost::system::error_code failed;
  const auto taken = stream_.write_some(boost::asio::buffer(frames), failed);
  // TLS has made a record of them by now, which cannot be taken back.
  const bool is_begun = stream_.tls() != nullptr && failed == boost::asio::error::would_block;
  if (failed && !is_begun) return false;  // whoever waits for the socket hears of it, too
  if (taken == frames.size()) return true;
  writing_.emplace_back(frames.substr(taken));
  boost::asio::post(stream_.get_executor(), [self = shared_from_this()] {
    if (!self->closed_) self->write_rest(0);
  });
  return true;
}

void frame_connection::wrote() {
  bool is_more = false;
  {
    const std::lock_guard lock(write_guard_);
    writing_.clear();
    is_more = !queued_.empty();
  }
  if (is_more) return write_queued();
  tell_drained();
}

void frame_connection::tell_drained() {
  // What is sent from within `drained` may be with the kernel at once: then it is called again.
  drained_again_ = true;
  if (std::exchange(telling_, true)) return;
  while (std::exchange(drained_again_, false)) {
    if (!closed_ && on_.drained) on_.drained();
  }
  telling_ = false;
}

std::chrono::steady_clock::time_point frame_connection::closes_at() const {
  const auto silent_at = heard_ + limits_.silence_max;
  return limits_.until ? std::min(silent_at, *limits_.until) : silent_at;
}

void frame_connection::watch_silence() {
  silence_.expires_at(closes_at());
  silence_.async_wait([self = shared_from_this()](boost::system::error_code cancelled) {
    if (cancelled || self->closed_) return;
    // Heard of meanwhile, or given other limits: the time to close has moved.
    if (std::chrono::steady_clock::now() < self->closes_at()) return self->watch_silence();
    const bool is_held_up = self->arriving_.bytes() < self->incoming_.awaited_bytes();
    self->finish(is_held_up && self->limits_.memory.budget != nullptr ? "no memory for its frame"
                                                                      : "idle timeout");
  });
}

void frame_connection::finish(const std::string& why) {
  if (closed_) return;
  silence_.cancel();
  // The budget is only sure to be there as long as the events are.
  limits_.memory = {};
  arriving_ = new_claim();
  {
    const std::lock_guard lock(write_guard_);
    closed_ = true;
    stream_.end_writing();
    stream_.close();
  }
  // The events may own us: let them go only after the last of them ran.
  const auto on = std::move(on_);
  on_ = {};
  if (on.closed) on.closed(why);
}

}  // namespace troupe::actors
