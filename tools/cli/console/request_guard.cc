#include "tools/cli/console/request_guard.h"

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/credentials.h"
#include "proto/types/error.h"
#include "re2/re2.h"
#include "storage/env/credentials/scram.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

// The port is free, because a tunnel may change it.
std::string WithoutPort(const std::string& host) {
  return host.ends_with(']') ? host : host.substr(0, host.rfind(':'));
}

}  // namespace

bool HasProxyPassword(const rpc::WebRequest& request) {
  return absl::StartsWithIgnoreCase(request.Header("authorization"), "Basic ");
}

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
  std::string prefix = url.substr(scheme.size() + host.size() + port.size());
  while (prefix.ends_with('/')) prefix.pop_back();
  prefixes.insert(prefix);
  hosts.insert(host);
  origins.insert(
      absl::StrCat(scheme, host,
                   port == (scheme == "http://" ? ":80" : ":443") ? "" : port));
  return absl::OkStatus();
}

std::string RequestGuard::LocalPath(const rpc::WebRequest& request) const {
  std::string path = request.path;
  // The longest match comes last. The prefix itself may be "/api".
  for (const std::string& prefix : prefixes) {
    if ((request.path + "/")
            .starts_with(prefix + (request.method == "POST" ? "/api/" : "/")))
      path = request.path.substr(prefix.size());
  }
  return path;
}

absl::Status RequestGuard::CheckSite(const rpc::WebRequest& request) const {
  const std::string host = absl::AsciiStrToLower(request.Header("host"));
  const std::string origin = absl::AsciiStrToLower(request.Header("origin"));
  const std::string forwarded =
      absl::AsciiStrToLower(request.Header("x-forwarded-host"));
  const bool known = hosts.contains(WithoutPort(host));
  // A proxy may replace Host with the address or name under which it reaches
  // the console. A page whose name resolves to the console can forge
  // X-Forwarded-Host, but not the Origin that each call of the API has.
  const bool proxied =
      !origins.empty() &&
      (RE2::FullMatch(WithoutPort(host), R"([\d.]+|\[[0-9a-f:.]+\])") ||
       hosts.contains(WithoutPort(forwarded.substr(0, forwarded.find(',')))));
  if (!known && !proxied)
    return MakeError(
        ErrorCode::kPermissionDenied,
        absl::StrCat("the console does not have the name \"", host, "\""),
        "start it with --public-url and the address that the browser shows; a "
        "proxy must pass that name on in Host or X-Forwarded-Host");
  if (origin.empty() || origins.contains(origin) ||
      (known && (origin == "http://" + host || origin == "https://" + host)))
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kPermissionDenied,
      "the console takes no requests from " + origin,
      "if that is your proxy, start the console with --public-url " + origin);
}

absl::StatusOr<std::string> RequestGuard::Identify(
    const rpc::WebRequest& request) const {
  // A form of another site cannot send this type, although a proxy may add a
  // token to it.
  if (request.method != "POST" ||
      !request.Header("content-type").starts_with("application/json"))
    return MakeError(ErrorCode::kPermissionDenied,
                     "the API takes only POST with application/json",
                     "use the page");
  const std::string header = request.Header(
      HasProxyPassword(request) ? "x-barnabas-authorization" : "authorization");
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
