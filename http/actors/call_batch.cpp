#include "http/actors/call_batch.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <deque>
#include <limits>
#include <mutex>
#include <utility>
#include <vector>

#include "actors/contained.hpp"
#include "actors/links/memory_budget.hpp"
#include "actors/logging.hpp"
#include "http/actors/actor_calls.hpp"
#include "http/actors/app_request.hpp"
#include "http/actors/batch_lines.hpp"
#include "http/wire/paced_response.hpp"
#include "http/wire/request_notes.hpp"
#include "http/wire/request_trace.hpp"
#include "http/wire/streamed_response.hpp"

namespace troupe::http {

namespace {

constexpr std::size_t lane_name_bytes_max = 64;
/// As for the request line and headers of a single call.
constexpr std::size_t call_head_bytes_max = 64U << 10U;
/// Every call copies and reads the batch's query and headers.
constexpr std::size_t shared_head_bytes_max = 16U << 10U;
/// Up to this size, they cost less than the rest of a call.
constexpr std::size_t short_head_bytes_max = 2U << 10U;
/// A result up to this size is kept even beyond the client memory budget, as any error must be.
constexpr std::size_t short_result_bytes_max = 1'024;
/// What a stream keeps, besides its request and its waiting poll.
constexpr std::size_t stream_state_bytes = 2U << 10U;
/// How often a write waits for work that is already queued, and that may add results to it.
constexpr unsigned write_deferrals_max = 4;
/// A longer stream reports its duration, from which a client can tell that a proxy has buffered it.
constexpr std::chrono::milliseconds reported_stream_time{500};

response batch_part(std::string lines) {
  // The header keeps nginx from buffering the stream.
  return {200, std::move(lines), "application/x-ndjson", {{"X-Accel-Buffering", "no"}}};
}

std::size_t shared_head_bytes(const request& r) {
  auto bytes = r.query.size();
  for (const auto& header : r.headers) {
    bytes += sizeof(header) + header.first.size() + header.second.size();
  }
  return bytes;
}

class line_exchange;

/// Lives as long as one of its calls, turns or writes. Its work runs in *turns* on the connection's
/// strand, so that results that complete together cost one thread switch and one write.
class running_batch : public std::enable_shared_from_this<running_batch> {
 public:
  using clock = std::chrono::steady_clock;

  running_batch(exchange_ptr whole, std::vector<std::string_view> lines, call_runner run)
      : whole_(std::move(whole)),
        stream_(dynamic_cast<streamed_response*>(whole_.get())),
        paced_(dynamic_cast<paced_response*>(whole_.get())),
        lines_(std::move(lines)),
        run_(std::move(run)),
        positions_(lines_.size()) {
    if (auto* const counted = dynamic_cast<counts_twice*>(whole_.get())) {
      tally_ = counted->take_tally();
    }
    const auto memory = paced_ != nullptr ? paced_->memory() : actors::memory_source();
    budget_ = memory.budget;
    unsent_memory_ = actors::memory_claim(memory);
    streams_memory_ = actors::memory_claim(memory);
  }

  [[nodiscard]] exchange& whole() const { return *whole_; }
  /// Null without a connection.
  [[nodiscard]] paced_response* paced() const { return stream_ == nullptr ? nullptr : paced_; }
  [[nodiscard]] route_tally* tally() const { return tally_; }
  [[nodiscard]] clock::time_point begun() const { return begun_; }

  /// Starts the next calls, and leaves the rest to later turns.
  void start_calls();

  /// From any thread.
  void post(std::shared_ptr<line_exchange> call, std::function<void()> work) {
    std::unique_lock lock(mutex_);
    auto queue = queue_.lock();
    const bool is_new = !queue;
    if (is_new) queue_ = queue = std::make_shared<work_queue>();
    if (work) queue->emplace_back(std::move(call), std::move(work));
    lock.unlock();
    if (is_new) post_turn(std::move(queue));
  }

  /// From any thread. False if the result is too large for the client memory budget.
  bool add_result(std::size_t index, const response& result) {
    std::unique_lock lock(mutex_);
    if (!claim_result(result.body.size())) return false;
    append_result_line(unsent_, index, result);
    ++results_;
    const bool needs_turn = queue_.expired();
    lock.unlock();
    if (needs_turn) post({}, {});
    return true;
  }

