// client_slots: divides the connections of one port among tenants. Independent of the protocol, and
// of how a connection closes. Thread-safe and non-blocking.
//
// A connection is a *newcomer* until a request shows its tenant, and only then takes one of the
// port's slots. If none is free, the tenant with the most gives one up. If that is the newcomer's
// own tenant, the request is rejected. Deciding at the accept would let a tenant beyond the limit
// displace its own working clients forever.
//
// An idle connection goes first; an HTTP client gets a 429 before the close, in case it is just
// sending a request. Next is one with a read, a wait or an unfinished upload, which gets 429. Then
// a native client, a worker's exchange, a wait for a run that the request has started, or a batch
// with watches, which is closed as by a network failure. Last is one with a write in flight.
//
// Newcomers use the free slots and a few spare ones, so a full port still learns who is asking.
// When there are too many, the oldest of the largest crowd is closed.
//
//   bound   slots_max + spare connections; the port then pauses, and the kernel queues new ones.
//           The peer port has 64 spare slots. The HTTP and gRPC ports have 1/16 of their limit,
//           from 64 to 1,024, but at most 1/32 of their open files. Half of them are for
//           connections that are closing, so at most that many with a write in flight are
//           replaced at a time
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string_view>

#include "actors/links/holder_table.hpp"
#include "actors/links/memory_budget.hpp"

namespace troupe::actors {

class client_slot;

/// For a port whose connections may have `descriptors` open files.
[[nodiscard]] std::size_t spare_slots_for(std::size_t slots_max, std::size_t descriptors);

/// Create it with std::make_shared.
class client_slots : public std::enable_shared_from_this<client_slots> {
 public:
  /// How long a port waits before it calls make_room() again.
  static constexpr std::chrono::milliseconds pause{2};

  struct limits {
    const char* name = "connections";  ///< for the log
    std::size_t slots_max = 0;
    std::size_t spare = 0;
  };

  /// Without `memory`, the connections' memory is not counted.
  client_slots(const limits& given, std::shared_ptr<memory_budget> memory);

  /// Call it before each accept. False: wait, because the connections that must close have not yet.
  [[nodiscard]] bool make_room();
  [[nodiscard]] std::shared_ptr<client_slot> open(std::string_view address);
  [[nodiscard]] std::size_t slots_max() const { return limits_.slots_max; }
  [[nodiscard]] bool is_full() const { return open_ >= limits_.slots_max; }

 private:
  friend class client_slot;
  using notice = std::function<void(shortage)>;

  /// These three need the mutex.
  [[nodiscard]] client_slot* choose_for_newcomers();
  [[nodiscard]] client_slot* choose_for(tenant_key asking, bool is_exact);
  [[nodiscard]] notice dismiss(client_slot& slot);
  void warn();

  const limits limits_;
  const std::shared_ptr<memory_budget> memory_;
  std::atomic<std::size_t> open_{0};  ///< all that are not closed
  std::atomic<std::chrono::steady_clock::time_point> warns_at_{};
  std::mutex mutex_;
  holder_table settled_;
  holder_table newcomers_;
};

/// One connection's place at its port. Use it on the connection's strand; set_activity() and
/// memory() are thread-safe. A connection that is told to give way for slots must close soon.
class client_slot : public resource_holder, public std::enable_shared_from_this<client_slot> {
 public:
  explicit client_slot(std::shared_ptr<client_slots> port) : port_(std::move(port)) {}
  ~client_slot() { close(); }  // NOLINT(bugprone-exception-escape): removing does not allocate
  client_slot(const client_slot&) = delete;
  client_slot& operator=(const client_slot&) = delete;

  /// The connection and all its memory count for this tenant from now on.
  void set_tenant(tenant_key now);
  /// Call it before each request of a tenant. False: the request must be rejected. Unless the
  /// subject `is_exact`, as a group is, several tenants may hide behind it. The connection may then
  /// also replace an idle one of its own subject.
  [[nodiscard]] bool take(bool is_exact = false);
  /// Frees the slot. Claims of memory may last longer. Idempotent.
  void close();
  [[nodiscard]] memory_source memory() { return {port_->memory_.get(), shared_from_this()}; }

 private:
  friend class client_slots;
  enum class stage : std::uint8_t { newcomer, settled, leaving, closed };

  /// With the port's mutex.
  void move_to(stage next);

  const std::shared_ptr<client_slots> port_;
  std::atomic<stage> stage_{stage::closed};       ///< changes only with the port's mutex
  std::atomic<bool> is_listed_correctly_{false};  ///< under its current tenant
};

}  // namespace troupe::actors
