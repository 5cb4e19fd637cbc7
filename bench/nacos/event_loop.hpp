// event_loop: runs TCP connections on one thread. Independent of their protocols. It calls epoll
// directly because the load shares its cores with the servers, and must cost less than they do.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::bench::nacos {

/// Monotonic time.
double now_s();

struct response {
  /// The protocol reported success. The body may still be wrong.
  bool is_success = false;
  /// Valid during the callback.
  std::string_view body;
  double latency_s = 0;
};
using on_response = std::function<void(const response&)>;

class connection;

/// Throws std::runtime_error when a connection fails, as do the connections.
class event_loop {
 public:
  event_loop();
  event_loop(const event_loop&) = delete;
  event_loop& operator=(const event_loop&) = delete;
  ~event_loop();

  void run_for(double seconds);
  /// Runs until every call has its response. Throws after the timeout.
  void drain(double timeout_s);

 private:
  friend class connection;
  void poll();
  void flush();

  const int epoll_;
  std::vector<char> buffer_;
  std::vector<connection*> unflushed_;
  std::size_t calls_in_flight_ = 0;
};

/// Has no queue limit of its own: the loads are closed loops.
class connection {
 public:
  connection(event_loop& loop, std::string endpoint);
  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;
  virtual ~connection();

  virtual void call(std::string_view request, on_response done) = 0;

 protected:
  /// Handles the complete messages at the start of `input`, and returns their size.
  virtual std::size_t consume(std::string_view input) = 0;
  /// What is appended here is sent before the loop waits again.
  std::string& output();
  void call_began() { ++loop_.calls_in_flight_; }
  void call_ended() { --loop_.calls_in_flight_; }
  void reconnect();
  [[noreturn]] void fail(const std::string& reason) const;

 private:
  friend class event_loop;
  void receive(std::vector<char>& buffer);
  void send();

  event_loop& loop_;
  const std::string endpoint_;
  int socket_ = -1;
  std::string incomplete_;
  std::string output_;
};

}  // namespace troupe::bench::nacos