  /// For a page, whose watch waits if it does not fit.
  bool reserve(std::size_t bytes) {
    const std::lock_guard lock(mutex_);
    return claim_result(bytes);
  }

  /// On the strand: a result that is not the line's last. If the connection closes, `written` is
  /// destroyed without being called.
  void add_page(std::size_t index, const response& page, std::function<void()> written) {
    std::unique_lock lock(mutex_);
    append_result_line(unsent_, index, page);
    unsent_memory_.hold(unsent_.size());
    lock.unlock();
    if (!is_writing_) return write({std::move(written)});
    if (const auto waiting = next_write_.lock()) waiting->push_back(std::move(written));
  }

  /// On the strand.
  void on_disconnect(std::function<void()> gone) {
    if (is_gone_) return gone();
    gone_.push_back(std::move(gone));
    if (gone_.size() > 1) return;
    whole_->on_disconnect([weak = weak_from_this()] {
      const auto self = weak.lock();
      if (!self) return;
      self->is_gone_ = true;
      for (const auto& one : std::exchange(self->gone_, {})) one();
    });
  }

 private:
  using work_queue = std::deque<std::pair<std::shared_ptr<line_exchange>, std::function<void()>>>;

  using continuations = std::vector<std::function<void()>>;

  /// With the mutex.
  bool claim_result(std::size_t bytes) {
    if (budget_ == nullptr || bytes <= short_result_bytes_max) return true;
    // Even a result that exceeds a small budget must be sent at some time.
    return unsent_memory_.grow_to(unsent_.size() +
                                  std::min<std::uint64_t>(bytes, budget_->claim_bytes_max() / 2));
  }

  /// The first line shows a client that no proxy holds the response back. False if the stream does
  /// not fit the client memory budget.
  bool begin_stream(const request& r) {
    if (!std::exchange(has_streams_, true)) {
      std::unique_lock lock(mutex_);
      unsent_.append("{}\n");
      lock.unlock();
      post({}, {});
    }
    return streams_memory_.grow_to(streams_memory_.bytes() + stream_state_bytes +
                                   shared_head_bytes(r));
  }

  void start_large_call(const std::shared_ptr<line_exchange>& call, std::string_view line);
  void start_call(const std::shared_ptr<line_exchange>& call, or_refusal<call_line> line);
  or_refusal<std::optional<call_lane>> read_lane(const call_line& line, std::size_t index);
  void take_turn(const std::shared_ptr<work_queue>& queue);

  void post_turn(std::shared_ptr<work_queue> queue) {
    whole_->post([self = shared_from_this(), queue = std::move(queue)] { self->take_turn(queue); });
  }

  void write(continuations written = {}) {
    std::unique_lock lock(mutex_);
    const bool is_last = results_ == lines_.size();
    if (is_writing_ || unsent_.empty() || (!is_last && stream_ == nullptr)) {
      return unsent_memory_.hold(unsent_.size());
    }
    auto lines = std::exchange(unsent_, {});
    unsent_memory_.hold(0);
    lock.unlock();
    deferrals_ = 0;
    if (is_last) return whole_->respond(batch_part(std::move(lines.append(trailer()))));
    if (!first_write_) first_write_ = clock::now();
    is_writing_ = true;
    const auto waiting = std::make_shared<continuations>();
    next_write_ = waiting;
    stream_->write_chunk(batch_part(std::move(lines)),
                         [self = shared_from_this(), written = std::move(written), waiting] {
                           self->is_writing_ = false;
                           self->write(std::move(*waiting));
                           for (const auto& one : written) one();
                         });
  }

  /// Only a real server has a tally. A simulation's bytes must not depend on real time.
  [[nodiscard]] std::string trailer() const {
    if (!first_write_ || tally_ == nullptr) return {};
    const auto took = clock::now() - *first_write_;
    if (took < reported_stream_time) return {};
    return R"({"streamed_ms":)" + std::to_string(took / std::chrono::milliseconds{1}) + "}\n";
  }

  const exchange_ptr whole_;
  streamed_response* const stream_;
  paced_response* const paced_;
  const std::vector<std::string_view> lines_;
  const call_runner run_;
  const clock::time_point begun_ = clock::now();
  route_tally* tally_ = nullptr;
  actors::memory_budget* budget_ = nullptr;

