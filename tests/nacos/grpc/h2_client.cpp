#include "tests/nacos/grpc/h2_client.hpp"

#include <algorithm>

#include "nacos/grpc/wire/message_framing.hpp"
#include "nacos/grpc/wire/payload.hpp"

namespace troupe::test {

namespace {

nghttp2_nv copied(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

std::string text(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

}  // namespace

struct h2_client::callbacks {
  static h2_client& client(void* self) { return *static_cast<h2_client*>(self); }

  static int header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                    std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                    std::uint8_t, void* self) {
    auto& to = client(self).replies_[frame->hd.stream_id];
    to.headers[text(name, name_size)] = text(value, value_size);
    return 0;
  }
  static int data(nghttp2_session*, std::uint8_t, call id, const std::uint8_t* bytes,
                  std::size_t size, void* self) {
    client(self).replies_[id].bytes += text(bytes, size);
    return 0;
  }
  static int frame(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    if (frame->hd.type == NGHTTP2_GOAWAY) client(self).received_goaway_ = true;
    if (frame->hd.type == NGHTTP2_PING) ++client(self).pings_;
    return 0;
  }
  static int closed(nghttp2_session*, call id, std::uint32_t why, void* self) {
    client(self).replies_[id].closed = why;
    return 0;
  }
  static ssize_t write(nghttp2_session*, call, std::uint8_t* to, std::size_t room,
                       std::uint32_t* flags, nghttp2_data_source* source, void*) {
    auto& from = *static_cast<outbox*>(source->ptr);
    const auto size = std::min(room, from.bytes.size());
    std::copy_n(from.bytes.begin(), size, to);
    from.bytes.erase(0, size);
    if (from.bytes.empty() && from.is_finished) {
      *flags |= NGHTTP2_DATA_FLAG_EOF;
    } else if (size == 0) {
      return NGHTTP2_ERR_DEFERRED;
    }
    return static_cast<ssize_t>(size);
  }
};

std::string h2_reply::status() const {
  const auto found = headers.find("grpc-status");
  return found == headers.end() ? std::string() : found->second;
}

std::vector<grpc::message> h2_reply::messages() const {
  std::vector<grpc::message> all;
  grpc::message_reader reader(64U << 20U);
  std::string_view left = bytes;
  while (!left.empty() && reader.put(left) == grpc::message_reader::outcome::whole) {
    all.push_back(grpc::decode_payload(reader.take()).value());
  }
  return all;
}

h2_client::h2_client() {
  nghttp2_session_callbacks* c = nullptr;
  nghttp2_session_callbacks_new(&c);
  nghttp2_session_callbacks_set_on_header_callback(c, callbacks::header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(c, callbacks::data);
  nghttp2_session_callbacks_set_on_frame_recv_callback(c, callbacks::frame);
  nghttp2_session_callbacks_set_on_stream_close_callback(c, callbacks::closed);
  nghttp2_session_client_new(&h2_, c, this);
  nghttp2_session_callbacks_del(c);
  nghttp2_submit_settings(h2_, NGHTTP2_FLAG_NONE, nullptr, 0);
}

h2_client::~h2_client() {
  nghttp2_session_del(h2_);
}

h2_client::call h2_client::open(std::string_view path,
                                const std::vector<std::pair<std::string, std::string>>& headers) {
  std::vector<nghttp2_nv> all{copied(":method", "POST"),
                              copied(":scheme", "http"),
                              copied(":authority", "localhost"),
                              copied(":path", path),
                              copied("content-type", "application/grpc"),
                              copied("te", "trailers")};
  for (const auto& [name, value] : headers) all.push_back(copied(name, value));
  auto box = std::make_unique<outbox>();
  nghttp2_data_provider data{};
  data.source.ptr = box.get();
  data.read_callback = callbacks::write;
  const auto id = nghttp2_submit_request(h2_, nullptr, all.data(), all.size(), &data, nullptr);
  outboxes_[id] = std::move(box);
  return id;
}

void h2_client::send(call to, std::string_view bytes) {
  outboxes_.at(to)->bytes += bytes;
  nghttp2_session_resume_data(h2_, to);
}

void h2_client::finish(call which) {
  outboxes_.at(which)->is_finished = true;
  nghttp2_session_resume_data(h2_, which);
}

void h2_client::reset(call which) {
  nghttp2_submit_rst_stream(h2_, NGHTTP2_FLAG_NONE, which, NGHTTP2_CANCEL);
}

void h2_client::ping() {
  nghttp2_submit_ping(h2_, NGHTTP2_FLAG_NONE, nullptr);
}

h2_client::call h2_client::ask(const grpc::message& m) {
  const auto id = open(unary_path);
  send(id, grpc::encode_message(m));
  finish(id);
  return id;
}

std::string h2_client::take_bytes() {
  std::string all;
  const std::uint8_t* frame = nullptr;
  for (;;) {
    const auto size = nghttp2_session_mem_send(h2_, &frame);
    if (size <= 0) return all;
    all += text(frame, static_cast<std::size_t>(size));
  }
}

void h2_client::put_bytes(std::string_view bytes) {
  nghttp2_session_mem_recv(h2_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
}

}  // namespace troupe::test
