#include "bench/nacos/grpc_connection.hpp"

#include <algorithm>

#include "bench/nacos/responses.hpp"

namespace troupe::bench::nacos {
namespace {

constexpr std::int64_t frame_bytes_max = 16'384;
constexpr std::uint32_t receive_window_bytes = 1U << 30;
constexpr std::string_view initial_window_setting{"\0\4", 2};

}  // namespace

grpc_connection::grpc_connection(event_loop& loop, std::string endpoint)
    : connection(loop, std::move(endpoint)) {
  const auto window = big_endian(receive_window_bytes);
  output() += "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  append_frame(output(),
               {frame_type::settings, 0, 0, std::string(initial_window_setting) + window});
  append_frame(output(), {frame_type::window_update, 0, 0, window});
}

void grpc_connection::call(std::string_view request, on_response done) {
  auto* slot = find_call(0);
  if (slot == nullptr) slot = &calls_.emplace_back();
  slot->stream = next_stream_ == 1 ? open_stream(request_headers("/Request/request", true))
                                   : open_stream(repeated_headers);
  slot->began_s = now_s();
  slot->body.clear();
  slot->done = std::move(done);
  call_began();
  send_data(slot->stream, request);
}

void grpc_connection::open_push_stream(std::string_view setup_request) {
  push_stream_ = open_stream(request_headers("/BiRequestStream/requestBiStream", false));
  send_data(push_stream_, setup_request);
}

std::size_t grpc_connection::consume(std::string_view input) {
  auto rest = input;
  while (rest.size() >= frame_header_bytes) {
    const std::size_t length = read_big_endian(rest) >> 8;
    if (rest.size() < frame_header_bytes + length) break;
    handle({static_cast<frame_type>(rest[3]), static_cast<std::uint8_t>(rest[4]),
            read_big_endian(rest.substr(5)), rest.substr(frame_header_bytes, length)});
    rest.remove_prefix(frame_header_bytes + length);
  }
  send_unsent();
  return input.size() - rest.size();
}

void grpc_connection::handle(const frame& f) {
  switch (f.type) {
    case frame_type::goaway:
      fail("GOAWAY " + printable(f.body));
    case frame_type::ping:
      if ((f.flags & flag_ack) == 0) append_frame(output(), {f.type, flag_ack, 0, f.body});
      return;
    case frame_type::settings:
      if ((f.flags & flag_ack) == 0) handle_settings(f.body);
      return;
    case frame_type::window_update:
      if (f.stream == 0) window_bytes_ += read_big_endian(f.body);
      if (used_bytes_.contains(f.stream)) used_bytes_[f.stream] -= read_big_endian(f.body);
      return;
    case frame_type::data:
      received_bytes_ += f.body.size();
      if (received_bytes_ > receive_window_bytes / 2) {
        const auto increment = big_endian(static_cast<std::uint32_t>(received_bytes_));
        append_frame(output(), {frame_type::window_update, 0, 0, increment});
        received_bytes_ = 0;
      }
      [[fallthrough]];
    case frame_type::headers:
    case frame_type::reset:
      return handle_stream_frame(f);
  }
}

void grpc_connection::handle_settings(std::string_view body) {
  constexpr std::size_t setting_bytes = 6;
  for (; body.size() >= setting_bytes; body.remove_prefix(setting_bytes)) {
    if (body.starts_with(initial_window_setting)) {
      stream_window_bytes_ = read_big_endian(body.substr(initial_window_setting.size()));
    }
  }
  append_frame(output(), {frame_type::settings, flag_ack, 0, ""});
}

void grpc_connection::handle_stream_frame(const frame& f) {
  const bool is_last = f.type == frame_type::reset || (f.flags & flag_end_stream) != 0;
  const auto data = f.type == frame_type::data ? f.body : std::string_view();
  if (f.stream == push_stream_) {
    if (is_last) fail("the server ended the push stream");
    pushed_ += data;
    while (const auto size = first_message_bytes(pushed_)) {
      handle_push(std::string_view(pushed_).substr(0, size));
      pushed_.erase(0, size);
    }
  } else if (auto* slot = find_call(f.stream)) {
    slot->body += data;
    if (!is_last) return;
    slot->done({is_grpc_success(slot->body), slot->body, now_s() - slot->began_s});
    slot->stream = 0;
    call_ended();
  }
}

void grpc_connection::handle_push(std::string_view push) {
  const bool is_list = has_type(push, "NotifySubscriberRequest");
  if (const auto id = after(push, R"("requestId":")")) {
    const auto json = R"({"resultCode":200,"errorCode":0,"success":true,"requestId":")" +
                      std::string(id->substr(0, id->find('"'))) + "\"}";
    send_data(push_stream_,
              grpc_message(is_list ? "NotifySubscriberResponse" : "ClientDetectionResponse", json));
  }
  if (is_list && on_list) on_list(push);
}

std::uint32_t grpc_connection::open_stream(std::string_view headers) {
  const auto stream = next_stream_;
  next_stream_ += 2;
  append_frame(output(), {frame_type::headers, flag_end_headers, stream, headers});
  return stream;
}

grpc_connection::open_call* grpc_connection::find_call(std::uint32_t stream) {
  const auto found = std::ranges::find(calls_, stream, &open_call::stream);
  return found == calls_.end() ? nullptr : &*found;
}

void grpc_connection::send_data(std::uint32_t stream, std::string_view bytes) {
  const auto size = std::ssize(bytes);
  if (stream != push_stream_ && unsent_.empty() &&
      size <= std::min({window_bytes_, stream_window_bytes_, frame_bytes_max})) {
    window_bytes_ -= size;
    return append_frame(output(), {frame_type::data, flag_end_stream, stream, bytes});
  }
  unsent_.push_back({stream, std::string(bytes)});
  send_unsent();
}

void grpc_connection::send_unsent() {
  while (!unsent_.empty()) {
    auto& [stream, bytes] = unsent_.front();
    const auto size = std::min<std::int64_t>({window_bytes_, frame_bytes_max, std::ssize(bytes),
                                              stream_window_bytes_ - used_bytes_[stream]});
    if (size <= 0) return;
    const bool is_last = size == std::ssize(bytes) && stream != push_stream_;
    append_frame(output(), {frame_type::data, is_last ? flag_end_stream : std::uint8_t{0}, stream,
                            std::string_view(bytes).substr(0, size)});
    window_bytes_ -= size;
    used_bytes_[stream] += size;
    if (is_last) used_bytes_.erase(stream);
    if (bytes.erase(0, size).empty()) unsent_.pop_front();
  }
}

}  // namespace troupe::bench::nacos
