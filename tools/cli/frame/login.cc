#include "tools/cli/frame/login.h"

#include <filesystem>
#include <string>
#include <system_error>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/credentials.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/text_decoder.h"

namespace barnabas::cli {
namespace {

// Spaces belong to the password, and line ends after it do not.
absl::StatusOr<std::string> ReadLoginPassword(const std::string& path) {
  std::error_code error;
  if (path != "-" && !std::filesystem::exists(path, error)) {
    return UsageError("the password file cannot be found",
                      "check the path in --password-file, "
                      "BARNABAS_PASSWORD_FILE or the context");
  }
  ASSIGN_OR_RETURN(std::string text, ReadTextFile(path));
  text.erase(text.find_last_not_of("\r\n") + 1);
  if (!text.empty() && text.find_first_of("\r\n") == std::string::npos)
    return text;
  return UsageError(
      InputName(path) + (text.empty() ? " is empty" : " has several lines"),
      text.empty()
          ? "write the password into it; an administrator or --node-file can "
            "replace a lost one with barnabas security user alter"
          : "a password file contains only the password");
}

}  // namespace

LoginSettings WithDefaults(LoginSettings login, const LoginSettings& defaults) {
  login.allow_plaintext |= defaults.allow_plaintext;
  if (!login.token_file.empty()) return login;
  if (login.user.empty() && login.password_file.empty())
    login.token_file = defaults.token_file;
  if (login.user.empty()) login.user = defaults.user;
  if (login.password_file.empty() &&
      (defaults.user.empty() || defaults.user == login.user))
    login.password_file = defaults.password_file;
  return login;
}

absl::Status CheckLogin(const LoginSettings& login) {
  if (!login.token_file.empty() &&
      !(login.user.empty() && login.password_file.empty())) {
    return UsageError(
        "both a token file and a user or password are given",
        "use either --token-file, or --user with --password-file");
  }
  if (login.user.find(':') != std::string::npos) {
    return UsageError("the name of the user contains ':'",
                      "--user NAME --password-file FILE, without \"User:\"");
  }
  if (login.user.empty() == login.password_file.empty())
    return absl::OkStatus();
  return login.user.empty()
             ? UsageError("the password has no user", "add --user NAME")
             : UsageError("user " + login.user + " has no password",
                          "add --password-file FILE");
}

absl::StatusOr<client::Credentials> CredentialsOf(const LoginSettings& login) {
  RETURN_IF_ERROR(CheckLogin(login));
  client::Credentials credentials{.user = login.user,
                                  .allow_plaintext = login.allow_plaintext};
  if (!login.user.empty()) {
    ASSIGN_OR_RETURN(credentials.password,
                     ReadLoginPassword(login.password_file));
  }
  const std::string& path = login.token_file;
  std::error_code error;
  // A pipe can be read only once.
  if (path == "-" || std::filesystem::is_other(path, error)) {
    ASSIGN_OR_RETURN(const std::string text, ReadTextFile(path));
    ASSIGN_OR_RETURN(const std::string token,
                     client::ParseToken(text, InputName(path)));
    credentials.token = [token] { return token; };
  } else {
    credentials.token_file = path;
  }
  return credentials;
}

}  // namespace barnabas::cli
