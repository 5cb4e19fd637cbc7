#include "server/module_host.hpp"

#include <exception>

#include "actors/logging.hpp"
#include "http/access/guard.hpp"
#include "http/metrics/families.hpp"

namespace troupe::apps {
namespace {

/// Outlives the hook that receives it, because a module may have kept a reference.
template <class Argument>
struct kept_argument {
  explicit kept_argument(typename Argument::internals from) : inside(std::move(from)) {}

  typename Argument::internals inside;
  Argument argument{inside};
};

/// Turns an exception into an error, and names the module in either.
error call_hook(const server_module& module, const std::function<error()>& hook) {
  error result;
  try {
    result = hook();
  } catch (const std::exception& e) {
    result = {error_code::refused, e.what(), {}};
  } catch (...) {
    result = {error_code::refused, "unknown exception", {}};
  }
  if (result.code != error_code::ok) {
    result.message = "module " + module.name() + ": " + result.message;
  }
  return result;
}

void call_during_shutdown(server_module& module, void (server_module::*hook)()) {
  const auto result = call_hook(module, [&] {
    (module.*hook)();
    return error{};
  });
  if (result.code != error_code::ok) actors::log_error("{}; shutdown continues", result.message);
}

error check_last_names(const std::vector<setting>& settings, std::size_t first) {
  std::set<std::string_view> taken{"config", "help", "version"};
  for (std::size_t i = 0; i < settings.size(); ++i) {
    const std::string_view name = settings[i].name;
    const bool is_new = taken.insert(name).second;
    if (i < first) continue;
    const bool is_valid =
        !name.empty() && name.front() != '-' && !name.starts_with("troupe-") &&
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
    if (is_new && is_valid) continue;
    return {error_code::invalid_argument,
            "setting '" + std::string(name) +
                (is_new ? "' is invalid: use lower-case letters, digits and '-', without the "
                          "prefix '-' or 'troupe-'"
                        : "' exists already"),
            {}};
  }
  return {};
}

/// Adds what was registered through the public interface to what a built-in module has set.
http::extension extension_of(module_context::internals&& registered) {
  auto e = std::move(registered.extension);
  e.add_routes = [built_in = std::move(e.add_routes), routes = std::move(registered.routes)](
                     http::router& router, const http::guard& guard) {
    if (built_in) built_in(router, guard);
    for (const auto& r : routes) {
      router.add(r.method, r.pattern, r.handle, guard.gate_for(r.access));
    }
  };
  e.check_readiness = [built_in = std::move(e.check_readiness), name = e.name,
                       checks = std::move(registered.checks)](std::vector<std::string>& reasons) {
    if (built_in) built_in(reasons);
    for (const auto& check : checks) {
      if (const auto why = check(); !why.empty()) reasons.emplace_back(name).append(": " + why);
    }
  };
  e.add_metrics = [built_in = std::move(e.add_metrics), metrics = std::move(registered.metrics)](
                      const node_status& node, std::vector<prometheus::MetricFamily>& all) {
    if (built_in) built_in(node, all);
    for (const auto& m : metrics) {
      const auto type = m.is_counter ? http::metrics::counter : http::metrics::gauge;
      all.push_back(http::metrics::one_value(m.name, m.help, type, m.read()));
    }
  };
  return e;
}

}  // namespace

error module_host::declare(program& to) {
  for (const auto& module : modules_) {
    const auto kept = std::make_shared<kept_argument<module_settings>>(
        module_settings::internals{texts_.emplace_back(module->name()).c_str(), to.settings, texts_,
                                   to.auth_request, to.tls_request});
    kept_.push_back(kept);
    auto result = call_hook(*module, [&, first = to.settings.size()] {
      module->declare(kept->argument);
      return check_last_names(to.settings, first);
    });
    kept->inside.is_declared = true;
    if (result.code != error_code::ok) return result;
  }
  return {};
}

error module_host::setup(server_assembly& server) {
  for (const auto& module : modules_) {
    const auto kept =
        std::make_shared<kept_argument<module_context>>(module_context::internals{server, taken_});
    server.kept.push_back(kept);
    auto& inside = kept->inside;
    inside.extension.name = module->name();
    auto result = call_hook(*module, [&] {
      auto own = module->setup(kept->argument);
      if (own.code != error_code::ok) return own;
      ++set_up_;
      return inside.failure;
    });
    inside.is_set_up = true;
    if (result.code != error_code::ok) return result;
    server.http.extensions.push_back(extension_of(std::move(inside)));
  }
  return {};
}

error module_host::start() {
  for (const auto& module : modules_) {
    auto result = call_hook(*module, [&] { return module->start(); });
    if (result.code != error_code::ok) return result;
  }
  return {};
}

void module_host::drain() {
  for (auto i = set_up_; i > 0; --i) call_during_shutdown(*modules_[i - 1], &server_module::drain);
}

void module_host::stop() {
  for (; set_up_ > 0; --set_up_) call_during_shutdown(*modules_[set_up_ - 1], &server_module::stop);
}

}  // namespace troupe::apps
