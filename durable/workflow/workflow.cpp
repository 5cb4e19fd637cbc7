#include "troupe/workflow.hpp"

#include "durable/workflow/replay.hpp"

namespace troupe {

void any_step::wait() const {
  replay_->wait({&number_, 1});
}

bool any_step::wait_for(durable::any_duration time) const {
  return replay_->wait_for(number_, time.clamped);
}

void any_step::read(const durable::type_info& type, void* value) const {
  replay_->read(number_, type, value);
}

void any_step::add_undo(const durable::type_info* actor, std::string_view key,
                        const durable::type_info& type, const void* message,
                        bool is_cleanup) const {
  replay_->undo(number_, actor, key, type, message, is_cleanup);
}

void any_step::cancel() const {
  replay_->cancel(number_);
}

workflow* workflow::current() {
  return durable::replay::current_workflow();
}

workflow::shield::shield(durable::replay& shielded) : replay(shielded) {
  replay.enter_shield();
}

workflow::shield::~shield() {
  replay.leave_shield();
}

bool workflow::should_restart() {
  return replay_.should_restart();
}

const std::string& workflow::key() const {
  return replay_.key();
}

std::uint32_t workflow::version() const {
  return replay_.version();
}

time_point workflow::now() const {
  return time_point(std::chrono::milliseconds(replay_.now_ms()));
}

std::uint64_t workflow::random() {
  return replay_.random();
}

void workflow::log(std::string_view text) {
  replay_.log(text);
}

bool workflow::is_replaying() const {
  return !replay_.is_beyond_earlier_passes();
}

void workflow::set_progress(const durable::type_info& type, const void* value) {
  replay_.set_progress(type, value);
}

step<void> workflow::sleep(durable::any_duration time) {
  return {replay_, replay_.sleep(time.clamped)};
}

std::uint32_t workflow::post(const durable::type_info& actor, std::string_view key,
                             const durable::type_info& type, const void* message,
                             bool wants_response) {
  const auto kind = wants_response ? durable::step_kind::call : durable::step_kind::send;
  return replay_.post(kind, actor, key, type, message);
}

std::uint32_t workflow::start_child(const durable::type_info& child, std::string_view key,
                                    const durable::type_info& type, const void* input) {
  return replay_.post(durable::step_kind::child, child, key, type, input);
}

std::uint32_t workflow::detach(const durable::type_info& child, std::string_view key,
                               const durable::type_info& type, const void* input) {
  return replay_.detach(child, key, type, input);
}

std::uint32_t workflow::start_effect(const durable::type_info& type, const void* request,
                                     const durable::type_info& returned, const step_limit* limit) {
  return replay_.effect(type, request, returned, limit);
}

std::uint32_t workflow::await_run(const durable::type_info& type, std::string_view key) {
  return replay_.await_run(type, key);
}

std::uint32_t workflow::expect_signal(const durable::type_info& type) {
  return replay_.signal(type);
}

std::uint32_t workflow::first_of(const std::vector<std::uint32_t>& numbers) {
  return replay_.wait(numbers);
}

void workflow::restart_with(const durable::type_info& type, const void* input) {
  replay_.restart(type, input);
}

}  // namespace troupe
