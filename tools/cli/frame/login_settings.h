// LoginSettings: what flags, variables or a context say about the password or
// the token of a command. It contains paths and no secrets.
#ifndef BARNABAS_TOOLS_CLI_FRAME_LOGIN_SETTINGS_H_
#define BARNABAS_TOOLS_CLI_FRAME_LOGIN_SETTINGS_H_

#include <string>

namespace barnabas::cli {

struct LoginSettings {
  std::string user = {};
  std::string password_file = {};
  std::string token_file = {};
  bool allow_plaintext = false;

  bool operator==(const LoginSettings&) const = default;
  bool used() const { return *this != LoginSettings{}; }
};

// A text among these settings, with its names.
struct LoginField {
  // The name in the file of the contexts.
  const char* key;
  const char* json_name;
  const char* flag;
  const char* variable;
  std::string LoginSettings::*member;
  bool is_path;
};

inline constexpr LoginField kLoginFields[] = {
    {"user", "user", "user", "BARNABAS_USER", &LoginSettings::user, false},
    {"password_file", "passwordFile", "password-file", "BARNABAS_PASSWORD_FILE",
     &LoginSettings::password_file, true},
    {"token_file", "tokenFile", "token-file", "BARNABAS_TOKEN_FILE",
     &LoginSettings::token_file, true}};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_LOGIN_SETTINGS_H_
