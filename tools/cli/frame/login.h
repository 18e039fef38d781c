// Reads the password or the token of a command.
//
// Errors are usage errors, or UNAUTHENTICATED for an unusable token. They
// contain no secret, also if one was given instead of a path.
#ifndef BARNABAS_TOOLS_CLI_FRAME_LOGIN_H_
#define BARNABAS_TOOLS_CLI_FRAME_LOGIN_H_

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client_options.h"
#include "tools/cli/frame/login_settings.h"

namespace barnabas::cli {

// Completes `login` from a source of lower precedence, unless that source names
// another identity.
LoginSettings WithDefaults(LoginSettings login, const LoginSettings& defaults);

// Accepts a user with a password file, a token file, or neither.
absl::Status CheckLogin(const LoginSettings& login);

absl::StatusOr<client::Credentials> CredentialsOf(const LoginSettings& login);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_LOGIN_H_
