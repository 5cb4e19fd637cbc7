// troupectl login: a password for a token, so that the password need not stand in later commands.
#include "apps/ctl/commands.hpp"
#include "apps/ctl/nacos_requests.hpp"
#include "apps/ctl/terminal.hpp"

namespace troupe::apps {
namespace {

struct login_arguments {
  std::string user;
};

outcome log_in(session& s, const login_arguments& arguments) {
  const auto& user = arguments.user;
  const auto password = read_password(user);
  if (!password) return no_password();
  const auto answer = log_in_as(s, user, *password);
  if (!answer) return raft::unexpected<failure>(answer.error());
  return report(s, *answer, answer->at("accessToken").get<std::string>());
}

}  // namespace

raft::expected<nlohmann::json, failure> log_in_as(session& s, const std::string& user,
                                                  const std::string& password) {
  s.client.use_token({});
  auto answer = send_for_json(s, sign_in_form("/nacos/v1/auth/login", user, password));
  if (answer) s.client.use_token(answer->at("accessToken").get<std::string>());
  // The route has the text of Nacos, which is the same for a wrong password.
  if (!answer && answer.error().message.contains("user not found")) {
    auto rejection = answer.error();
    rejection.message = "wrong user name or password";
    return raft::unexpected<failure>(std::move(rejection));
  }
  return answer;
}

void add_login_command(CLI::App& app, command& selected) {
  const auto [login, arguments] = add_command(
      app, "login",
      "print an access token: export TROUPE_TOKEN=$(troupectl login nacos < password-file)",
      selected, log_in);
  login->add_option("user", arguments->user, "name of the user")->required();
}

}  // namespace troupe::apps
