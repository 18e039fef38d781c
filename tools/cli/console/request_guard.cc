#include "tools/cli/console/request_guard.h"

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/credentials.h"
#include "proto/types/error.h"
#include "re2/re2.h"
#include "storage/env/credentials/scram.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {

absl::Status RequestGuard::AddPublicUrl(const std::string& url) {
  std::string scheme;
  std::string host;
  std::string port;
  if (!RE2::FullMatch(
          absl::AsciiStrToLower(url),
          R"((https?://)([\w.-]+|\[[0-9a-f:.]+\])(:\d+)?(?:/[^?#]*)?)", &scheme,
          &host, &port))
    return UsageError(
        absl::StrCat("\"", url, "\" is no address of a page"),
        "write it as in the browser, such as https://console.example.org/");
  hosts.insert(host);
  origins.insert(
      absl::StrCat(scheme, host,
                   port == (scheme == "http://" ? ":80" : ":443") ? "" : port));
  return absl::OkStatus();
}

absl::Status RequestGuard::CheckSite(const WebRequest& request) const {
  const std::string host = absl::AsciiStrToLower(request.Header("host"));
  const std::string origin = absl::AsciiStrToLower(request.Header("origin"));
  constexpr char kHint[] =
      "open the address that the console has printed, or start it with "
      "--public-url";
  // The port is free, because a tunnel may change it.
  if (!hosts.contains(host.ends_with(']') ? host
                                          : host.substr(0, host.rfind(':'))))
    return MakeError(
        ErrorCode::kPermissionDenied,
        absl::StrCat("the console does not have the name \"", host, "\""),
        kHint);
  if (origin.empty() || origins.contains(origin) ||
      origin == "http://" + host || origin == "https://" + host)
    return absl::OkStatus();
  return MakeError(ErrorCode::kPermissionDenied,
                   "the console takes no requests from " + origin, kHint);
}

absl::StatusOr<std::string> RequestGuard::Identify(
    const WebRequest& request) const {
  // A form of another site cannot send this type, although a proxy may add a
  // token to it.
  if (!request.is_post ||
      !request.Header("content-type").starts_with("application/json"))
    return MakeError(ErrorCode::kPermissionDenied,
                     "the API takes only POST with application/json",
                     "use the page");
  const std::string header = request.Header("authorization");
  if (key.empty()) {
    if (header.empty())
      return MakeError(ErrorCode::kUnauthenticated, "the request has no token",
                       "enter a token that the brokers accept");
    return client::ParseToken(header, "the token");
  }
  if (credentials::SecretsEqual(header, "Bearer " + key)) return "";
  return MakeError(ErrorCode::kUnauthenticated,
                   "the request lacks the key of this run of the console",
                   "open the whole address that barnabas console has printed");
}

}  // namespace barnabas::cli
