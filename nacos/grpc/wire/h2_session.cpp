#include "nacos/grpc/wire/h2_session.hpp"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "nacos/grpc/wire/error_response.hpp"
#include "nacos/grpc/wire/message_framing.hpp"
#include "nacos/grpc/wire/payload.hpp"

namespace troupe::grpc {

namespace {

constexpr std::string_view unary_path = "/Request/request";
constexpr std::string_view stream_path = "/BiRequestStream/requestBiStream";

// A stall makes clients cancel many calls at once. The allowed burst, and the rate per second:
constexpr std::uint64_t resets_max = 2'000;
constexpr std::uint64_t resets_rate = 100;
constexpr std::size_t continuations_max = 8;
constexpr std::size_t acknowledgements_max = 1'000;  ///< waiting to be written
constexpr std::size_t settings_max = 32;             ///< in one frame

constexpr std::int32_t call_window_bytes = 1 << 20;
constexpr std::int32_t connection_window_bytes = 4 << 20;

constexpr std::size_t frame_head_bytes = 9;  ///< RFC 9113 §4.1
/// The overhead per header, as in RFC 9113 §6.5.2.
constexpr std::size_t header_overhead_bytes = 32;
/// Messages below this size are not counted, so that a node with a full memory budget still
/// responds to health checks.
constexpr std::size_t uncounted_bytes = 4U << 10U;

/// The strings are not copied and must outlive the result.
nghttp2_nv header(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NO_COPY_NAME};
}

std::string_view text_of(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

/// Exceptions must not pass through the library.
template <class Work>
auto enclosed(Work work) noexcept -> decltype(work()) {
  try {
    return work();
  } catch (...) {
    return NGHTTP2_ERR_CALLBACK_FAILURE;
  }
}

const nghttp2_option* session_options() {
  static const auto all = [] {
    nghttp2_option* o = nullptr;
    nghttp2_option_new(&o);
    // Otherwise a busy connection retains 256 KiB of closed streams.
    nghttp2_option_set_no_closed_streams(o, 1);
    nghttp2_option_set_max_deflate_dynamic_table_size(o, 0);
    nghttp2_option_set_stream_reset_rate_limit(o, resets_max, resets_rate);
    nghttp2_option_set_max_continuations(o, continuations_max);
    nghttp2_option_set_max_outbound_ack(o, acknowledgements_max);
    nghttp2_option_set_max_settings(o, settings_max);
    return std::unique_ptr<nghttp2_option, decltype(&nghttp2_option_del)>(o, nghttp2_option_del);
  }();
  return all.get();
}

}  // namespace

/// One HTTP/2 stream.
struct h2_session::call {
  enum class kind : std::uint8_t { unknown, unary, stream };
  struct ending {
    std::string status;
    std::string_view why;
  };

  static kind kind_of(std::string_view path) {
    if (path == unary_path) return kind::unary;
    return path == stream_path ? kind::stream : kind::unknown;
  }

  call(call_id of, std::size_t message_bytes_max, client_memory& incoming)
      : id(of), in(message_bytes_max), in_memory(incoming) {}

  const call_id id;
  kind what = kind::unknown;
  kind wanted = kind::unknown;  ///< by its path; becomes `what` if the call is accepted
  std::vector<std::string> traceparents;
  std::size_t header_bytes = 0;

  message_reader in;
  client_claim in_memory;
  std::optional<message> asked;
  std::optional<time_point> incomplete_since;
  bool client_is_done = false;

  outgoing_queue out;
  bool is_idle = false;           ///< nghttp2 waits to be notified of more data
  std::optional<ending> ends_by;  ///< applied once everything is written
};

/// The callbacks of nghttp2.
struct h2_session::callbacks {
  static h2_session& session_of(void* self) { return *static_cast<h2_session*>(self); }
  /// Null for connection-level frames and for finished calls.
  static call* call_of(nghttp2_session* h2, call_id id) {
    return static_cast<call*>(nghttp2_session_get_stream_user_data(h2, id));
  }

  static int begin_headers(nghttp2_session* h2, const nghttp2_frame* frame, void* self) {
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    return enclosed([&] {
      auto& s = session_of(self);
      const auto id = frame->hd.stream_id;
      auto c = std::make_unique<call>(id, s.limits_.message_bytes_max, s.incoming_);
      nghttp2_session_set_stream_user_data(h2, id, c.get());
      s.calls_[id] = std::move(c);
      return 0;
    });
  }

