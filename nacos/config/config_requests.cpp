#include "nacos/config/config_requests.hpp"

#include <memory>
#include <string>
#include <utility>

#include "processors/md5.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;

/// Texts of `what` lie in the request, which `call` and `said` hold, in `type` and in `md5`.
struct publication {
  exchange_ptr call;
  config_parameters said;
  cfg::publish what;
  cfg::audience to;
  std::string md5;
  std::string type;
};
using publication_ptr = std::shared_ptr<publication>;
using published = std::function<void(bool published)>;

/// The command that older members know keeps no type and creates nothing over an expected digest.
void publish_as_before(config_centre& centre, const publication_ptr& p, const published& then) {
  centre.propose(p->call, p->said.dialect(), cfg::encode(p->what),
                 [centre = centre.shared_from_this(), p, then](const cfg::write_reply& done) {
                   if (done.done || !done.md5.empty()) return then(done.done);
                   // Of two who do this at once the second is refused, and sees what the first
                   // published.
                   p->what.expected_md5 = std::string_view();
                   p->what.stamp = centre->next_stamp();
                   centre->propose(p->call, p->said.dialect(), cfg::encode(p->what),
                                   [then](const cfg::write_reply& again) { then(again.done); });
                 });
}

void find_type_before(config_centre& centre, const publication_ptr& p, published then) {
  if (!p->what.type.empty()) return publish_as_before(centre, p, then);
  centre.ask<cfg::get_reply>(
      p->call, p->said.dialect(), consistency::linearizable, cfg::encode(cfg::get{p->what.key}),
      cfg::decode_get_reply,
      [centre = centre.shared_from_this(), p, then = std::move(then)](const cfg::get_reply& found) {
        p->type = found.item ? found.item->type : cfg::type_default;
        p->what.type = p->type;
        publish_as_before(*centre, p, then);
      });
}

void publish_at(codec::group_level level, config_centre& centre, const publication_ptr& p,
                published then) {
  if (level >= codec::group_level::second) {
    return centre.propose(
        p->call, p->said.dialect(), cfg::encode(cfg::release{p->what, p->to}),
        [then = std::move(then)](const cfg::write_reply& done) { then(done.done); });
  }
  if (p->to.kind == cfg::audience_kind::everybody) {
    return find_type_before(centre, p, std::move(then));
  }
  // What is meant for some never goes to all.
  p->call->respond(config_invalid(p->said.dialect(),
                                  "betaIps, tag: nodes of an earlier version do not support gray "
                                  "releases; nothing was published"));
}

/// Older members know no such command, and have nothing that it could remove.
void remove_release(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                    const cfg::audience& of, std::function<void()> then) {
  const auto key = read_config_key(p);
  if (!key) return call->respond(key.error());
  centre.when_level_known(
      call, [centre = centre.shared_from_this(), call, d = p.dialect(), then = std::move(then),
             command = cfg::encode(cfg::release_remove{*key, of, config_source_of(call, p),
                                                       centre.next_stamp()})](auto level) {
        if (level < codec::group_level::second) return then();
        centre->propose(call, d, command, [then](const cfg::write_reply&) { then(); });
      });
}

/// There is one for each configuration, whoever it is for.
constexpr cfg::audience any_beta{cfg::audience_kind::beta, "*"};

}  // namespace

cfg::source config_source_of(const exchange_ptr& call, const config_parameters& p) {
  const auto said = p.text(p.dialect() == config_dialect::v1 ? "src_user" : "srcUser");
  const std::string_view signed_in = call->user();
  return {call->request().client_address(), signed_in.empty() ? said : signed_in};
}

void publish_config(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                    published then) {
  const auto what = read_publication(call->request(), p);
  if (!what) return call->respond(what.error());
  const auto to = read_audience(call->request(), p);
  if (!to) return call->respond(to.error());
  const auto said = std::make_shared<publication>(publication{call, p, *what, *to, {}, {}});
  said->md5 = processors::md5_hex(what->content);
  said->what.md5 = said->md5;
  said->what.source = config_source_of(call, said->said);
  said->what.stamp = centre.next_stamp();
  centre.when_level_known(
      call, [centre = centre.shared_from_this(), said, then = std::move(then)](
                codec::group_level level) { publish_at(level, *centre, said, then); });
}

void remove_config(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                   std::function<void()> then) {
  if (p.is_on("beta")) return remove_release(centre, call, p, any_beta, std::move(then));
  if (const auto tag = trimmed(p.text("tag")); !tag.empty()) {
    return remove_release(centre, call, p, {cfg::audience_kind::tag, tag}, std::move(then));
  }
  const auto key = read_config_key(p);
  if (!key) return call->respond(key.error());
  const cfg::remove c{*key, config_source_of(call, p), centre.next_stamp()};
  centre.propose(call, p.dialect(), cfg::encode(c),
                 [then = std::move(then)](const cfg::write_reply&) { then(); });
}

void end_config_beta(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                     std::function<void()> then) {
  remove_release(centre, call, p, any_beta, std::move(then));
}

void find_config(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                 std::function<void(const cfg::get_reply&, bool is_agreed)> then) {
  const auto key = read_config_key(p);
  if (!key) return call->respond(key.error());
  const auto wanted = read_consistency(call->request(), p);
  if (!wanted) return call->respond(wanted.error());
  const auto d = p.dialect();
  centre.get(call, d, *wanted, *key,
             [centre = centre.shared_from_this(), call, d, then = std::move(then)](
                 const cfg::get_reply& found, bool is_agreed) {
               if (found.item || is_agreed) return then(found, is_agreed);
               centre->when_current(call, d, [then] { then({}, false); });
             });
}

void read_config_of(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                    std::function<void(const read_config&)> then) {
  find_config(centre, call, p,
              [centre = centre.shared_from_this(), call, p, then = std::move(then)](
                  const cfg::get_reply& found, bool is_agreed) {
                const auto key = *read_config_key(p);
                const auto tag = trimmed(p.text("tag"));
                // The table shows what was applied before the answer came.
                const auto name = tag.empty() ? centre->table().release_for(
                                                    config_key(key), reader_of(call->request()))
                                              : cfg::name_of({cfg::audience_kind::tag, tag});
                if (name.empty()) return then({found, {}, is_agreed});
                centre->ask<cfg::release_reply>(
                    call, p.dialect(), consistency::local, cfg::encode(cfg::get_release{key, name}),
                    cfg::decode_release_reply,
                    [centre, call, p, then, is_agreed,
                     is_tagged = !tag.empty()](const cfg::release_reply& r) {
                      if (r.release) {
                        then({{r.release->item, r.content}, r.release->to, is_agreed});
                      } else if (is_tagged) {
                        then({{}, {}, is_agreed});
                      } else {  // removed since
                        read_config_of(*centre, call, p, then);
                      }
                    });
              });
}

}  // namespace troupe::http
