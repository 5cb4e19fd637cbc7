#include "tests/durable/workers/model_run.hpp"

#include <algorithm>

namespace troupe::durable::worker_test {

std::vector<model_run::attempt> model_run::take(const json& records) {
  for (const auto& record : records) take_record(record);
  for (const auto& one : unconfirmed_) steps_[one.step].is_offer = false;
  return std::exchange(unconfirmed_, {});
}

void model_run::take_record(const json& record) {
  const auto kind = record.at("kind").get<std::string>();
  if (kind == "start") begin(record);
  if (kind == "signal") signals_.insert(record.at("number").get<int>());
  if (kind == "cancel") cancellation_ = record.at("number");
  if (kind == "deliver") replayed_.push_back(record);
  if (!record.contains("step")) return;
  auto& step = steps_[record["step"]];
  if (kind == "step") step = {.check = record.at("check"), .is_ready = !record.contains("limit")};
  if (kind == "result" && step.arrival == 0) step.arrival = ++arrivals_;
  if (kind == "attempt") ++step.attempts;
  if (kind == "attempt" || kind == "failure") step.is_lost = kind == "attempt";
  if (kind == "ready" || kind == "failure" || kind == "wait") step.is_ready = kind == "ready";
  if (kind != "wait" || !std::exchange(step.is_offer, false)) return;
  step.is_running = false;
  --step.attempts;
  std::erase_if(unconfirmed_, [&](const attempt& one) { return record["step"] == one.step; });
}

void model_run::begin(const json& start) {
  plan_ = start.at("input").at("plan");
  time_ms_ = start.at("time_ms");
  if (!plan_.starts_with('@')) return;
  has_ended_ = time_ms_ < std::stoll(plan_.substr(1));
  if (has_ended_) {
    unsent_.push_back({{"kind", "end"}, {"phase", "stuck"}, {"error", "time went back"}});
  }
  plan_.erase(0, plan_.find('|') + 1);
}

void model_run::end_step(int number, const std::string& state) {
  steps_[number].arrival = ++arrivals_;
  json record{{"kind", "result"}, {"step", number}, {"state", state}};
  record[state == "completed" ? "text" : "error"] = "1";
  unsent_.push_back(std::move(record));
}

void model_run::end_attempt(int number, bool has_failed) {
  auto& step = steps_[number];
  step.is_running = step.is_ready = false;
  if (!has_failed) return end_step(number, "completed");
  unsent_.push_back({{"kind", "failure"}, {"step", number}, {"error", "no"}, {"retry_ms", 50}});
}

bool model_run::is_busy() const {
  return !unsent_.empty() ||
         std::ranges::any_of(steps_, [](const auto& one) { return one.second.is_running; });
}

void model_run::start_step(char kind) {
  const auto number = ++started_;
  auto& step = steps_[number];
  step.kind = kind;
  awaited_.insert(number);
  const auto check = kind + order_;
  if (step.check == check) return;
  if (!step.check.empty()) {
    unsent_.push_back({{"kind", "end"}, {"phase", "stuck"}, {"error", "it has diverged"}});
    return;
  }
  step.check = check;
  step.is_offer = kind == 'l' && offers_;
  step.is_ready = kind != 'l' || offers_;
  json record{{"kind", "step"}, {"step", number}, {"do", "effect"}, {"name", "go"}};
  record["check"] = check;
  if (kind == 'l') record["limit"] = {{"name", "db"}, {"max", permits}};
  if (kind == 's') record.update({{"do", "sleep"}, {"after_ms", 300}});
  if (kind == 'g') record["do"] = "signal";
  if (kind == 'c') record.update({{"do", "call"}, {"type", "Log"}, {"name", "copy"}});
  if (kind == 'k') record.update({{"do", "child"}, {"type", "Flow"}, {"name", "Flow"}});
  if (kind == 'c' || kind == 'k') record["key"] = key_ + '.' + std::to_string(number);
  if (kind == 'k') record["params"]["plan"] = "l|o";
  unsent_.push_back(std::move(record));
}

json model_run::next_delivery() const {
  json record{{"kind", "deliver"}, {"time_ms", std::max(time_ms_, clock_ms_)}};
  if (cancellation_ != 0 && !is_cancelled_) {
    record["record"] = cancellation_;
    return record;
  }
  int earliest = 0;
  for (const auto number : awaited_) {
    const auto& step = steps_.at(number);
    if (step.kind == 'g' && !signals_.empty()) {
      record.update({{"step", number}, {"record", *signals_.begin()}});
      return record;
    }
    if (step.arrival == 0 || (earliest != 0 && earliest < step.arrival)) continue;
    earliest = step.arrival;
    record["step"] = number;
  }
  return earliest == 0 ? json() : record;
}

void model_run::deliver(const json& record) {
  const auto number = record.value("step", 0);
  time_ms_ = record.at("time_ms");
  order_ += static_cast<char>('a' + number);
  awaited_.erase(number);
  signals_.erase(record.value("record", 0));
  if (number != 0) return;
  is_cancelled_ = true;
  plan_.clear();
  std::erase_if(awaited_, [this](int one) {
    const bool is_wait = steps_[one].kind == 's' || steps_[one].kind == 'g';
    if (is_wait && steps_[one].arrival == 0) end_step(one, "abandoned");
    return is_wait;
  });
}

void model_run::run_function() {
  while (!has_ended_) {
    if (awaited_.empty() && plan_.empty()) {
      has_ended_ = true;
      json record{{"kind", "end"}, {"phase", is_cancelled_ ? "failed" : "completed"}};
      record[is_cancelled_ ? "error" : "value"] = is_cancelled_ ? "cancelled" : order_;
      unsent_.push_back(std::move(record));
    } else if (awaited_.empty() && plan_.starts_with('r')) {
      has_ended_ = true;
      const auto rest = '@' + std::to_string(time_ms_) + plan_.substr(1);
      unsent_.push_back({{"kind", "restart"}, {"input", {{"plan", rest}}}});
    } else if (awaited_.empty()) {
      const auto round = plan_.substr(0, plan_.find('|'));
      plan_.erase(0, round.size() + 1);
      for (const char kind : round) start_step(kind);
    } else if (!replayed_.empty()) {
      deliver(replayed_.front());
      replayed_.pop_front();
    } else if (const auto next = next_delivery(); !next.is_null()) {
      unsent_.push_back(next);
      deliver(next);
    } else {
      return;
    }
  }
}

json model_run::take_unsent() {
  for (auto& [number, step] : steps_) {
    if (step.check.starts_with('o') && step.is_lost && step.arrival == 0) {
      end_step(number, "uncertain");
    }
  }
  run_function();
  for (auto& [number, step] : steps_) {
    const bool is_effect = step.kind == 'e' || step.kind == 'o' || step.kind == 'l';
    if (!is_effect || !step.is_ready || step.is_running || step.arrival != 0) continue;
    step.is_running = true;
    unconfirmed_.push_back({number, ++step.attempts, step.kind == 'o'});
    unsent_.push_back({{"kind", "attempt"}, {"step", number}, {"timeout_ms", 3000}});
    if (step.is_offer) unsent_.back()["offered"] = true;
  }
  return std::exchange(unsent_, json::array());
}

}  // namespace troupe::durable::worker_test
