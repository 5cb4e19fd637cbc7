#include "http/admin/streaming_route.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "http/wire/error_answer.hpp"
#include "http/wire/paced_response.hpp"
#include "http/wire/streamed_response.hpp"

namespace troupe::http {
namespace {

using groups::job_message;

constexpr std::size_t unsent_bytes_max = 1U << 20U;
/// So that the client can tell a node at work from one that has failed.
constexpr std::chrono::milliseconds waiting_interval{500};
constexpr std::chrono::milliseconds stop_check_interval{100};

/// Passes messages from the job's thread to the connection's strand.
class message_stream : public std::enable_shared_from_this<message_stream> {
 public:
  message_stream(exchange_ptr call, streamed_response& stream, paced_response& paced)
      : call_(std::move(call)), stream_(stream), paced_(paced) {}

  /// On the strand.
  void start() {
    call_->on_disconnect([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->close();
    });
  }

  error send(job_message kind, std::string_view body, const actors::blocking_work& work) {
    std::unique_lock lock(guard_);
    if (!std::exchange(has_begun_, true)) {
      call_->post([self = shared_from_this()] { self->show_life(); });
    }
    while (!is_closed_ && !work.is_stopped() && !paced_.is_stopping()) {
      if (unsent_.size() < unsent_bytes_max) {
        if (kind != job_message::waiting) add(kind, body);  // show_life() sends those
        return {};
      }
      has_space_.wait_for(lock, stop_check_interval);
    }
    return {error_code::shutting_down, "the node is stopping", {}};
  }

  void finish(const error& why) {
    if (!has_begun_) return call_->respond(answer_of(why));
    const std::lock_guard lock(guard_);
    is_finished_ = true;
    if (why.code != error_code::ok) add(job_message::failure, answer_of(why).body);
    wake();
  }

 private:
  // These two need the lock.
  void add(job_message kind, std::string_view body) {
    groups::append_message(unsent_, kind, body);
    wake();
  }
  void wake() {
    if (!std::exchange(is_writing_, true)) {
      call_->post([self = shared_from_this()] { self->write(); });
    }
  }

  void write() {
    response part{200, {}, "application/octet-stream", {{"X-Accel-Buffering", "no"}}};
    std::unique_lock lock(guard_);
    part.body.swap(unsent_);
    const bool is_last = is_finished_;
    is_writing_ = is_last || !part.body.empty();
    lock.unlock();
    has_space_.notify_one();
    if (is_last) return call_->respond(std::move(part));
    if (part.body.empty()) return;
    stream_.write_chunk(std::move(part), [self = shared_from_this()] { self->write(); });
  }

  void show_life() {
    const std::lock_guard lock(guard_);
    if (is_closed_ || is_finished_) return;
    if (!is_writing_) add(job_message::waiting, {});
    paced_.post_after(waiting_interval, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->show_life();
    });
  }

  void close() {
    const std::lock_guard lock(guard_);
    is_closed_ = true;
    has_space_.notify_one();
  }

  const exchange_ptr call_;
  streamed_response& stream_;  ///< of `call_`, as is the next
  paced_response& paced_;
  bool has_begun_ = false;  ///< only for the job's thread
  std::mutex guard_;
  std::condition_variable has_space_;
  std::string unsent_;
  bool is_writing_ = false;  ///< write() will run again, or has ended the response
  bool is_finished_ = false;
  bool is_closed_ = false;
};

/// `work` outlives the jobs that it runs.
void run_streaming(const streaming_job& job, const std::string& request, message_stream& stream,
                   const actors::blocking_work& work) {
  try {
    stream.finish(job(request, [&](job_message kind, std::string_view body) {
      return stream.send(kind, body, work);
    }));
  } catch (const std::exception& failed) {
    stream.finish({error_code::refused, failed.what(), {}});
  }
}

}  // namespace

handler streaming_route(std::shared_ptr<actors::blocking_work> work, streaming_job job) {
  return [work = std::move(work), job = std::move(job)](const exchange_ptr& call,
                                                        const std::string& /*captured*/) {
    auto* const streamed = dynamic_cast<streamed_response*>(call.get());
    auto* const paced = dynamic_cast<paced_response*>(call.get());
    if (streamed == nullptr || paced == nullptr) {
      return call->respond(invalid_argument("this request needs a connection of its own"));
    }
    const auto stream = std::make_shared<message_stream>(call, *streamed, *paced);
    const bool is_taken =
        work->post([job, body = std::string(call->request().body), stream, pool = work.get()] {
          run_streaming(job, body, *stream, *pool);
        });
    if (is_taken) return stream->start();
    call->respond(answer_of({error_code::overloaded, "the node is busy or stopping", {}}));
  };
}

}  // namespace troupe::http