  static int header(nghttp2_session* h2, const nghttp2_frame* frame, const std::uint8_t* name,
                    std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                    std::uint8_t, void* self) {
    auto* c = call_of(h2, frame->hd.stream_id);
    if (c == nullptr) return 0;
    c->header_bytes += name_size + value_size + header_overhead_bytes;
    if (c->header_bytes > session_of(self).limits_.header_bytes_max) {
      nghttp2_submit_rst_stream(h2, NGHTTP2_FLAG_NONE, c->id, NGHTTP2_ENHANCE_YOUR_CALM);
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    return enclosed([&] {
      const auto which = text_of(name, name_size);
      if (which == ":path") c->wanted = call::kind_of(text_of(value, value_size));
      if (which == "traceparent") c->traceparents.emplace_back(text_of(value, value_size));
      return 0;
    });
  }

  static int frame_received(nghttp2_session* h2, const nghttp2_frame* frame, void* self) {
    const bool is_headers = frame->hd.type == NGHTTP2_HEADERS;
    if (!is_headers && frame->hd.type != NGHTTP2_DATA) return 0;
    auto* c = call_of(h2, frame->hd.stream_id);
    if (c == nullptr) return 0;
    return enclosed([&] {
      auto& s = session_of(self);
      if (is_headers && frame->headers.cat == NGHTTP2_HCAT_REQUEST) s.opened(*c);
      if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) s.all_received(*c);
      return 0;
    });
  }

  static int data_received(nghttp2_session* h2, std::uint8_t, call_id id, const std::uint8_t* data,
                           std::size_t size, void* self) {
    auto* c = call_of(h2, id);
    if (c == nullptr) return 0;
    return enclosed([&] {
      session_of(self).received(*c, text_of(data, size));
      return 0;
    });
  }

  /// A server that responds early asks the client to stop sending (RFC 9113 §8.1).
  static int frame_sent(nghttp2_session* h2, const nghttp2_frame* frame, void*) {
    const bool is_last =
        frame->hd.type == NGHTTP2_HEADERS && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    const auto* c = is_last ? call_of(h2, frame->hd.stream_id) : nullptr;
    if (c != nullptr && !c->client_is_done) {
      nghttp2_submit_rst_stream(h2, NGHTTP2_FLAG_NONE, c->id, NGHTTP2_NO_ERROR);
    }
    return 0;
  }

  static int stream_closed(nghttp2_session* h2, call_id id, std::uint32_t, void* self) {
    auto* c = call_of(h2, id);
    if (c == nullptr) return 0;
    return enclosed([&] {
      session_of(self).closed(*c);
      return 0;
    });
  }

