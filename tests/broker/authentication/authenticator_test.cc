#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_join.h"
#include "metadata/access/authorizer.h"
#include "proto/types/error_proto.h"
#include "tests/broker/authentication/login_fixture.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

using support::HasErrorCode;
using ::testing::ElementsAre;

class AuthenticatorTest : public testing::Test, public LoginFixture {
 protected:
  static auto IsRefused() { return HasErrorCode(ErrorCode::kUnauthenticated); }

  bool AnswersAtOnce(const std::string& header, const std::string& host) const {
    const auto thread = std::make_shared<std::promise<std::thread::id>>();
    auto future = thread->get_future();
    authenticator->Authenticate(header, host, [thread](const Result&) {
      thread->set_value(std::this_thread::get_id());
    });
    return future.get() == std::this_thread::get_id();
  }
};

TEST_F(AuthenticatorTest, AcceptsAPasswordWithEitherVerifier) {
  for (const Hash hash : {Hash::kSha256, Hash::kSha512}) {
    SetPassword("carol", "a:b", {hash});
    ASSERT_OK_AND_ASSIGN(const auto login, Basic("carol:a:b"));
    EXPECT_EQ(login.principal, "User:carol");
    EXPECT_EQ(login.validity.user, "carol");
    EXPECT_OK(CheckValidity(*deps.rules(), login.validity, 0));
  }
}

TEST_F(AuthenticatorTest, AnUnknownUserLooksLikeAWrongPassword) {
  ASSERT_OK(Basic("alice:pencil"));
  const absl::Status wrong = Basic("alice:pen").status();
  EXPECT_THAT(wrong, IsRefused());
  for (const char* pair : {"nobody:pencil", "alicep:encil", ":", "*:a"})
    EXPECT_EQ(access::WithTriedUser(Basic(pair).status(), "alice"), wrong);
  // The note for the audit line does not reach the caller.
  EXPECT_EQ(ToProto(Basic("nobody:pen").status()).SerializeAsString(),
            ToProto(wrong).SerializeAsString());
}

TEST_F(AuthenticatorTest, DelaysFailures) {
  deps.failure_delay = Authenticator::Deps().failure_delay;
  Restart();
  const env::SystemClock real;
  EXPECT_THAT(Basic("alice:pen"), IsRefused());
  EXPECT_GE(real.Monotonic(), absl::Milliseconds(200));
}

TEST_F(AuthenticatorTest, CachesAPasswordForOneAddressUntilItsUserChanges) {
  const std::string header = "basic " + absl::Base64Escape("alice:pencil");
  EXPECT_FALSE(AnswersAtOnce(header, "host"));
  SetPassword("carol", "other");
  EXPECT_TRUE(AnswersAtOnce(header, "host"));
  EXPECT_FALSE(AnswersAtOnce(header, "another"));
  SetPassword("alice", "new");
  EXPECT_THAT(Basic("alice:pencil"), IsRefused());
  EXPECT_OK(Basic("alice:new"));
  SetPassword("alice", "", {});
  EXPECT_THAT(Basic("alice:new"), IsRefused());
}

TEST_F(AuthenticatorTest, TheCacheEvictsTheLeastRecentlyUsedLogin) {
  LoginCache cache;
  for (size_t i = 0; i <= LoginCache::kLoginsMax; ++i) {
    cache.Put(absl::StrCat(i), {.times = {0, 1}});
    ASSERT_TRUE(cache.Find("0", *deps.rules(), 0).has_value());
  }
  EXPECT_FALSE(cache.Find("1", *deps.rules(), 0).has_value());
}

TEST_F(AuthenticatorTest, RefusesMalformedHeadersWithoutRepeatingThem) {
  for (const char* header : {"", "Basic", "secret", "Basic secret",
                             "Bearer secret", "Digest secret"}) {
    const absl::Status status = Send(header).get().status();
    EXPECT_THAT(status, IsRefused());
    EXPECT_EQ(status.ToString().find("secret"), std::string::npos);
  }
}

TEST_F(AuthenticatorTest, WithoutPasswordsOnlyTheUserTokenIsAccepted) {
  deps.config.set_passwords(false);
  Restart();
  EXPECT_THAT(Basic("alice:pencil"), IsRefused());
  EXPECT_EQ(Basic("token:" + Token()).value().principal, "User:sso:bob");
}

TEST_F(AuthenticatorTest, WithoutMetadataTheErrorIsRetriable) {
  deps.rules = [] { return nullptr; };
  Restart();
  EXPECT_THAT(Basic("alice:pencil"),
              HasErrorCode(ErrorCode::kBrokerNotAvailable));
}

TEST_F(AuthenticatorTest, StopEndsPendingAndLaterCalls) {
  deps.failure_delay = absl::Hours(1);
  Restart();
  std::vector<std::future<Result>> calls(100);
  for (auto& call : calls) call = Send("Basic " + absl::Base64Escape("a:b"));
  calls.push_back(Send("malformed"));
  authenticator->Stop();
  calls.push_back(Send("Bearer " + Token()));
  for (auto& call : calls)
    EXPECT_THAT(call.get(), HasErrorCode(ErrorCode::kShuttingDown));
}

