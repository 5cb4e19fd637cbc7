#include "nacos/grpc/requests/fuzzy_pattern.hpp"

namespace troupe::grpc {

std::optional<fuzzy_pattern> fuzzy_pattern::read(std::string_view text) {
  constexpr std::string_view splitter = ">>";
  const auto first = text.find(splitter);
  if (first == std::string_view::npos) return std::nullopt;
  const auto rest = text.substr(first + splitter.size());
  const auto second = rest.find(splitter);
  if (second == std::string_view::npos) return std::nullopt;
  const auto group = rest.substr(0, second);
  const auto name = rest.substr(second + splitter.size());
  if (group.empty() || name.empty() || name.find(splitter) != std::string_view::npos) {
    return std::nullopt;
  }
  const auto in = text.substr(0, first);
  return fuzzy_pattern(in.empty() ? "public" : in, group, name);
}

fuzzy_pattern::part::part(std::string_view text) {
  if (!text.empty() && text.front() == '*') {
    open_before_ = true;
    text.remove_prefix(1);
  }
  if (!text.empty() && text.back() == '*') {
    open_behind_ = true;
    text.remove_suffix(1);
  }
  text_ = text;
}

bool fuzzy_pattern::part::matches(std::string_view text) const {
  if (text_.empty() && (open_before_ || open_behind_)) return true;
  if (open_before_ && open_behind_) return text.find(text_) != std::string_view::npos;
  if (open_before_) return text.ends_with(text_);
  if (open_behind_) return text.starts_with(text_);
  return text == text_;
}

bool fuzzy_pattern::matches(const resource_name& n) const {
  return n.namespace_id == namespace_id_ && group_.matches(n.group) && name_.matches(n.name);
}

}  // namespace troupe::grpc
