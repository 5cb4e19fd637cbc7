// session: one connection: reads requests one at a time, hands each to the router, writes the
// answer. Knows nothing of what is asked and of the port.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "actors/blocking_work.hpp"
#include "http/wire/context_path.hpp"
#include "http/wire/open_port.hpp"
#include "http/wire/router.hpp"
#include "http/wire/server_options.hpp"
#include "http/wire/turn_queue.hpp"

namespace troupe::http {

class connection {
 public:
  connection() = default;
  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;
  virtual ~connection() = default;
  virtual void close() = 0;  ///< from any thread
  /// Closes once everything that was asked is answered. From any thread.
  virtual void finish_up() = 0;
};

/// What the connections of a server share; outlives each of them.
class serving {
 public:
  explicit serving(server_options o);

  const server_options options;
  const std::shared_ptr<actors::client_slots> slots;
  router routes;  ///< constant once the server has started
  context_path context;  ///< likewise
  /// Where long answers are made. Not shared: a job that was its last owner would wait for itself.
  std::weak_ptr<actors::blocking_work> aside;
  /// See paced_response::turns(). A few, so that they leave room in the queue of `aside`.
  const std::shared_ptr<turn_queue> turns = std::make_shared<turn_queue>(8);

  [[nodiscard]] std::size_t count() const { return count_; }
  /// The connection's id, for removed().
  std::uint64_t added(const std::shared_ptr<connection>& c);
  void removed(std::uint64_t id);
  void close_all();

  /// From now on each connection ends with the answer that it is owed, the others at once.
  void drain();
  [[nodiscard]] bool is_draining() const { return draining_; }
  /// Counted from the first byte of a request to the last of its answer.
  void owe(bool one_more) { one_more ? ++owed_ : --owed_; }
  [[nodiscard]] bool owes_answers() const { return owed_ > 0; }

 private:
  std::vector<std::shared_ptr<connection>> held();

  std::atomic<bool> draining_{false};
  std::atomic<std::size_t> owed_{0};
  std::atomic<std::size_t> count_{0};
  std::mutex mutex_;
  std::uint64_t next_id_ = 1;
  std::unordered_map<std::uint64_t, std::weak_ptr<connection>> open_;
};

/// Takes the connection over. Lives until it is closed.
void serve(tcp_socket socket, const std::shared_ptr<serving>& shared);

}  // namespace troupe::http