TEST_F(AuthenticatorTest, ReadsTheConfiguredClaims) {
  EXPECT_THAT(Bearer(Token({{"groups", R"(["a","b"])"}})).value().groups,
              ElementsAre("Group:sso:a", "Group:sso:b"));
  v1::TokenIssuer& issuer = *deps.config.mutable_issuers(0);
  issuer.set_audience("us");
  issuer.set_subject_claim("/kubernetes.io/pod");
  issuer.set_groups_claim("/kubernetes.io/namespace");
  Restart();
  Claims claims = {{"kubernetes.io", R"({"pod":"p=1","namespace":"shop"})"}};
  EXPECT_THAT(Bearer(Token(claims)), IsRefused());
  claims["aud"] = R"(["them","us"])";
  ASSERT_OK_AND_ASSIGN(const auto login, Bearer(Token(claims)));
  EXPECT_EQ(login.principal, "User:sso:p=1");
  EXPECT_THAT(login.groups, ElementsAre("Group:sso:shop"));
}

TEST_F(AuthenticatorTest, RefusesInvalidClaims) {
  const std::vector<std::string> groups(201, R"("g")");
  const std::multimap<std::string, std::string> cases = {
      {"iss", ""},
      {"iss", R"("sso/")"},
      {"aud", ""},
      {"aud", R"("cluster2")"},
      {"exp", ""},
      {"exp", R"("9999999999")"},
      {"nbf", "true"},
      {"sub", ""},
      {"sub", "1"},
      {"sub", R"("")"},
      {"sub", '"' + std::string(252, 'a') + '"'},
      {"groups", "[1]"},
      {"groups", "1e999"},
      {"exp", "1e999"},
      {"_claim_names", R"({"groups":"src1"})"},
      {"hasgroups", "true"},
      {"cnf", R"({"jkt":"AAAA"})"},
      {"cnf", R"({"x5t#S256":""})"},
      {"groups", "[" + absl::StrJoin(groups, ",") + "]"}};
  for (const auto& claim : cases)
    EXPECT_THAT(Bearer(Token({claim})), IsRefused())
        << claim.first << claim.second;
  EXPECT_THAT(Bearer(Token({{"hasgroups", "true"}, {"groups", "[]"}})),
              IsRefused());
}

TEST_F(AuthenticatorTest, AnIssuerWithoutPrefixCannotNameOthers) {
  const auto bare = [this](const char* claim, const std::string& name) {
    return Bearer(Token({{"iss", R"("bare")"}, {claim, '"' + name + '"'}}));
  };
  EXPECT_EQ(bare("sub", "system:bob").value().principal, "User:system:bob");
  EXPECT_THAT(bare("sub", "CN=bob"), IsRefused());
  for (const char* name : {"sso:bob", "*", "ANONYMOUS", "a\\nb", "\\u0085"}) {
    EXPECT_THAT(bare("sub", name), IsRefused()) << name;
    EXPECT_THAT(bare("groups", name), IsRefused()) << name;
  }
}

TEST_F(AuthenticatorTest, TimesHaveAToleranceAlsoInTheCache) {
  const std::string token =
      Token({{"nbf", absl::StrCat(clock.WallMs() / 1000 + 61)}});
  EXPECT_THAT(Bearer(token), IsRefused());
  clock.Advance(absl::Seconds(1));
  EXPECT_EQ(Bearer(token).value().validity.expiry_ms, kExpiryMs);
  clock.Advance(absl::Seconds(99));
  EXPECT_TRUE(AnswersAtOnce("Bearer " + token, "host"));
  for (const std::string& each : {token, Token()})
    EXPECT_EQ(Bearer(each).value().validity.expiry_ms, kExpiryMs + 60'000);
  clock.Advance(absl::Seconds(60));
  EXPECT_THAT(Bearer(token), HasErrorCode(ErrorCode::kCredentialsExpired));
}

TEST_F(AuthenticatorTest, RefusesTheSignatureOfOtherClaims) {
  const std::string own = Token();
  const std::string other = Token({{"sub", R"("root")"}});
  EXPECT_THAT(
      Bearer(other.substr(0, other.rfind('.')) + own.substr(own.rfind('.'))),
      IsRefused());
}

TEST_F(AuthenticatorTest, AcceptsAKeyOnceItIsInTheFile) {
  key = credentials::MakeSigningKey().value();
  EXPECT_THAT(Bearer(Token()), IsRefused());
  std::ofstream(keys_file + ".new") << key.public_jwks;
  std::filesystem::rename(keys_file + ".new", keys_file);
  EXPECT_OK(Bearer(Token()));
}

TEST_F(AuthenticatorTest, IgnoresWhatNoRuleCanUse) {
  ASSERT_OK_AND_ASSIGN(
      const auto login,
      Bearer(Token(
          {{"groups", R"(["","\"1e999",")" + std::string(252, 'g') + "\"]"},
           {"id",
            "[18446744073709551616,-1e999," + std::string(400, '9') + "]"},
           {"_claim_names", R"({"address":"src1"})"}})));
  EXPECT_THAT(login.groups, ElementsAre("Group:sso:\"1e999"));
}

TEST_F(AuthenticatorTest, AnIssuerMayRequireTheGroups) {
  deps.config.mutable_issuers(0)->set_groups_required(true);
  Restart();
  EXPECT_THAT(Bearer(Token()), IsRefused());
  EXPECT_OK(Bearer(Token({{"groups", "[]"}})));
}

TEST_F(AuthenticatorTest, OnlyTheConfiguredClaimHasTheAudience) {
  const std::string token = Token({{"aud", ""}, {"client_id", R"("cluster")"}});
  EXPECT_THAT(Bearer(token), IsRefused());
  deps.config.mutable_issuers(0)->set_audience_claim("/client_id");
  Restart();
  EXPECT_OK(Bearer(token));
  EXPECT_THAT(Bearer(Token({{"client_id", R"("other")"}})), IsRefused());
}

}  // namespace
}  // namespace barnabas::broker
