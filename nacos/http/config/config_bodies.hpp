// config_bodies: the JSON and the headers in which configurations and their history are shown
// (nacos/behaviour#configurations, #history). Fields stand in Nacos's order. Knows nothing of
// requests.
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

#include "http/wire/exchange.hpp"
#include "nacos/state/configuration/configuration_queries.hpp"

namespace troupe::http {

/// The content itself, with digest, type and date in headers: GET of v1.
response config_content(const processors::config::item& i, std::string_view content);
/// The same of v2: the content in a Result, with the same headers.
response config_result(const processors::config::item& i, std::string_view content);
/// Everything about one: GET with show=all.
nlohmann::ordered_json config_details(const processors::config::item& i, std::string_view content);
/// A release for some: as config_details() begins, and for whom it is.
nlohmann::ordered_json config_beta(const processors::config::kept_release& r,
                                   std::string_view content);
nlohmann::ordered_json config_beta_v3(const processors::config::kept_release& r,
                                      std::string_view content);
/// What clients of Nacos 3 read.
nlohmann::ordered_json config_for_client(const processors::config::item& i,
                                         std::string_view content,
                                         const processors::config::audience& to);
/// The same fields under the names that Nacos 3 has for them.
nlohmann::ordered_json v3_names(nlohmann::ordered_json shown);
/// What /catalog tells.
nlohmann::ordered_json config_catalog(const processors::config::item& i);
nlohmann::ordered_json config_page(const processors::config::search_reply& found,
                                   const processors::config::page_wanted& page);
/// The same for Nacos 3: without contents.
nlohmann::ordered_json config_summaries(const processors::config::search_reply& found,
                                        const processors::config::page_wanted& page);
/// Those of a namespace, without contents.
nlohmann::ordered_json config_list(const processors::config::list_reply& found);
nlohmann::ordered_json config_list_v3(const processors::config::list_reply& found);

nlohmann::ordered_json history_page(const processors::config::history_reply& found,
                                    const processors::config::page_wanted& page);
/// A page or a row for Nacos 3: times are numbers there.
nlohmann::ordered_json history_page_v3(const processors::config::history_reply& found,
                                       const processors::config::page_wanted& page);
nlohmann::ordered_json history_details_v3(const processors::config::history_row& row,
                                          std::string_view content);
/// What a change made of what: `outcome` is null unless it was an update.
nlohmann::ordered_json history_change(const processors::config::history_row& row,
                                      std::string_view before, std::string_view after,
                                      const processors::config::item* outcome);
nlohmann::ordered_json history_details(const processors::config::history_row& row,
                                       std::string_view content);

/// What keeps proxies and clients from answering for us.
void forbid_caching(response& r);

}  // namespace troupe::http
