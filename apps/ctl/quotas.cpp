#include "apps/ctl/quotas.hpp"

#include "apps/ctl/backup_report.hpp"
#include "server/options_values.hpp"
#include "troupe/quota.hpp"

namespace troupe::apps {
namespace {

/// The value as the route takes it.
parsed<nlohmann::json> parse_limit(const std::string& text, unit in) {
  if (const auto word = parse_choice(text, {"inherit", "unlimited", "none"})) {
    return nlohmann::json(*word == 0 ? "inherit" : "unlimited");
  }
  if (const auto bytes = parse_quantity(text, in, 1, quota::value_max)) {
    return nlohmann::json(*bytes);
  }
  return raft::unexpected("is \"" + text + "\"; must be a size above 0 and up to 4096TiB, as in " +
                          (in == unit::bytes ? "4096, 500MiB or 1.5GiB" : "512KiB or 20MiB/s") +
                          ", or unlimited, or inherit");
}

std::string limit_text(const nlohmann::json& shown, const std::string& use, const char* per) {
  const auto name = use + "_max";
  const auto text_of = [per](const nlohmann::json& bytes) { return bytes_text(bytes) + per; };
  auto text = shown.at(name).is_null() ? "unlimited" : text_of(shown.at(name));
  const char* const between = shown.at(name).is_null() ? ", " : " of ";
  if (shown.contains(use)) text = text_of(shown.at(use)) + between + text;
  if (use == "size" && !shown.value("size_exact", true)) text = "at least " + text;
  if (!shown.contains("own")) return text;
  if (shown.at("own").at(name) != "inherit") return text + " (its own)";
  return shown.at(name).is_null() ? text : text + " (from its kind)";
}

}  // namespace

void add_quota_options(CLI::App& to, quota_arguments& given) {
  const auto add = [&to](const char* name, std::string& value, unit in, const char* help) {
    to.add_option(name, value, help)->check([in](const std::string& text) {
      const auto limit = parse_limit(text, in);
      return limit ? std::string() : limit.error();
    });
  };
  add("--size-max", given.size_max, unit::bytes,
      "the most data that a group may store: 10GiB, unlimited or inherit");
  add("--write-rate-max", given.write_rate_max, unit::bytes_per_second,
      "the most bytes of commands per second and group: 20MiB, unlimited or inherit");
}

raft::expected<nlohmann::json, failure> send_quota(session& s, const std::string& target,
                                                   const quota_arguments& given) {
  auto body = nlohmann::json::object();
  if (!given.size_max.empty()) body["size_max"] = *parse_limit(given.size_max, unit::bytes);
  if (!given.write_rate_max.empty()) {
    body["write_rate_max"] = *parse_limit(given.write_rate_max, unit::bytes_per_second);
  }
  http_request request{"GET", target + "/quota", {}, {}};
  if (!given.empty()) {
    request = {"POST", request.target, body.dump(), {{"Content-Type", "application/json"}}};
  }
  auto answer = send_for_json(s, request);
  if (answer || answer.error().code != "not_found") return answer;
  auto failed = answer.error();
  failed.message += "; the node's release has no quotas, so upgrade every node first";
  return raft::unexpected(failed);
}

std::string size_quota_text(const nlohmann::json& shown) {
  return limit_text(shown, "size", "");
}

std::string rate_quota_text(const nlohmann::json& shown) {
  return limit_text(shown, "write_rate", "/s");
}

std::string quota_text(const nlohmann::json& shown) {
  return "size " + size_quota_text(shown) + ", write rate " + rate_quota_text(shown);
}

}  // namespace troupe::apps
