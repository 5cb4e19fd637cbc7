// session: one client from its setup until its connection is given up: what it said of itself, when
// it was heard, and how it is told something. Knows nothing of services and configurations.
//
// From any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "nacos/grpc/client_link.hpp"
#include "nacos/grpc/requests/answer_body.hpp"

namespace troupe::grpc {

class session {
 public:
  /// What a client says when it connects.
  struct client {
    std::string version;  ///< "Nacos-Java-Client:v3.0.3"
    std::string app;
    std::string ip;   ///< what it believes to have
    std::string tag;  ///< of releases that are for it; empty: none
    std::uint64_t since_ms = 0;
  };

  /// `name` differs from those of all other sessions, also of earlier ones of this connection.
  session(client_link_ptr link, std::string name, client said)
      : link_(std::move(link)), name_(std::move(name)), said_(std::move(said)) {}

  [[nodiscard]] const client_link_ptr& link() const { return link_; }
  /// Whose ephemeral instances.
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const client& said() const { return said_; }
  [[nodiscard]] bool is_java() const { return said_.version.starts_with("Nacos-Java-Client"); }

  /// It asks to listen to configurations; true the first time.
  bool note_listen() { return !has_listened_.exchange(true); }

  /// The number of the next push; clients name it in their answer.
  std::uint64_t next_request() { return ++requests_; }
  bool push(std::string_view type, std::string_view module, std::uint64_t request,
            const json_members& more = {}) {
    return link_->push(pushed(type, module, request, more));
  }

  /// Whatever it registers from now on has to be taken away again by who registers it.
  void end() { ended_ = true; }
  [[nodiscard]] bool has_ended() const { return ended_; }

  /// It was asked to connect to another node.
  void send_away() { sent_away_ = true; }
  [[nodiscard]] bool is_sent_away() const { return sent_away_; }

 private:
  const client_link_ptr link_;
  const std::string name_;
  const client said_;
  std::atomic<std::uint64_t> requests_{0};
  std::atomic<bool> ended_{false};
  std::atomic<bool> sent_away_{false};
  std::atomic<bool> has_listened_{false};
};

using session_ptr = std::shared_ptr<session>;

}  // namespace troupe::grpc
