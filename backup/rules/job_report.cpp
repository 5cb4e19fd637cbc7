#include "backup/rules/job_report.hpp"

#include <utility>

#include "codec/short_listing.hpp"

namespace troupe::groups {

void job_report::add(const std::string& group, job_outcome outcome, std::string message) {
  ++counts_.at(static_cast<std::size_t>(outcome));
  if (outcome != job_outcome::done) messages_[outcome][group] = std::move(message);
}

std::vector<std::string> job_report::groups(job_outcome outcome) const {
  std::vector<std::string> names;
  if (!messages_.contains(outcome)) return names;
  for (const auto& [group, message] : messages_.at(outcome)) names.push_back(group);
  return names;
}

std::string job_report::summary(std::string_view verb) const {
  const auto done = count(job_outcome::done) + count(job_outcome::warned);
  auto text = (std::to_string(done) + (done == 1 ? " group " : " groups ")).append(verb);
  const auto mention = [&](job_outcome outcome, const char* words) {
    if (count(outcome) > 0) text += ", " + std::to_string(count(outcome)) + words;
  };
  mention(job_outcome::warned, " of them with a warning");
  mention(job_outcome::removed, " removed meanwhile");
  mention(job_outcome::failed, " failed");
  return text;
}

std::vector<std::string> job_report::lines(job_outcome outcome) const {
  std::vector<std::string> all;
  if (!messages_.contains(outcome)) return all;
  codec::short_listing listing;
  for (const auto& [group, message] : messages_.at(outcome)) {
    if (listing.shows(group)) all.push_back((group + ": ").append(message));
  }
  for (const auto& rest : listing.omissions()) all.push_back("and " + rest);
  return all;
}

}  // namespace troupe::groups
