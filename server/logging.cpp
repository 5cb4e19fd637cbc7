#include "server/logging.hpp"

#include <spdlog/details/file_helper.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>

#include "actors/logging.hpp"

namespace troupe::apps {
namespace {

/// The message as a JSON string: quotes, control characters and broken UTF-8 do no harm.
class json_message : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& m, const std::tm&,
              spdlog::memory_buf_t& out) override {
    const nlohmann::json text(std::string(m.payload.data(), m.payload.size()));
    const auto quoted = text.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    out.append(quoted.data(), quoted.data() + quoted.size());
  }
  [[nodiscard]] std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<json_message>();
  }
};

/// spdlog's own file sinks keep the file that they have opened.
class log_file : public spdlog::sinks::base_sink<std::mutex> {
 public:
  explicit log_file(std::string name) : name_(std::move(name)), file_(open()) {}

  void reopen() {
    auto fresh = open();
    const std::lock_guard lock(mutex_);
    file_.swap(fresh);
  }

 private:
  [[nodiscard]] std::unique_ptr<spdlog::details::file_helper> open() const {
    auto file = std::make_unique<spdlog::details::file_helper>();
    file->open(name_);
    return file;
  }
  void sink_it_(const spdlog::details::log_msg& m) override {
    spdlog::memory_buf_t line;
    formatter_->format(m, line);
    file_->write(line);
  }
  void flush_() override { file_->flush(); }

  const std::string name_;
  std::unique_ptr<spdlog::details::file_helper> file_;
};

spdlog::level::level_enum level_of(log_level l) {
  switch (l) {
    case log_level::trace:
      return spdlog::level::trace;
    case log_level::debug:
      return spdlog::level::debug;
    case log_level::info:
      return spdlog::level::info;
    case log_level::warn:
      return spdlog::level::warn;
    case log_level::error:
      return spdlog::level::err;
  }
  return spdlog::level::info;
}

}  // namespace

std::string start_logging(const trouped_options& options) {
  std::shared_ptr<spdlog::logger> logger;
  try {
    logger = options.log_file.empty() ? spdlog::stderr_logger_mt("trouped")
                                      : spdlog::create<log_file>("trouped", options.log_file);
  } catch (const spdlog::spdlog_ex& e) {
    return options.log_file + ": " + e.what() + "; give a writable file";
  }
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  if (options.log_format == log_format::json) {
    formatter->add_flag<json_message>('*').set_pattern(
        R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l","node":)" + to_string(options.node_id) +
        R"(,"message":%*})");
  } else {
    formatter->set_pattern("%Y-%m-%d %H:%M:%S.%e%z [%l] %v");
  }
  logger->set_formatter(std::move(formatter));
  logger->set_level(level_of(options.log_level));
  logger->flush_on(spdlog::level::info);
  spdlog::set_default_logger(std::move(logger));
  return {};
}

void reopen_log() {
  for (const auto& sink : spdlog::default_logger()->sinks()) {
    const auto file = std::dynamic_pointer_cast<log_file>(sink);
    if (!file) continue;
    try {
      file->reopen();
    } catch (const spdlog::spdlog_ex& e) {
      actors::log_warning("cannot reopen the log file; still writing to the old one: {}", e.what());
    }
  }
}

}  // namespace troupe::apps
