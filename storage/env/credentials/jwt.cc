#include "storage/env/credentials/jwt.h"

#include <cjose/cjose.h>
#include <jansson.h>
#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "proto/types/error.h"
#include "proto/types/text.h"
#include "storage/env/credentials/scram.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::credentials {
namespace {

constexpr size_t kRsaBitsMin = 2048;
constexpr size_t kRsaBitsMax = 16384;
constexpr size_t kKeyIdBytes = 12;
// The end of the year 9999. Later times could overflow.
constexpr double kSecondsMax = 253'402'300'799;

struct Curve {
  const char* name;
  const char* algorithm;
  size_t bytes;
};
constexpr std::array<Curve, 3> kCurves = {
    {{"P-256", "ES256", 32}, {"P-384", "ES384", 48}, {"P-521", "ES512", 66}}};
constexpr std::array kRsaAlgorithms = {"RS256", "RS384", "RS512",
                                       "PS256", "PS384", "PS512"};

using Json = tls::Owned<json_t, json_decref>;
using Jwk = tls::Owned<cjose_jwk_t, cjose_jwk_release>;
using Jws = tls::Owned<cjose_jws_t, cjose_jws_release>;

// Jansson refuses a whole document for one number beyond the range of a double.
// Such a number becomes `false`, so it matters only in a claim that is read.
std::string WithoutHugeNumbers(std::string_view json) {
  std::string result;
  bool quoted = false;
  while (!json.empty()) {
    const bool number =
        !quoted && (json[0] == '-' || absl::ascii_isdigit(json[0]));
    const std::string_view part =
        json.substr(0, number ? json.find_first_not_of("0123456789+-.eE")
                       : json[0] == '\\' ? 2
                                         : 1);
    if (part == "\"") quoted = !quoted;
    double value = 0;
    const bool huge =
        number && absl::SimpleAtod(AsAbsl(part), &value) && std::isinf(value);
    result += huge ? "false" : part;
    json.remove_prefix(part.size());
  }
  return result;
}

// Returns null for anything but an object.
Json ParseObject(std::string_view document) {
  const std::string text = WithoutHugeNumbers(document);
  Json json(json_loadb(text.data(), text.size(),
                       JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL,
                       nullptr));
  return json_is_object(json.get()) ? std::move(json) : nullptr;
}

std::string StringOf(const json_t* value) {
  return json_is_string(value) ? json_string_value(value) : "";
}

std::string MemberOf(const json_t* object, const char* name) {
  return StringOf(json_object_get(object, name));
}

// RFC 6901. Returns null if there is no such value.
const json_t* FollowPointer(const json_t* value, const std::string& pointer) {
  if (!pointer.starts_with('/')) return nullptr;
  for (const absl::string_view part :
       absl::StrSplit(absl::string_view(pointer).substr(1), '/')) {
    const std::string name =
        absl::StrReplaceAll(part, {{"~1", "/"}, {"~0", "~"}});
    size_t index = 0;
    value = json_is_array(value) && absl::SimpleAtoi(name, &index)
                ? json_array_get(value, index)
                : json_object_get(value, name.c_str());
  }
  return value;
}

// Returns "" for invalid text.
std::string FromBase64Url(absl::string_view text) {
  std::string bytes;
  return absl::WebSafeBase64Unescape(text, &bytes) ? bytes : "";
}

// Returns a big-endian number without leading zeros.
std::string NumberOf(const json_t* jwk, const char* name) {
  std::string bytes = FromBase64Url(MemberOf(jwk, name));
  bytes.erase(0, bytes.find_first_not_of('\0'));
  return bytes;
}

std::optional<PublicKey> ReadRsaKey(const json_t* jwk) {
  const std::string modulus = NumberOf(jwk, "n");
  const std::string exponent = NumberOf(jwk, "e");
  // With the exponent 1, everybody could sign.
  if (modulus.empty() || exponent.empty() || exponent == "\1")
    return std::nullopt;
  const size_t bits =
      modulus.size() * 8 -
      static_cast<size_t>(std::countl_zero(static_cast<uint8_t>(modulus[0])));
  if (bits < kRsaBitsMin || bits > kRsaBitsMax) return std::nullopt;
  PublicKey key;
  key.jwk =
      absl::StrCat(R"({"kty":"RSA","n":")", absl::WebSafeBase64Escape(modulus),
                   R"(","e":")", absl::WebSafeBase64Escape(exponent), "\"}");
  key.algorithms.assign(kRsaAlgorithms.begin(), kRsaAlgorithms.end());
  key.signature_bytes = modulus.size();
  return key;
}

