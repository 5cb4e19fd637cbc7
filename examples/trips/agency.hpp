// agency: the booking's effect handlers, which call a travel agency such as agency.py.
#pragma once

#include "booking.hpp"
#include "http_post.hpp"

/// A handler gets a setting by capturing it. Effects run outside the replicated log, so the
/// address may differ between nodes, and change without a new version.
inline troupe::app with_agency(troupe::app app, const std::string& url) {
  app.effect<reserve>([url](const reserve& r, const troupe::attempt& a) {
    http_post(url + "/reserve", {{"trip", r.trip}, {"what", r.what}}, a);
  });
  app.effect<release>([url](const release& r, const troupe::attempt& a) {
    http_post(url + "/release", {{"trip", r.trip}, {"what", r.what}}, a);
  });
  app.effect<charge>([url](const charge& c, const troupe::attempt& a) {
    http_post(url + "/charge", {{"trip", c.trip}, {"cents", std::to_string(c.cents)}}, a);
  });
  return app;
}
