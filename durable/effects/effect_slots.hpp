// effect_slots: limits how many attempts of each effect type run on one node, and shares them
// fairly among an app's shards. Independent of what an attempt does, and of threads. Thread-safe.
//
// A driver takes a slot before it reads an effect, so an attempt never waits after that read.
//
//   bound   `concurrency` slots per type; each claim waits in that type's queue at most once
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace troupe::durable {

/// The permission for one attempt. The slot is free again when the last copy is destroyed.
using effect_slot = std::shared_ptr<void>;

class effect_slots {
  struct of_type;

 public:
  /// One driver's use of one type's slots. Its slots may outlive it, and it may outlive `from`.
  class claim {
   public:
    /// `wake` may be empty. It asks for another take(), from any thread.
    claim(effect_slots& from, const std::string& effect, std::size_t concurrency,
          std::function<void()> wake);
    claim(const claim&) = delete;
    claim& operator=(const claim&) = delete;
    ~claim() { static_cast<void>(take(0)); }

    /// Returns up to `wanted` slots. With fewer, the claim waits for one behind the other claims.
    /// A slot that was kept for it and is no longer wanted passes on.
    [[nodiscard]] std::vector<effect_slot> take(std::size_t wanted);

   private:
    static void release(of_type& type);

    const std::shared_ptr<of_type> type_;
    const std::function<void()> wake_;
    // Under the type's mutex.
    bool is_waiting_ = false;
    bool is_granted_ = false;  ///< a slot is kept for it
  };

 private:
  std::shared_ptr<of_type> type_of_effect(const std::string& effect, std::size_t concurrency);

  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<of_type>> types_;
};

}  // namespace troupe::durable
