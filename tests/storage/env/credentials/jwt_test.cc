#include "storage/env/credentials/jwt.h"

#include <cjose/cjose.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <jansson.h>

#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "storage/env/tls/openssl.h"
#include "tests/support/matchers.h"

namespace barnabas::credentials {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using TestKey = tls::Owned<cjose_jwk_t, cjose_jwk_release>;

TestKey RsaKey(size_t bits) {
  return TestKey(cjose_jwk_create_RSA_random(bits, nullptr, 0, nullptr));
}

TestKey EcKey(cjose_jwk_ec_curve curve = CJOSE_JWK_EC_P_256) {
  return TestKey(cjose_jwk_create_EC_random(curve, nullptr));
}

// `more` are further members, each followed by a comma.
std::string JwkOf(const TestKey& key, const std::string& more = "") {
  const std::unique_ptr<char, cjose_dealloc_fn_t> text(
      cjose_jwk_to_json(key.get(), false, nullptr), cjose_get_dealloc());
  return std::string(text.get()).insert(1, more);
}

std::vector<PublicKey> Usable(const std::string& jwks) {
  return ParseKeySet("{\"keys\":[" + jwks + "]}").value();
}

std::string SignedWith(const TestKey& key, const std::string& algorithm,
                       const std::string& more = "") {
  const std::string json = "{" + more + R"("alg":")" + algorithm + "\"}";
  const tls::Owned<json_t, json_decref> header(
      json_loads(json.c_str(), 0, nullptr));
  const tls::Owned<cjose_jws_t, cjose_jws_release> jws(
      cjose_jws_sign(key.get(), header.get(),
                     reinterpret_cast<const uint8_t*>("{}"), 2, nullptr));
  const char* text = "";
  EXPECT_TRUE(cjose_jws_export(jws.get(), &text, nullptr));
  return text;
}

bool Verifies(const std::string& token, const std::string& jwk) {
  return Token::Parse(token).value().IsSignedBy(Usable(jwk).at(0));
}

absl::StatusOr<Token> Unverified(
    const std::string& claims,
    const std::string& header = R"({"alg":"ES256"})") {
  return Token::Parse(absl::WebSafeBase64Escape(header) + "." +
                      absl::WebSafeBase64Escape(claims) + ".AAAA");
}

void ExpectOnlyTheOriginalVerifies(const TestKey& key, const char* algorithm) {
  SCOPED_TRACE(algorithm);
  const std::string token = SignedWith(key, algorithm, R"("typ":"at+jwt",)");
  const std::string input = token.substr(0, token.rfind('.') + 1);
  EXPECT_TRUE(Verifies(token, JwkOf(key)));
  EXPECT_FALSE(Verifies(token, JwkOf(EcKey())));
  for (const std::string& changed :
       {input, input + "AAAB", token + "AAAA",
        input + std::string(token.size() - input.size(), 'A'),
        absl::StrReplaceAll(token, {{".e30.", ".eyB9."}})}) {
    EXPECT_FALSE(Verifies(changed, JwkOf(key))) << changed;
  }
}

