#include "storage/object/signature.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::object {
namespace {

constexpr credentials::Hash kSha256 = credentials::Hash::kSha256;

std::string HexDigest(std::string_view text) {
  return absl::BytesToHexString(credentials::Digest(kSha256, text));
}

std::string Escape(std::string_view text, std::string_view kept = "-._~") {
  std::string escaped;
  for (const char each : text) {
    if (absl::ascii_isalnum(each) ||
        kept.find(each) != std::string_view::npos) {
      escaped += each;
    } else {
      absl::StrAppend(
          &escaped, "%",
          absl::AsciiStrToUpper(absl::BytesToHexString({&each, 1})));
    }
  }
  return escaped;
}

}  // namespace

std::string EncodePath(std::string_view path) { return Escape(path, "-._~/"); }

std::string EncodeQuery(const std::map<std::string, std::string>& parameters) {
  std::string query;
  for (const auto& [name, value] : parameters)
    absl::StrAppend(&query, query.empty() ? "" : "&", name, "=", Escape(value));
  return query;
}

HttpRequest Sign(HttpRequest request, const AccessKey& key,
                 const std::string& region, absl::Time now) {
  const std::string time =
      absl::FormatTime("%Y%m%dT%H%M%SZ", now, absl::UTCTimeZone());
  const std::string payload =
      request.body == nullptr ? HexDigest("") : "UNSIGNED-PAYLOAD";
  HttpHeaders& headers = request.headers;
  headers["host"] = request.origin.substr(request.origin.rfind('/') + 1);
  headers["x-amz-content-sha256"] = payload;
  headers["x-amz-date"] = time;
  if (!key.token.empty()) headers["x-amz-security-token"] = key.token;

  std::string canonical = absl::StrCat(request.method, "\n", request.path, "\n",
                                       request.query, "\n");
  std::string names;
  for (const auto& [name, value] : headers) {
    absl::StrAppend(&canonical, name, ":", value, "\n");
    absl::StrAppend(&names, names.empty() ? "" : ";", name);
  }
  absl::StrAppend(&canonical, "\n", names, "\n", payload);

  std::string scope;
  std::string secret = "AWS4" + key.secret;
  const std::string parts[] = {time.substr(0, 8), region, "s3", "aws4_request"};
  for (const std::string& part : parts) {
    absl::StrAppend(&scope, scope.empty() ? "" : "/", part);
    secret = credentials::Hmac(kSha256, secret, part);
  }
  const std::string signature =
      credentials::Hmac(kSha256, secret,
                        absl::StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope,
                                     "\n", HexDigest(canonical)));
  headers["authorization"] =
      absl::StrCat("AWS4-HMAC-SHA256 Credential=", key.id, "/", scope,
                   ", SignedHeaders=", names,
                   ", Signature=", absl::BytesToHexString(signature));
  return request;
}

}  // namespace barnabas::object
