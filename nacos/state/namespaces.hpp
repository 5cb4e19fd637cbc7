// namespaces: the part of the configuration group that keeps Nacos namespaces: which exist beside
// the default one, how they are called. Knows nothing of HTTP and of what lies in a namespace: the
// data of a removed one stays. nacos/behaviour#namespaces; namespace_messages.hpp says what it
// understands.
//
// Uses the keys of its group that begin with 'n'.
#pragma once

#include <memory>
#include <string_view>

#include "nacos/state/configuration/namespace_observer.hpp"
#include "processors/configuration/configuration_part.hpp"
#include "processors/configuration/untold_news.hpp"

namespace troupe::processors {

class namespaces final : public configuration_part {
 public:
  explicit namespaces(std::shared_ptr<spaces::namespace_observer> told = nullptr)
      : news_(std::move(told)) {}

  [[nodiscard]] bool understands(std::string_view verb) const override;
  reply apply(const command& entry, persistence::state_batch& batch) override;
  [[nodiscard]] reply query(std::string_view request,
                            const persistence::state_view& view) const override;
  [[nodiscard]] bool query_may_scan(std::string_view) const override { return false; }
  void loaded(const persistence::state_view& view) override;
  void committed() override { news_.tell(); }

 private:
  reply put(const spaces::command& c, persistence::state_batch& batch);
  reply remove(const spaces::command& c, persistence::state_batch& batch);

  untold_news<spaces::namespace_observer> news_;
};

// A reply has only `refused`, so the routes match these texts, which are Nacos's own.
std::string namespace_exists_text(std::string_view id);
std::string namespace_missing_text(std::string_view id);

}  // namespace troupe::processors
