#include "http/wire/router.hpp"

#include <optional>
#include <utility>

#include "http/wire/error_answer.hpp"
#include "http/wire/request_counts.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

bool begins_with_segment(std::string_view path, std::string_view prefix) {
  return path.substr(0, prefix.size()) == prefix &&
         (path.size() == prefix.size() || path[prefix.size()] == '/');
}

/// nacos/behaviour#requests: an unknown method or path of the naming API is 501, elsewhere 404 and
/// 405.
response nacos_unknown(const request& r, const std::string& allowed) {
  const std::string text = "text/plain;charset=UTF-8";
  if (begins_with_segment(r.path, "/nacos/v1/ns")) {
    return {501, "no such api:" + std::string(r.method) + ":" + std::string(r.path), text, {}};
  }
  if (!allowed.empty()) return {405, "method not allowed", text, {{"Allow", allowed}}};
  return {404, "not found", text, {}};
}

response unknown(const request& r, const std::string& allowed) {
  if (begins_with_segment(r.path, "/nacos")) return nacos_unknown(r, allowed);
  if (allowed.empty()) {
    return answer_of(404, "not_found", "no route matches " + std::string(r.path));
  }
  auto answer = answer_of(405, "method_not_allowed",
                          std::string(r.method) + " is not allowed; use " + allowed);
  answer.headers.emplace_back("Allow", allowed);
  return answer;
}

}  // namespace

void router::add(std::string method, std::string pattern, handler handle, gate own_gate) {
  entry e;
  e.method = std::move(method);
  e.handle = std::move(handle);
  e.own_gate = std::move(own_gate);
  const auto open = pattern.find('{');
  e.captures = open != std::string::npos;
  e.before = pattern.substr(0, open);
  if (e.captures) {
    const auto close = pattern.find('}', open);
    e.tail = pattern.compare(close - 3, 3, "...") == 0;
    e.after = pattern.substr(close + 1);
  }
  std::string_view captured;
  if (e.captures) {
    capturing_.push_back(entries_.size());
    for (auto& [path, routes] : by_path_) {
      if (e.matches(path, captured)) routes.push_back(entries_.size());
    }
  } else {
    const auto [known, is_new] = by_path_.try_emplace(pattern);
    for (const auto i : capturing_) {
      if (is_new && entries_[i].matches(pattern, captured)) known->second.push_back(i);
    }
    known->second.push_back(entries_.size());
  }
  entries_.push_back(std::move(e));
}

void router::count_in(std::shared_ptr<request_counts> counts) {
  counts_ = std::move(counts);
  const auto named = patterns();
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    entries_[i].tally = &counts_->add_route("http", named[i].first + ' ' + named[i].second);
  }
  unknown_tally_ = &counts_->add_route("http", "unknown");
}

handler router::find(std::string_view method, std::string_view pattern) const {
  for (const auto& e : entries_) {
    if (!e.captures && e.method == method && e.before == pattern) return e.handle;
  }
  return {};
}

std::vector<std::pair<std::string, std::string>> router::patterns() const {
  std::vector<std::pair<std::string, std::string>> all;
  for (const auto& e : entries_) {
    const auto* const braces = !e.captures ? "" : e.tail ? "{...}" : "{}";
    all.emplace_back(e.method, e.before + braces + e.after);
  }
  return all;
}

bool router::entry::matches(std::string_view path, std::string_view& captured) const {
  if (!captures) return path == before;
  if (path.size() < before.size() + after.size()) return false;
  if (path.substr(0, before.size()) != before) return false;
  if (path.substr(path.size() - after.size()) != after) return false;
  captured = path.substr(before.size(), path.size() - before.size() - after.size());
  return tail || (!captured.empty() && captured.find('/') == std::string_view::npos);
}

void router::route(const exchange_ptr& call) const {
  const auto& r = call->request();
  std::string allowed;
  const auto known = by_path_.find(r.path);
  for (const auto i : known != by_path_.end() ? known->second : capturing_) {
    const auto& e = entries_[i];
    std::string_view captured;
    if (!e.matches(r.path, captured)) continue;
    if (e.method == r.method || (r.method == "HEAD" && e.method == "GET")) {
      if (counts_) call->count_in(*e.tally);
      const auto pass = [call, &handle = e.handle, captured] {
        if (!call->take_slot()) return;
        if (auto decoded = percent_decode(captured)) return handle(call, std::move(*decoded));
        call->respond(invalid_argument("path: a '%' is not followed by two hexadecimal digits"));
      };
      const auto& check = e.own_gate ? e.own_gate : gate_;
      return check ? check(call, pass) : pass();
    }
    allowed.append(allowed.empty() ? "" : ", ").append(e.method);
    if (e.method == "GET") allowed.append(", HEAD");
  }
  if (counts_) call->count_in(*unknown_tally_);
  call->respond(unknown(r, allowed));
}

}  // namespace troupe::http
