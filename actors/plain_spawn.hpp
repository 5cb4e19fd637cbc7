// plain_spawn: lets CAF spawn a function that gets no arguments. Include it wherever that happens.
// Independent of Troupe's actors.
//
// CAF 0.17.6 keeps such a function's empty arguments in a null pointer, and dereferences it.
// libstdc++ aborts at that if its assertions are on, as they are in every unoptimised build.
#pragma once

#include <caf/all.hpp>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>

template <class Base, class Function, bool ReturnsBehavior, bool HasSelf>
class caf::detail::init_fun_factory_helper<Base, Function, std::shared_ptr<std::tuple<>>,
                                           ReturnsBehavior, HasSelf>
    final : public init_fun_factory_helper_base {
 public:
  init_fun_factory_helper(Function function, const std::shared_ptr<std::tuple<>>& /*null*/)
      : call_(std::move(function), std::tuple<>()) {}

  behavior operator()(local_actor* self) override {
    if (hook_ != nullptr) hook_(self);
    return call_(self);
  }

 private:
  init_fun_factory_helper<Base, Function, std::optional<std::tuple<>>, ReturnsBehavior, HasSelf>
      call_;
};