std::optional<PublicKey> ReadEcKey(const json_t* jwk) {
  for (const Curve& curve : kCurves) {
    if (MemberOf(jwk, "crv") != curve.name) continue;
    PublicKey key;
    key.jwk = absl::StrCat(R"({"kty":"EC","crv":")", curve.name);
    for (const char* name : {"x", "y"}) {
      std::string number = NumberOf(jwk, name);
      if (number.empty() || number.size() > curve.bytes) return std::nullopt;
      number.insert(0, curve.bytes - number.size(), '\0');
      absl::StrAppend(&key.jwk, "\",\"", name, "\":\"",
                      absl::WebSafeBase64Escape(number));
    }
    key.jwk += "\"}";
    key.algorithms = {curve.algorithm};
    key.signature_bytes = 2 * curve.bytes;
    return key;
  }
  return std::nullopt;
}

std::optional<PublicKey> ReadPublicKey(const json_t* jwk) {
  const std::string type = MemberOf(jwk, "kty");
  const std::string use = MemberOf(jwk, "use");
  const std::string algorithm = MemberOf(jwk, "alg");
  std::optional<PublicKey> key;
  if (type == "RSA") key = ReadRsaKey(jwk);
  if (type == "EC") key = ReadEcKey(jwk);
  if (!key.has_value() || (!use.empty() && use != "sig")) return std::nullopt;
  if (!algorithm.empty()) {
    if (std::count(key->algorithms.begin(), key->algorithms.end(), algorithm) ==
        0)
      return std::nullopt;
    key->algorithms = {algorithm};
  }
  key->id = MemberOf(jwk, "kid");
  cjose_err error{};
  key->imported =
      Jwk(cjose_jwk_import(key->jwk.data(), key->jwk.size(), &error));
  ERR_clear_error();
  if (key->imported == nullptr) return std::nullopt;
  return key;
}

bool IsAcceptedAlgorithm(const std::string& name) {
  return std::count(kRsaAlgorithms.begin(), kRsaAlgorithms.end(), name) > 0 ||
         std::any_of(kCurves.begin(), kCurves.end(), [&](const Curve& curve) {
           return name == curve.algorithm;
         });
}

bool IsTokenCharacter(unsigned char c) {
  return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
}

absl::Status MalformedToken(const std::string& what) {
  return MakeError(
      ErrorCode::kUnauthenticated, "the token " + what,
      "send a signed JSON Web Token, exactly as its issuer has made it");
}

// Returns "" after a failure.
std::string ExportJwk(const Jwk& key, bool with_private) {
  cjose_err error{};
  const std::unique_ptr<char, cjose_dealloc_fn_t> text(
      cjose_jwk_to_json(key.get(), with_private, &error), cjose_get_dealloc());
  return text == nullptr ? "" : text.get();
}

absl::Status SigningFailure(const std::string& what) {
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("OpenSSL cannot ", what, ": ", tls::TakeOpenSslError()),
      "check which algorithms the system permits");
}

}  // namespace

absl::StatusOr<std::vector<PublicKey>> ParseKeySet(std::string_view json) {
  const Json set = ParseObject(json);
  const json_t* const list = json_object_get(set.get(), "keys");
  if (!json_is_array(list)) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the document is not a JWK set",
                     "provide a JSON object with the list \"keys\"");
  }
  if (json_array_size(list) > kKeysMax) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("the JWK set has more than ", kKeysMax, " keys"),
        "remove old keys");
  }
  std::vector<PublicKey> keys;
  for (size_t i = 0; i < json_array_size(list); ++i) {
    std::optional<PublicKey> key = ReadPublicKey(json_array_get(list, i));
    if (key.has_value()) keys.push_back(*std::move(key));
  }
  return keys;
}

absl::StatusOr<std::string> KeysUrlOf(std::string_view discovery_json,
                                      const std::string& issuer) {
  const Json document = ParseObject(discovery_json);
  std::string url = MemberOf(document.get(), "jwks_uri");
  if (url.empty()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the discovery document is not JSON with \"jwks_uri\"",
                     "correct \"issuer\", or set \"keys_url\"");
  }
  const std::string named = MemberOf(document.get(), "issuer");
  if (named == issuer) return url;
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("the discovery document names the issuer \"",
                                absl::CEscape(named.substr(0, 200)), "\""),
                   "write \"issuer\" exactly as in the tokens");
}

absl::StatusOr<Token> Token::Parse(std::string_view text) {
  if (text.size() > kTokenBytesMax)
    return MalformedToken(
        absl::StrCat("has more than ", kTokenBytesMax, " bytes"));
  const std::vector<absl::string_view> parts =
      absl::StrSplit(AsAbsl(text), '.');
  if (parts.size() != 3 ||
      !std::all_of(text.begin(), text.end(), IsTokenCharacter))
    return MalformedToken("does not consist of three parts in base64url");
  Token token;
  const Json header = ParseObject(FromBase64Url(parts[0]));
  token.claims_ = ParseObject(FromBase64Url(parts[1]));
  if (header == nullptr || token.claims_ == nullptr)
    return MalformedToken("has invalid JSON or a repeated key");
  if (json_object_get(header.get(), "crit") != nullptr)
    return MalformedToken("requires an extension with \"crit\"");
  token.algorithm_ = MemberOf(header.get(), "alg");
  if (!IsAcceptedAlgorithm(token.algorithm_)) {
    return MakeError(
        ErrorCode::kUnauthenticated,
        "the token has no signature of an accepted kind",
        "let the issuer sign with an RS, PS or ES algorithm, such as RS256");
  }
  token.text_ = text;
  token.key_id_ = MemberOf(header.get(), "kid");
  token.signature_bytes_ = FromBase64Url(parts[2]).size();
  return token;
}

