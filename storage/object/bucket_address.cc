#include "storage/object/bucket_address.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/object/object_store.h"

namespace barnabas::object {
namespace {

bool ConsistsOf(std::string_view text, std::string_view punctuation) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char each) {
    return absl::ascii_isalnum(each) ||
           punctuation.find(each) != std::string_view::npos;
  });
}

absl::Status BadAddress(std::string_view cause, std::string_view hint) {
  return MakeError(ErrorCode::kInvalidNodeFile, cause, hint);
}

absl::StatusOr<bool> UsesVirtualHost(const BucketAddress& address, bool at_aws,
                                     std::string_view addressing) {
  // The certificate of AWS does not cover a name with dots.
  const bool fits = ConsistsOf(address.bucket, at_aws ? "-" : "-.") &&
                    address.bucket == absl::AsciiStrToLower(address.bucket);
  if (addressing.empty() || addressing == "auto") return at_aws && fits;
  if (addressing == "path") return false;
  if (addressing != "virtual")
    return BadAddress("remote.addressing has an unknown value",
                      "set it to auto, path or virtual");
  const std::string host = address.origin.substr(address.origin.rfind('/') + 1);
  if (host.starts_with('[') ||
      host.find_first_not_of("0123456789.:") == std::string::npos)
    return BadAddress(
        "remote.addressing is virtual, but remote.endpoint has an IP address",
        "use the server's host name, or set remote.addressing to path");
  if (fits) return true;
  return BadAddress("the name of the bucket cannot be a part of a host name",
                    "set remote.addressing to path");
}

}  // namespace

std::string AwsHost(const std::string& service, const std::string& region) {
  return absl::StrCat(service, ".", region, ".amazonaws.com",
                      region.starts_with("cn-") ? ".cn" : "");
}

absl::StatusOr<HttpRequest> RequestFor(std::string_view url,
                                       const std::string& setting) {
  const bool secure = url.starts_with("https://");
  const size_t begin = secure ? 8 : 7;
  const size_t end = std::min(url.find('/', begin), url.size());
  if ((!secure && !url.starts_with("http://")) ||
      !ConsistsOf(url.substr(begin, end - begin), "-_.:[]") ||
      !std::all_of(url.begin(), url.end(), absl::ascii_isgraph)) {
    return BadAddress(absl::StrCat(setting, " is not a valid address"),
                      "write it as https://HOST or http://HOST:PORT, without a "
                      "user or a password");
  }
  HttpRequest request{.origin =
                          absl::AsciiStrToLower(AsAbsl(url.substr(0, end)))};
  // Proxies remove a default port from the header "host", which is signed.
  if (request.origin.ends_with(secure ? ":443" : ":80"))
    request.origin.resize(request.origin.rfind(':'));
  if (end < url.size()) request.path = url.substr(end);
  return request;
}

absl::StatusOr<BucketAddress> BucketAddress::Parse(
    std::string_view url, std::string_view endpoint, std::string_view region,
    std::string_view addressing) {
  constexpr std::string_view kScheme = "s3://";
  while (url.ends_with('/')) url.remove_suffix(1);
  const std::string_view name =
      url.starts_with(kScheme) ? url.substr(kScheme.size()) : "";
  BucketAddress address;
  address.bucket = name.substr(0, name.find('/'));
  if (!IsObjectName(name) || !ConsistsOf(address.bucket, "-_.")) {
    return BadAddress(
        "remote.url does not name a bucket",
        "write it as s3://BUCKET or s3://BUCKET/PREFIX, with letters, digits "
        "and -_.; the server belongs in remote.endpoint");
  }
  if (name != address.bucket)
    address.prefix = std::string(name.substr(address.bucket.size() + 1)) + "/";
  if (region.empty() && endpoint.empty())
    return BadAddress(
        "the place of the bucket is unknown",
        "set remote.region for AWS, or remote.endpoint for another server");
  address.region = region.empty() ? "us-east-1" : region;
  if (!ConsistsOf(address.region, "-_"))
    return BadAddress("remote.region is not the code of a region",
                      "write it as in eu-west-1");
  address.path = "/" + address.bucket;
  if (!endpoint.empty()) {
    ASSIGN_OR_RETURN(const HttpRequest root,
                     RequestFor(endpoint, "remote.endpoint"));
    if (root.path != "/")
      return BadAddress("remote.endpoint has a path",
                        "remove it, and name the bucket in remote.url");
    address.origin = root.origin;
  } else {
    address.origin = "https://" + AwsHost("s3", address.region);
  }
  ASSIGN_OR_RETURN(const bool in_host,
                   UsesVirtualHost(address, endpoint.empty(), addressing));
  if (in_host) {
    address.origin.insert(address.origin.rfind('/') + 1, address.bucket + ".");
    address.path.clear();
  }
  return address;
}

absl::StatusOr<HttpProxy> ParseProxy(std::string_view url) {
  constexpr std::string_view kScheme = "http://";
  if (url.empty()) return HttpProxy();
  if (url.ends_with('/')) url.remove_suffix(1);
  std::string_view server =
      url.starts_with(kScheme) ? url.substr(kScheme.size()) : "";
  HttpProxy proxy;
  if (const size_t at = server.rfind('@'); at != std::string_view::npos) {
    proxy.login = server.substr(0, at);
    server.remove_prefix(at + 1);
  }
  // Without a port, libcurl would choose 1080.
  const size_t colon = server.rfind(':');
  int port = 0;
  if (!ConsistsOf(server, "-_.:[]") || colon == 0 ||
      colon == std::string_view::npos ||
      !absl::SimpleAtoi(AsAbsl(server.substr(colon + 1)), &port) || port < 1 ||
      port > UINT16_MAX) {
    return BadAddress(
        "remote.proxy is not the address of an HTTP proxy",
        "write it as http://HOST:PORT or http://USER:PASSWORD@HOST:PORT");
  }
  proxy.origin = absl::StrCat(AsAbsl(kScheme), AsAbsl(server));
  return proxy;
}

}  // namespace barnabas::object