TEST(Jwt, VerifiesRsaSignatures) {
  const TestKey key = RsaKey(2048);
  for (const char* name :
       {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"})
    ExpectOnlyTheOriginalVerifies(key, name);
  EXPECT_FALSE(
      Verifies(SignedWith(key, "RS256"), JwkOf(key, R"("alg":"PS256",)")));
  EXPECT_THAT(Usable(absl::StrReplaceAll(JwkOf(key), {{"\"AQAB\"", "\"AQ\""}})),
              IsEmpty());
}

TEST(Jwt, VerifiesEcSignatures) {
  ExpectOnlyTheOriginalVerifies(EcKey(), "ES256");
  ExpectOnlyTheOriginalVerifies(EcKey(CJOSE_JWK_EC_P_384), "ES384");
  ExpectOnlyTheOriginalVerifies(EcKey(CJOSE_JWK_EC_P_521), "ES512");
}

TEST(Jwt, SkipsUnusableKeys) {
  const std::string weak = JwkOf(RsaKey(1024));
  std::string padded = weak;
  padded.insert(padded.find('"', padded.find("\"n\"") + 3) + 1, 200, 'A');
  for (const std::string& jwk : std::vector<std::string>{
           weak, padded, JwkOf(EcKey(), R"("use":"enc",)"),
           R"({"kty":"oct","k":"c2VjcmV0"})",
           R"({"kty":"EC","crv":"P-256","x":"AQ","y":"AQ"})",
           R"({"kty":"EC","crv":"P-256"})", R"({"kty":"RSA"})",
           R"({"kty":"OKP"})", "1"}) {
    EXPECT_EQ(Usable(jwk + "," + JwkOf(EcKey())).size(), 1) << jwk;
  }
}

TEST(Jwt, RefusesMalformedKeySets) {
  const std::vector<int> many(kKeysMax + 1);
  EXPECT_FALSE(
      ParseKeySet("{\"keys\":[" + absl::StrJoin(many, ",") + "]}").ok());
  for (const char* text : {"", "[]", "{}", "{\"keys\":["})
    EXPECT_FALSE(ParseKeySet(text).ok()) << text;
}

TEST(Jwt, RefusesUnsafeHeadersAndClaims) {
  ASSERT_OK(Unverified("{}").status());
  for (const char* header :
       {"{}", R"({"alg":"none"})", R"({"alg":"HS256"})",
        R"({"alg":"ES256","crit":["x"]})", R"({"alg":"none","alg":"ES256"})"})
    EXPECT_FALSE(Unverified("{}", header).ok()) << header;
  for (const char* claims : {"[]", R"({"sub":"a","sub":"b"})",
                             R"({"sub":"a\u0000b"})", "{\"sub\":\"\xff\"}"})
    EXPECT_FALSE(Unverified(claims).ok()) << claims;
  EXPECT_FALSE(Unverified("{}" + std::string(kTokenBytesMax, ' ')).ok());
}

TEST(Jwt, IgnoresKeysThatATokenBrings) {
  const TestKey key = EcKey();
  const std::string token = SignedWith(
      key, "ES256", R"("jku":"a","x5u":"b","jwk":)" + JwkOf(key) + ",");
  EXPECT_FALSE(Verifies(token, JwkOf(EcKey())));
  EXPECT_TRUE(Verifies(token, JwkOf(key)));
}

TEST(Jwt, FindsClaimsByPointer) {
  const Token token =
      Unverified(R"({"a/b":{"~":["x","y"]},"t":1.5,"far":1e300})").value();
  EXPECT_THAT(token.Texts("/a~1b/~0").value(), ElementsAre("x", "y"));
  EXPECT_EQ(token.Text("/a~1b/~0/1"), "y");
  EXPECT_THAT(token.Texts("/t/none").value(), IsEmpty());
  EXPECT_EQ(token.TimeMs("/t").value(), 1500);
  EXPECT_GT(token.TimeMs("/far").value(), 0);
}

TEST(Jwt, SignsOnlyWithAPrivateKey) {
  const SigningKey key = MakeSigningKey().value();
  EXPECT_EQ(key.public_jwks.find("\"d\""), std::string::npos);
  const PublicKey published = ParseKeySet(key.public_jwks).value().at(0);
  const Token token =
      Token::Parse(SignToken(key.private_jwk, "{}").value()).value();
  EXPECT_EQ(token.key_id(), published.id);
  EXPECT_TRUE(token.IsSignedBy(published));
  EXPECT_FALSE(SignToken(published.jwk, "{}").ok());
  EXPECT_FALSE(SignToken(key.public_jwks, "{}").ok());
}

}  // namespace
}  // namespace barnabas::credentials