  // Only on the strand.
  std::vector<shard_positions> positions_;  ///< by line
  std::size_t started_ = 0;
  std::vector<std::function<void()>> gone_;
  bool is_gone_ = false;
  bool is_writing_ = false;
  /// Of the unsent pages. The write in progress owns them, so that they end with the connection.
  std::weak_ptr<continuations> next_write_;
  bool has_streams_ = false;
  actors::memory_claim streams_memory_;
  unsigned deferrals_ = 0;
  std::optional<clock::time_point> first_write_;

  std::mutex mutex_;
  /// The posted turn owns it, so that nothing leaks if a stopping server drops that turn.
  std::weak_ptr<work_queue> queue_;
  std::string unsent_;
  actors::memory_claim unsent_memory_;
  std::size_t results_ = 0;
};

class line_exchange final : public batched_call,
                            public answers_aside,
                            public counts_twice,
                            public std::enable_shared_from_this<line_exchange> {
 public:
  line_exchange(std::shared_ptr<running_batch> batch, std::size_t index)
      : batch_(std::move(batch)), index_(index) {}
  ~line_exchange() override {  // NOLINT(bugprone-exception-escape): only if logging fails too
    if (has_responded_) return;
    actors::contained("a call of a batch", [this] {
      send(answer_of(500, "internal", "the call was dropped without a result"));
    });
  }

  [[nodiscard]] std::size_t index() const { return index_; }

  /// The line's own members come before the batch's headers and parameters, and so override them.
  void fill(call_line line) {
    line_ = std::move(line);
    const auto& whole = batch_->whole().request();
    const auto add_parameter = [this](std::string_view name, const call_line::member& value) {
      if (!value) return;
      query_.append(query_.empty() ? "" : "&").append(name).append(percent_encode(*value));
    };
    add_parameter("timeout_ms=", line_.timeout_ms);
    add_parameter("cursor=", line_.cursor);
    add_parameter("wait_ms=", line_.wait_ms);
    if (!query_.empty() && !whole.query.empty()) query_.append("&").append(whole.query);
    request_ = {.method = line_.watch ? std::string_view("GET") : whole.method,
                .path = line_.path.value_or(""),
                .query = query_.empty() ? whole.query : query_,
                .headers = {},
                .body = line_.message.value_or(""),
                .remote = whole.remote,
                .base = whole.base};
    const std::array<std::pair<std::string_view, call_line::member>, 3> own{
        {{"Prefer", line_.prefer},
         {"Idempotency-Key", line_.idempotency_key},
         {"traceparent", line_.traceparent}}};
    request_.headers.reserve(own.size() + whole.headers.size());
    for (const auto& [name, value] : own) {
      if (value) request_.headers.emplace_back(name, trimmed(*value));
    }
    for (const auto& header : whole.headers) {
      // Two of these would cancel each other.
      if (line_.traceparent && equal_ignoring_case(header.first, "traceparent")) continue;
      // It would override the cursor.
      if (line_.watch && equal_ignoring_case(header.first, "Last-Event-ID")) continue;
      request_.headers.push_back(header);
    }
    set_user(batch_->whole().user());
    set_signed_in(batch_->whole().signed_in());
    set_end_user(batch_->whole().end_user());
    if (!line_.watch || batch_->paced() == nullptr) return;
    pacing = &watch_;
    if (line_.watch == "stream") pages = &watch_;
  }

  [[nodiscard]] const http::request& request() const override { return request_; }

  void respond(response answer) override {
    if (!has_responded_.exchange(true)) send(std::move(answer));
  }

  void post(std::function<void()> work) override {
    batch_->post(shared_from_this(), std::move(work));
  }

  bool try_post_aside(std::function<void()> work) override {
    auto* const aside = dynamic_cast<answers_aside*>(&batch_->whole());
    if (aside == nullptr) {
      post(std::move(work));
      return true;
    }
    return aside->try_post_aside(
        [self = shared_from_this(), work = std::move(work)] { self->contain(work); });
  }

  void post_aside(std::function<void()> work) override {
    if (try_post_aside(std::move(work))) return;
    respond(answer_of({error_code::overloaded, "too many large responses are in progress", {}}));
  }

  void on_disconnect(std::function<void()> gone) override {
    batch_->on_disconnect(std::move(gone));
  }

  void also_count_in(std::shared_ptr<route_tally> tally) override { app_tally_ = std::move(tally); }

  [[nodiscard]] groups::write_trace* trace() override {
    const auto* const tally = batch_->tally();
    return tally == nullptr ? nullptr : trace_.of(request_, *tally, batch_->begun());
  }

  /// An exception ends this call alone.
  template <class Work>
  void contain(const Work& work) {
    try {
      work();
    } catch (const std::exception& e) {
      if (user().empty() && !end_user()) return respond(answer_of(500, "internal", e.what()));
      actors::log_warning("a call of a batch failed: {}", e.what());
      respond(answer_of(500, "internal", "an unexpected exception; see the node's log"));
    }
  }

 private:
  /// The batch's connection, as a watch sees it.
  class watch_output final : public paced_response, public streamed_response {
   public:
    explicit watch_output(line_exchange& line) : line_(line) {}

    bool reserve(std::size_t bytes) override { return line_.batch_->reserve(bytes); }
    [[nodiscard]] std::uint64_t tenant() const override { return line_.batch_->paced()->tenant(); }
    turn_queue& turns() override { return line_.batch_->paced()->turns(); }
    void post_after(std::chrono::milliseconds pause, std::function<void()> work) override {
      line_.batch_->paced()->post_after(pause, [line = line_.shared_from_this(),
                                                work = std::move(work)] { line->contain(work); });
    }
    void write_part(response part, std::function<void()> next) override {
      line_.send_page(part, std::move(next));
    }
    void write_chunk(response part, std::function<void()> next) override {
      line_.send_page(part, std::move(next));
    }

   private:
    line_exchange& line_;
  };

  void send_page(const response& page, std::function<void()> next) {
    count(page.status);
    batch_->add_page(index_, page, [self = shared_from_this(), next = std::move(next)] {
      if (!self->batch_->paced()->is_stopping()) return self->contain(next);
      self->respond(answer_of({error_code::shutting_down, "the node is stopping", {}}));
    });
  }

  /// A stream is counted when it starts.
  void count(unsigned status) {
    if (std::exchange(is_counted_, true)) return;
    for (auto* const tally : {batch_->tally(), app_tally_.get()}) {
      if (tally != nullptr) tally->add(outcome_of_status(status), batch_->begun());
    }
  }

  void send(response result) {
    if (trace_.has_begun()) {
      result.headers.emplace_back("Server-Timing",
                                  "trace;desc=" + trace_.answered(std::to_string(result.status)));
    }
    if (!result.body.empty() && result.content_type != json_type) {
      result = answer_of(result.status, "invalid_argument", result.body);
    }
    if (!batch_->add_result(index_, result)) {
      const std::string why = "the client memory budget is exhausted";
      result = is_proposed ? unsent_after_write(why)
                           : answer_of({error_code::overloaded, why + "; try again", {}});
      batch_->add_result(index_, result);
    }
    // These two are steps of the protocol, and no outcome of a call.
    if (result.status == stale_position_status || result.status == no_lane_status) return;
    count(result.status);
  }

  const std::shared_ptr<running_batch> batch_;
  const std::size_t index_;
  call_line line_;
  std::string query_;
  http::request request_;
  std::atomic<bool> has_responded_{false};
  std::shared_ptr<route_tally> app_tally_;
  request_trace trace_;
  watch_output watch_{*this};
  bool is_counted_ = false;
};

void running_batch::start_calls() {
  const auto head_bytes = shared_head_bytes(whole_->request());
  for (std::size_t bytes = 0; started_ < lines_.size();) {
    if (bytes > inline_json_bytes_max) {
      return whole_->post([self = shared_from_this()] { self->start_calls(); });
    }
    const auto line = lines_[started_];
    const auto call = std::make_shared<line_exchange>(shared_from_this(), started_++);
    if (line.size() > inline_json_bytes_max) return start_large_call(call, line);
    call->contain([&] { start_call(call, parse_call_line(line)); });
    bytes += line.size() + (head_bytes > short_head_bytes_max ? head_bytes : 0);
  }
}

/// The later lines wait, because they may refer to this one's positions.
void running_batch::start_large_call(const std::shared_ptr<line_exchange>& call,
                                     std::string_view line) {
  const auto proceed = [self = shared_from_this()] { self->start_calls(); };
  const bool is_taken = call->try_post_aside([self = shared_from_this(), call, line, proceed] {
    const auto parsed = std::make_shared<or_refusal<call_line>>(parse_call_line(line));
    call->post([self, call, parsed] { self->start_call(call, std::move(*parsed)); });
    call->post(proceed);
  });
  if (is_taken) return;
  call->respond(answer_of({error_code::overloaded, "too many large requests are in progress", {}}));
  call->post(proceed);
}

void running_batch::start_call(const std::shared_ptr<line_exchange>& call,
                               or_refusal<call_line> line) {
  if (!line) return call->respond(line.error());
  const auto size_of = [](const call_line::member& text) { return text.value_or("").size(); };
  if (size_of(line->path) + size_of(line->prefer) + size_of(line->idempotency_key) +
          size_of(line->traceparent) + size_of(line->timeout_ms) + size_of(line->cursor) +
          size_of(line->wait_ms) >
      call_head_bytes_max) {
    return call->respond(answer_of(431, "too_large",
                                   "the members besides the message exceed " +
                                       std::to_string(call_head_bytes_max) + " bytes"));
  }
  auto lane = read_lane(*line, call->index());
  if (!lane) return call->respond(lane.error());
  call->lane = *std::move(lane);
  call->fill(std::move(*line));
  if (call->pages != nullptr && !begin_stream(call->request())) {
    return call->respond(answer_of(
        {error_code::overloaded, "the client memory budget is exhausted; try again", {}}));
  }
  run_(call, *call);
}

or_refusal<std::optional<call_lane>> running_batch::read_lane(const call_line& line,
                                                              std::size_t index) {
  if (!line.lane && !line.sequence && !line.positions) return std::optional<call_lane>();
  if (!line.lane || !line.sequence || !line.positions) {
    return malformed_part("lane, sequence and positions: give all or none");
  }
  auto& positions = positions_[index];
  if (const auto earlier = parse_number(*line.positions, 0, index)) {
    positions = positions_[*earlier];
    if (!positions) return malformed_part("positions: that call has none");
  } else {
    auto parsed = parse_positions(*line.positions);
    if (!parsed) return raft::unexpected(parsed.error());
    positions = *std::move(parsed);
  }
  if (line.idempotency_key) return malformed_part("lane: cannot go with an idempotency key");
  if (line.lane->empty() || line.lane->size() > lane_name_bytes_max) {
    return malformed_part("lane: must have 1 to " + std::to_string(lane_name_bytes_max) + " bytes");
  }
  const auto sequence = parse_number(*line.sequence, 1, std::numeric_limits<std::uint64_t>::max());
  if (!sequence) return malformed_part("sequence: is not a whole number from 1");
  return std::optional(call_lane{*line.lane, *sequence, positions, line.tenant.value_or("")});
}

void running_batch::take_turn(const std::shared_ptr<work_queue>& queue) {
  std::unique_lock lock(mutex_);
  // Each piece of work may convert up to inline_json_bytes_max, so a turn ends after as many bytes.
  const auto bytes_max = unsent_.size() + inline_json_bytes_max;
  for (auto left = queue->size(); left > 0 && unsent_.size() <= bytes_max; --left) {
    {
      const auto [call, work] = std::move(queue->front());
      queue->pop_front();
      lock.unlock();
      call->contain(work);
    }
    lock.lock();
  }
  const bool has_more = !queue->empty();
  if (!has_more) queue_.reset();
  lock.unlock();
  if (has_more) post_turn(queue);
  if (!has_more || ++deferrals_ > write_deferrals_max) write();
}

}  // namespace

void serve_batch(const exchange_ptr& whole, call_runner run) {
  const auto& r = whole->request();
  if (r.header("Idempotency-Key")) {
    return whole->respond(
        invalid_argument("Idempotency-Key: a batch has none; give each call an idempotency_key"));
  }
  if (shared_head_bytes(r) > shared_head_bytes_max) {
    return whole->respond(answer_of(431, "too_large",
                                    "the query and headers of a batch exceed " +
                                        std::to_string(shared_head_bytes_max) + " bytes"));
  }
  std::vector<std::string_view> lines;
  for (auto rest = r.body; !rest.empty();) {
    if (lines.size() == batch_calls_max) {
      return whole->respond(answer_of(
          {error_code::too_large,
           "a batch has at most " + std::to_string(batch_calls_max) + " calls, one on each line",
           {}}));
    }
    lines.push_back(rest.substr(0, rest.find('\n')));
    rest.remove_prefix(std::min(rest.size(), lines.back().size() + 1));
  }
  if (lines.empty()) return whole->respond(batch_part({}));
  std::make_shared<running_batch>(whole, std::move(lines), std::move(run))->start_calls();
}

}  // namespace troupe::http