  /// Only decides the length of a DATA frame. write_data() follows at once and copies the bytes.
  static ssize_t plan_data(nghttp2_session* h2, call_id id, std::uint8_t*, std::size_t room,
                           std::uint32_t* flags, nghttp2_data_source* source, void*) {
    auto& c = *static_cast<call*>(source->ptr);
    const auto waiting = c.out.size_up_to(room + 1);
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (waiting <= room && c.ends_by) {
      *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      const std::array last{grpc::header("grpc-status", c.ends_by->status),
                            grpc::header("grpc-message", c.ends_by->why)};
      nghttp2_submit_trailer(h2, id, last.data(), c.ends_by->why.empty() ? 1 : 2);
    } else if (waiting == 0) {
      c.is_idle = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    return static_cast<ssize_t>(std::min(waiting, room));
  }

  static int write_data(nghttp2_session*, nghttp2_frame*, const std::uint8_t* head,
                        std::size_t length, nghttp2_data_source* source, void* self) {
    return enclosed([&]() -> int {
      const auto& s = session_of(self);
      *s.output_ += text_of(head, frame_head_bytes);
      static_cast<call*>(source->ptr)->out.write_to(*s.output_, length);
      return s.output_->size() < s.output_bytes_goal_ ? 0 : NGHTTP2_ERR_PAUSE;
    });
  }

  static const nghttp2_session_callbacks* all() {
    static const auto made = [] {
      nghttp2_session_callbacks* c = nullptr;
      nghttp2_session_callbacks_new(&c);
      nghttp2_session_callbacks_set_on_begin_headers_callback(c, begin_headers);
      nghttp2_session_callbacks_set_on_header_callback(c, header);
      nghttp2_session_callbacks_set_on_frame_recv_callback(c, frame_received);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(c, data_received);
      nghttp2_session_callbacks_set_on_frame_send_callback(c, frame_sent);
      nghttp2_session_callbacks_set_on_stream_close_callback(c, stream_closed);
      nghttp2_session_callbacks_set_send_data_callback(c, write_data);
      return std::unique_ptr<nghttp2_session_callbacks, decltype(&nghttp2_session_callbacks_del)>(
          c, nghttp2_session_callbacks_del);
    }();
    return made.get();
  }
};

void h2_session::free_session::operator()(nghttp2_session* h2) const {
  nghttp2_session_del(h2);
}

h2_session::h2_session(const h2_limits& limits, client_memory& incoming)
    : limits_(limits), incoming_(incoming) {
  nghttp2_session* h2 = nullptr;
  nghttp2_session_server_new2(&h2, callbacks::all(), this, session_options());
  h2_.reset(h2);
  const auto number = [](std::size_t n) { return static_cast<std::uint32_t>(n); };
  const std::array<nghttp2_settings_entry, 3> settings{
      {{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, number(limits.calls_max)},
       {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, number(limits.header_bytes_max)},
       {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, call_window_bytes}}};
  nghttp2_submit_settings(h2, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(h2, NGHTTP2_FLAG_NONE, 0, connection_window_bytes);
}

h2_session::~h2_session() = default;

void h2_session::receive(std::string_view bytes, time_point now) {
  now_ = now;
  const auto* data = reinterpret_cast<const std::uint8_t*>(bytes.data());
  if (nghttp2_session_mem_recv(h2_.get(), data, bytes.size()) < 0) broken_ = true;
}

std::vector<arrival> h2_session::take_arrivals() {
  return std::exchange(arrivals_, {});
}

void h2_session::opened(call& c) {
  if (c.wanted == call::kind::unary) {
    c.what = call::kind::unary;
    c.incomplete_since = now_;
    return;
  }
  if (c.wanted != call::kind::stream) {
    end(c, call_status::unimplemented, "no such method");
  } else if (stream_ != nullptr) {
    end(c, call_status::failed_precondition, "this connection already has a stream");
  } else if (had_stream_) {
    end(c, call_status::unavailable, "the stream of this connection has ended");
    spent_ = true;
  } else {
    c.what = call::kind::stream;
    stream_ = &c;
    had_stream_ = true;
  }
  respond(c);
}

void h2_session::received(call& c, std::string_view bytes) {
  while (!bytes.empty() && !c.ends_by) {
    const auto came = c.in.put(bytes);
    if (came == message_reader::outcome::compressed) {
      return end(c, call_status::unimplemented, "messages must not be compressed");
    }
    if (came == message_reader::outcome::too_large) return refuse(c, "the message is too large");
    const auto held = c.in.held_bytes();
    if (held > uncounted_bytes && !c.in_memory.grow_to(held)) {
      return refuse(c, "the memory limit for client requests is reached");
    }
    if (came == message_reader::outcome::whole) {
      completed(c, c.in.take());
    } else if (!c.incomplete_since) {
      c.incomplete_since = now_;
    }
  }
}

void h2_session::completed(call& c, std::string_view payload) {
  auto said = decode_payload(payload);
  if (!said) return end(c, call_status::internal, "the message is not a Payload");
  if (c.what == call::kind::unary) {
    if (c.asked) return end(c, call_status::internal, "a request must be exactly one message");
    c.asked = std::move(said);
    return;
  }
  c.incomplete_since.reset();
  c.in_memory.hold(0);
  const auto before = std::exchange(stream_has_spoken_, true) ? arrivals_.end() : arrivals_.begin();
  arrivals_.insert(before, {arrival::kind::streamed, c.id, std::move(*said), {}});
}

void h2_session::all_received(call& c) {
  c.client_is_done = true;
  c.incomplete_since.reset();
  if (!c.ends_by && c.in.is_within()) {
    end(c, call_status::internal, "the message is incomplete");
  }
  if (c.what == call::kind::unary) return request(c);
  end(c, call_status::ok);
}

void h2_session::request(call& c) {
  if (!c.ends_by && !c.asked) {
    end(c, call_status::internal, "a request must be exactly one message");
  }
  if (!c.ends_by && in_work_ >= limits_.calls_max) {
    refuse(c, "this client has too many requests in flight");
  }
  if (c.ends_by) return respond(c);
  // Tracing agents set the call's metadata, programs the message's headers. The metadata wins.
  auto& headers = c.asked->headers;
  if (!c.traceparents.empty()) {
    std::erase_if(headers, [](const auto& each) { return each.first == "traceparent"; });
  }
  for (auto& value : c.traceparents) headers.emplace_back("traceparent", std::move(value));
  ++in_work_;
  arrivals_.push_back(
      {arrival::kind::requested, c.id, std::move(*c.asked), std::move(c.in_memory)});
}

void h2_session::closed(call& c) {
  if (&c == stream_) stream_over();
  calls_.erase(c.id);
}

void h2_session::answer(call_id id, outgoing m) {
  --in_work_;
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  auto& c = *found->second;
  c.out.put(std::move(m));
  end(c, call_status::ok);
  respond(c);
}

void h2_session::push(outgoing m) {
  if (stream_ == nullptr) return;
  stream_->out.put(std::move(m));
  resume(*stream_);
}

void h2_session::end_stream(call_status status) {
  if (stream_ == nullptr) return;
  stream_->out.drop_waiting();
  end(*stream_, status);
}

void h2_session::refuse(call& c, std::string_view why) {
  if (c.what == call::kind::stream) return end(c, call_status::resource_exhausted, why);
  c.out.put({encode_message(error_response(why)), {}, now_});
  end(c, call_status::ok);
}

void h2_session::end(call& c, call_status status, std::string_view why) {
  if (c.ends_by) return;
  c.ends_by = {std::to_string(static_cast<int>(status)), why};
  c.in = message_reader(0);  // further data is ignored
  c.in_memory = {};
  if (&c == stream_) {
    spent_ = spent_ || status != call_status::ok;
    stream_over();
  }
  resume(c);
}

void h2_session::respond(call& c) {
  static const std::array head{header(":status", "200"),
                               header("content-type", "application/grpc")};
  nghttp2_data_provider data{};
  data.source.ptr = &c;
  data.read_callback = callbacks::plan_data;
  nghttp2_submit_response(h2_.get(), c.id, head.data(), head.size(), &data);
}

void h2_session::resume(call& c) {
  if (std::exchange(c.is_idle, false)) nghttp2_session_resume_data(h2_.get(), c.id);
}

void h2_session::stream_over() {
  const auto id = std::exchange(stream_, nullptr)->id;
  arrivals_.push_back({arrival::kind::stream_ended, id, {}, {}});
}

void h2_session::ping() {
  nghttp2_submit_ping(h2_.get(), NGHTTP2_FLAG_NONE, nullptr);
}

void h2_session::write_to(std::string& to, std::size_t bytes_goal) {
  output_ = &to;
  output_bytes_goal_ = bytes_goal;
  while (to.size() < bytes_goal && !broken_) {
    const std::uint8_t* frame = nullptr;
    const auto size = nghttp2_session_mem_send(h2_.get(), &frame);
    if (size < 0) broken_ = true;
    if (size <= 0) return;
    to += text_of(frame, static_cast<std::size_t>(size));
  }
}

bool h2_session::keep_time(time_point now) {
  for (const auto& [id, c] : calls_) {
    const auto waits_since = c->out.waits_since();
    if (waits_since && now - *waits_since > limits_.write_timeout) return false;
    if (!c->incomplete_since || now - *c->incomplete_since <= limits_.message_timeout) continue;
    if (c->what == call::kind::stream) return false;
    nghttp2_submit_rst_stream(h2_.get(), NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
  }
  return true;
}

bool h2_session::is_over() const {
  return broken_ ||
         (nghttp2_session_want_read(h2_.get()) == 0 && nghttp2_session_want_write(h2_.get()) == 0);
}

}  // namespace troupe::grpc
