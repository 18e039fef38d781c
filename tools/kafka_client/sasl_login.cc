#include "tools/kafka_client/sasl_login.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "re2/re2.h"
#include "storage/env/credentials/https_get.h"
#include "storage/env/credentials/scram.h"
#include "storage/env/tls/certificate.h"
#include "tools/kafka_client/errors.h"

namespace barnabas::kafka_client {
namespace {

// Fewer iterations would help a false server to guess the password.
constexpr int32_t kIterationsMin = 4096;
constexpr int32_t kIterationsMax = 1'000'000;
// A revoked token prevents logins for at most this time.
constexpr absl::Duration kTokenReuseMax = absl::Minutes(5);

absl::Status FalseServer(const std::string& what) {
  return MakeError(ErrorCode::kUnauthenticated, what,
                   "check that the address belongs to the source");
}

absl::Status RunScram(const SaslSettings& settings, const std::string& password,
                      SaslRoundTrip round_trip) {
  using credentials::Hmac;
  const auto hash = settings.mechanism == kScramSha256
                        ? credentials::Hash::kSha256
                        : credentials::Hash::kSha512;
  const std::string own_nonce =
      absl::BytesToHexString(credentials::RandomBytes(16));
  std::string first = absl::StrCat(
      "n=", absl::StrReplaceAll(settings.user, {{"=", "=3D"}, {",", "=2C"}}),
      ",r=", own_nonce);
  for (const auto& [key, value] : settings.extensions)
    absl::StrAppend(&first, ",", key, "=", value);
  ASSIGN_OR_RETURN(const std::string challenge, round_trip("n,," + first));

  std::string nonce, encoded_salt, salt;
  int32_t iterations = 0;
  if (!RE2::FullMatch(challenge, R"(r=([^,]+),s=([^,]+),i=(\d+)(?:,.*)?)",
                      &nonce, &encoded_salt, &iterations) ||
      !nonce.starts_with(own_nonce) ||
      !absl::Base64Unescape(encoded_salt, &salt))
    return FalseServer("the broker's SCRAM challenge is invalid");
  if (iterations < kIterationsMin || iterations > kIterationsMax)
    return FalseServer(absl::StrCat("the broker asks for ", iterations,
                                    " SCRAM iterations, instead of ",
                                    kIterationsMin, " to ", kIterationsMax));
  const std::string salted =
      credentials::SaltedPassword(hash, password, salt, iterations);
  const credentials::ScramKeys keys = credentials::KeysOf(hash, salted);
  const std::string last = "c=biws,r=" + nonce;
  const std::string transcript = absl::StrCat(first, ",", challenge, ",", last);
  const std::string signature = Hmac(hash, keys.stored_key, transcript);
  std::string proof = Hmac(hash, salted, "Client Key");
  for (size_t i = 0; i < proof.size(); ++i)
    proof[i] = static_cast<char>(proof[i] ^ signature[i]);
  ASSIGN_OR_RETURN(const std::string verdict,
                   round_trip(last + ",p=" + absl::Base64Escape(proof)));
  if (verdict.starts_with("e="))
    return StatusOf(kafka::Error::kSaslAuthenticationFailed, "the login",
                    WithoutSecret(verdict, password));
  if (!credentials::SecretsEqual(
          verdict.substr(0, verdict.find(',')),
          "v=" + absl::Base64Escape(Hmac(hash, keys.server_key, transcript))))
    return FalseServer("the broker has not proved that it knows the password");
  return absl::OkStatus();
}

absl::Status RunOauth(const SaslSettings& settings, const std::string& token,
                      SaslRoundTrip round_trip) {
  std::string message = absl::StrCat("n,,\1auth=Bearer ", token, "\1");
  for (const auto& [key, value] : settings.extensions)
    absl::StrAppend(&message, key, "=", value, "\1");
  ASSIGN_OR_RETURN(const std::string refusal, round_trip(message + "\1"));
  if (refusal.empty()) return absl::OkStatus();
  // The server gives its reason after the client has acknowledged the refusal.
  const absl::Status reason = round_trip("\1").status();
  if (absl::IsUnauthenticated(reason)) return reason;
  return StatusOf(kafka::Error::kSaslAuthenticationFailed, "the login",
                  WithoutSecret(refusal, token));
}

absl::StatusOr<BearerToken> ReadTokenFile(std::string url) {
  RE2::Replace(&url, "^file:(//(localhost)?)?", "");
  ASSIGN_OR_RETURN(tls::PemFile file, tls::ReadPemFile(url));
  absl::StripAsciiWhitespace(&file.text);
  return BearerToken{file.text};
}

std::string FormEncoded(const std::string& text) {
  std::string encoded;
  for (const char byte : text) {
    if (absl::ascii_isalnum(byte) || byte == '-' || byte == '.' ||
        byte == '_') {
      encoded += byte;
    } else {
      absl::StrAppend(&encoded, "%", absl::BytesToHexString({&byte, 1}));
    }
  }
  return encoded;
}

absl::StatusOr<BearerToken> RequestToken(const SaslSettings& settings,
                                         absl::Duration timeout) {
  credentials::HttpsRequest request{
      .url = settings.token_url,
      .ca_file = settings.token_ca_file,
      .timeout = timeout,
      .basic = settings.encodes_client
                   ? FormEncoded(settings.user) + ":" +
                         FormEncoded(settings.password)
                   : settings.user + ":" + settings.password,
      .permits_http = true,
      .form = "grant_type=client_credentials"};
  if (!settings.scope.empty())
    request.form += "&scope=" + FormEncoded(settings.scope);
  const auto response = credentials::HttpsFetch(request);
  if (!response.ok())
    return WithHint(response.status(),
                    "check the token endpoint; https.ca.location can name a "
                    "PEM file with its CA");
  // A body that is no JSON lacks all fields, which is reported.
  const auto body = nlohmann::json::parse(response->body, nullptr,
                                          /*allow_exceptions=*/false);
  const auto field = [&](const char* name) -> std::string {
    const auto found = body.find(name);
    if (found == body.end()) return "";
    if (found->is_number_integer()) return absl::StrCat(found->get<int64_t>());
    return found->is_string() ? found->get<std::string>() : "";
  };
  if (response->status != 200) {
    const bool passing = response->status >= 500 || response->status == 429;
    return MakeError(
        passing ? ErrorCode::kBrokerNotAvailable : ErrorCode::kUnauthenticated,
        absl::StrCat(
            "the token endpoint answers with the status ", response->status,
            " ", Printable(WithoutSecret(field("error"), settings.password))),
        "check its URL, the client id, the secret and the scope");
  }
  int64_t seconds = 0;
  if (!absl::SimpleAtoi(field("expires_in"), &seconds)) seconds = 0;
  return BearerToken{field("access_token"),
                     std::min(absl::Seconds(seconds) / 2, kTokenReuseMax)};
}

}  // namespace

absl::StatusOr<BearerToken> ObtainToken(const SaslSettings& settings,
                                        absl::Duration timeout) {
  ASSIGN_OR_RETURN(BearerToken token, settings.token_url.starts_with("file:")
                                          ? ReadTokenFile(settings.token_url)
                                          : RequestToken(settings, timeout));
  if (!token.text.empty() &&
      std::all_of(token.text.begin(), token.text.end(), absl::ascii_isgraph))
    return token;
  return MakeError(ErrorCode::kUnauthenticated,
                   "sasl.oauthbearer.token.endpoint.url provides no token",
                   "check the URL; a file must have one token on one line");
}

absl::Status RunSasl(const SaslSettings& settings, const std::string& secret,
                     SaslRoundTrip round_trip) {
  if (settings.mechanism == kOauthBearer)
    return RunOauth(settings, secret, round_trip);
  if (settings.mechanism != kPlain)
    return RunScram(settings, secret, round_trip);
  return round_trip('\0' + settings.user + '\0' + secret).status();
}

}  // namespace barnabas::kafka_client
