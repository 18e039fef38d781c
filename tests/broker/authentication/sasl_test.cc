#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "metadata/access/authorizer.h"
#include "tests/broker/authentication/login_fixture.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

using support::HasErrorCode;
using ::testing::ElementsAre;

class SaslTest : public testing::Test, public LoginFixture {
 protected:
  static auto IsRefused() { return HasErrorCode(ErrorCode::kUnauthenticated); }

  absl::StatusOr<SaslExchange::Step> First(const std::string& mechanism,
                                           const std::string& message) {
    Begin(mechanism);
    return Continue(message);
  }
  void BeginScram(const std::string& user = "alice",
                  const std::string& header = "n,,") {
    const std::string bare = "n=" + user + ",r=client,x=extension";
    const std::string reply =
        First(hash_ == Hash::kSha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512",
              header + bare)
            .value()
            .reply;
    const std::vector<std::string> parts = absl::StrSplit(reply, ',');
    header_ = header;
    nonce_ = parts.at(0).substr(2);
    EXPECT_TRUE(absl::Base64Unescape(parts.at(1).substr(2), &salt_));
    EXPECT_EQ(parts.at(2), "i=4096");
    transcript_ = bare + "," + reply + ",";
  }
  // Returns the client's last message, and sets `signature_`.
  std::string Proof(const std::string& password = "pencil") {
    const std::string message =
        "c=" + absl::Base64Escape(header_) + ",r=" + nonce_;
    const std::string salted = SaltedPassword(hash_, password, salt_, 4096);
    std::string proof = Hmac(hash_, salted, "Client Key");
    const std::string mask =
        Hmac(hash_, Digest(hash_, proof), transcript_ + message);
    for (size_t i = 0; i < proof.size(); ++i)
      proof[i] = static_cast<char>(proof[i] ^ mask[i]);
    signature_ =
        Hmac(hash_, Hmac(hash_, salted, "Server Key"), transcript_ + message);
    return message + ",p=" + absl::Base64Escape(proof);
  }

  Hash hash_ = Hash::kSha256;
  std::string header_;
  std::string nonce_;
  std::string salt_;
  std::string transcript_;
  std::string signature_;
};

TEST_F(SaslTest, OffersOnlyConfiguredMechanisms) {
  deps.config.set_passwords(false);
  Restart();
  EXPECT_THAT(SaslMechanisms(*authenticator),
              ElementsAre("PLAIN", "OAUTHBEARER"));
  Begin("SCRAM-SHA-256");
  EXPECT_EQ(exchange, nullptr);
}

TEST_F(SaslTest, PlainTakesPasswordsAndTokens) {
  const auto plain = [this](std::string text) {
    std::replace(text.begin(), text.end(), '|', '\0');
    return First("PLAIN", text);
  };
  EXPECT_OK(plain("|alice|pencil"));
  EXPECT_OK(plain("alice|alice|pencil"));
  EXPECT_OK(plain("|token|" + Token()));
  for (const char* text : {"", "bob|alice|pencil", "|alice|pencil|", "|alice|"})
    EXPECT_THAT(plain(text), IsRefused()) << text;
}

TEST_F(SaslTest, OauthBearerChecksTheAuthorizationId) {
  const std::string pair = "\1auth=Bearer " + Token();
  EXPECT_OK(First("OAUTHBEARER", "n,," + pair + "\1\1"));
  EXPECT_OK(First("OAUTHBEARER", "n,a=sso:bob,\1host=h" + pair + "\1x=y\1\1"));
  EXPECT_OK(First("OAUTHBEARER", "n,a=bob," + pair + "\1\1"));
  EXPECT_THAT(First("OAUTHBEARER", "n,a=alice," + pair + "\1\1"), IsRefused());
  EXPECT_THAT(First("OAUTHBEARER", "n,," + pair), IsRefused());
  EXPECT_THAT(First("OAUTHBEARER", "n,," + pair + pair + "\1\1"), IsRefused());
}

TEST_F(SaslTest, ScramAuthenticatesBothSidesWithoutSaslprep) {
  SetPassword("a,b", "I\u00adX");
  for (const Hash hash : {Hash::kSha256, Hash::kSha512}) {
    hash_ = hash;
    BeginScram("a=2Cb", "y,a=a=2Cb,");
    ASSERT_OK_AND_ASSIGN(const auto step, Continue(Proof("I\u00adX")));
    EXPECT_EQ(step.login.value_or(access::Login()).principal, "User:a,b");
    EXPECT_EQ(step.reply, "v=" + absl::Base64Escape(signature_));
  }
}

TEST_F(SaslTest, ScramAcceptsOnlyItsNonceOrThatOfOldLibrdkafka) {
  BeginScram();
  nonce_ = "client" + nonce_;
  EXPECT_OK(Continue(Proof()));
  BeginScram();
  nonce_ = "other" + nonce_;
  EXPECT_THAT(Continue(Proof()), IsRefused());
  BeginScram();
  nonce_ = "client";
  EXPECT_THAT(Continue(Proof()), IsRefused());
}

TEST_F(SaslTest, ScramRefusesAReplay) {
  BeginScram();
  const std::string proof = Proof();
  ASSERT_OK(Continue(proof));
  EXPECT_THAT(Continue(proof), IsRefused());
  BeginScram();
  EXPECT_THAT(Continue(proof), IsRefused());
  // The failure has ended the exchange.
  EXPECT_THAT(Continue(Proof()), IsRefused());
}

TEST_F(SaslTest, ScramRefusesAChangedHeaderOrUser) {
  BeginScram();
  header_ = "y,,";
  EXPECT_THAT(Continue(Proof()), IsRefused());
  BeginScram();
  SetPassword("alice", "new");
  EXPECT_THAT(Continue(Proof()), IsRefused());
}

TEST_F(SaslTest, ScramRefusesInvalidFirstMessages) {
  for (const char* text :
       {"", "p=tls-unique,,n=alice,r=x", "n,a=bob,n=alice,r=x",
        "n,,m=x,n=alice,r=x", "n,,n=a=b,r=x", "n,,n=alice,r=", "n,,n=alice"})
    EXPECT_THAT(First("SCRAM-SHA-256", text), IsRefused()) << text;
}

TEST_F(SaslTest, AnUnknownUserHasAStableSaltAndTheSameError) {
  BeginScram();
  const absl::Status wrong = Continue(Proof("pen")).status();
  EXPECT_THAT(wrong, IsRefused());
  BeginScram("nobody");
  EXPECT_EQ(access::WithTriedUser(Continue(Proof()).status(), "alice"), wrong);
  const std::string salt = salt_;
  EXPECT_EQ(salt.size(), credentials::kSaltBytes);
  Restart();
  BeginScram("nobody");
  EXPECT_EQ(salt_, salt);
  BeginScram("another");
  EXPECT_NE(salt_, salt);
}

}  // namespace
}  // namespace barnabas::broker