bool Token::IsSignedBy(const PublicKey& key) const {
  // The client chooses the algorithm and the size of the signature, so cjose
  // gets only those that fit the key (RFC 8725, section 3.1).
  if (signature_bytes_ != key.signature_bytes ||
      std::count(key.algorithms.begin(), key.algorithms.end(), algorithm_) == 0)
    return false;
  cjose_err error{};
  const Jws jws(cjose_jws_import(text_.data(), text_.size(), &error));
  const bool valid =
      jws != nullptr &&
      cjose_jws_verify(jws.get(),
                       static_cast<const cjose_jwk_t*>(key.imported.get()),
                       &error);
  ERR_clear_error();
  return valid;
}

bool Token::Has(const std::string& pointer) const {
  const json_t* const claim = FollowPointer(claims_.get(), pointer);
  if (json_is_object(claim)) return json_object_size(claim) > 0;
  return claim != nullptr && !json_is_null(claim) && !json_is_false(claim);
}

std::string Token::Text(const std::string& pointer) const {
  return StringOf(FollowPointer(claims_.get(), pointer));
}

absl::StatusOr<std::vector<std::string>> Token::Texts(
    const std::string& pointer) const {
  const json_t* const claim = FollowPointer(claims_.get(), pointer);
  std::vector<std::string> texts;
  if (claim == nullptr || json_is_null(claim)) return texts;
  const bool list = json_is_array(claim);
  for (size_t i = 0; i < (list ? json_array_size(claim) : 1); ++i) {
    const json_t* const item = list ? json_array_get(claim, i) : claim;
    if (!json_is_string(item))
      return MalformedToken("has other values than strings at " + pointer);
    texts.push_back(StringOf(item));
  }
  return texts;
}

absl::StatusOr<std::optional<int64_t>> Token::TimeMs(
    const std::string& pointer) const {
  const json_t* const claim = FollowPointer(claims_.get(), pointer);
  if (claim == nullptr) return std::optional<int64_t>();
  if (!json_is_number(claim))
    return MalformedToken("has no number at " + pointer);
  return std::optional(static_cast<int64_t>(
      std::clamp(json_number_value(claim), 0.0, kSecondsMax) * 1000));
}

absl::StatusOr<SigningKey> MakeSigningKey() {
  cjose_err error{};
  const Jwk key(cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, &error));
  const std::string id = absl::BytesToHexString(RandomBytes(kKeyIdBytes));
  if (key == nullptr ||
      !cjose_jwk_set_kid(key.get(), id.c_str(), id.size(), &error))
    return SigningFailure("make a P-256 key");
  const std::string private_jwk = ExportJwk(key, /*with_private=*/true);
  const std::string public_jwk = ExportJwk(key, /*with_private=*/false);
  if (private_jwk.empty() || public_jwk.empty())
    return SigningFailure("export the key");
  return SigningKey{private_jwk, absl::StrCat("{\"keys\":[", public_jwk, "]}")};
}

absl::StatusOr<std::string> SignToken(std::string_view private_jwk,
                                      std::string_view claims_json) {
  const Json json = ParseObject(private_jwk);
  const std::optional<PublicKey> public_key = ReadPublicKey(json.get());
  cjose_err error{};
  Jwk key;
  if (public_key.has_value() && !NumberOf(json.get(), "d").empty())
    key.reset(cjose_jwk_import(private_jwk.data(), private_jwk.size(), &error));
  if (!public_key.has_value() || key == nullptr) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        "the signing key is not a private EC or RSA key in JWK format",
        "use the private key of `barnabas security token init`");
  }
  if (ParseObject(claims_json) == nullptr) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the claims are not a JSON object with distinct keys",
                     "write all names in UTF-8, and each claim once");
  }
  const Json header(json_pack("{ssssss}", "alg",
                              public_key->algorithms[0].c_str(), "typ", "JWT",
                              "kid", public_key->id.c_str()));
  const Jws jws(
      cjose_jws_sign(key.get(), header.get(),
                     reinterpret_cast<const uint8_t*>(claims_json.data()),
                     claims_json.size(), &error));
  const char* text = nullptr;
  if (jws == nullptr || !cjose_jws_export(jws.get(), &text, &error))
    return SigningFailure("sign the token");
  return std::string(text);
}

}  // namespace barnabas::credentials
