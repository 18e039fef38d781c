#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/cluster/saved_keys.h"
#include "tests/broker/authentication/login_fixture.h"
#include "tests/storage/env/credentials/https_server.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

using support::HasErrorCode;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class IssuerKeysTest : public testing::Test, public LoginFixture {
 protected:
  IssuerKeysTest() {
    issuer_.set_issuer(server_.Url("/"));
    issuer_.set_ca_file(server_.Path("ca.crt"));
    issuer_.clear_keys_file();
    deps.key_intervals.retry = absl::Milliseconds(10);
    Announce(issuer_.issuer());
    server_.Serve("/keys", key.public_jwks);
  }
  void TearDown() override { authenticator->Stop(); }

  void Announce(const std::string& name) {
    server_.Serve("/.well-known/openid-configuration",
                  absl::StrCat(R"({"issuer":")", name, R"(","jwks_uri":")",
                               server_.Url("/keys"), "\"}"));
  }
  // A load has two requests, and has ended when the next one begins.
  void AwaitLoad() { server_.AwaitRequests(3); }
  void ChangeKey() { key = credentials::MakeSigningKey().value(); }

  support::FaultFiles files_;
  credentials::HttpsServer server_;
  v1::TokenIssuer& issuer_ = *deps.config.mutable_issuers(0);
};

TEST_F(IssuerKeysTest, ASessionLastsWhileItsKeyIsPublished) {
  deps.key_intervals.url = absl::Milliseconds(10);
  Restart();
  const std::string old_token = Token();
  ASSERT_OK_AND_ASSIGN(const auto login, Bearer(old_token));
  std::string both = key.public_jwks.substr(0, key.public_jwks.rfind(']'));
  ChangeKey();
  both += "," + key.public_jwks.substr(key.public_jwks.find('[') + 1);
  server_.Serve("/keys", both);
  EXPECT_OK(Bearer(Token()));
  EXPECT_OK(CheckValidity(*deps.rules(), login.validity, 0));
  server_.Serve("/keys", key.public_jwks);
  AwaitLoad();
  const auto expired = HasErrorCode(ErrorCode::kCredentialsExpired);
  EXPECT_THAT(CheckValidity(*deps.rules(), login.validity, 0), expired);
  EXPECT_THAT(Bearer(old_token), expired);
  server_.Serve("/keys", R"({"keys":[]})");
  AwaitLoad();
  EXPECT_THAT(Bearer(Token()), expired);
  server_.Serve("/keys", both);
  AwaitLoad();
  EXPECT_OK(Bearer(old_token));
}

TEST_F(IssuerKeysTest, AnOutageKeepsTheKeys) {
  deps.key_intervals.url = absl::Milliseconds(10);
  Restart();
  ASSERT_OK(Bearer(Token()));
  server_.Serve("/keys", "", "503 Unavailable");
  AwaitLoad();
  EXPECT_THAT(authenticator->Faults(), ElementsAre(HasSubstr("status 503")));
  EXPECT_OK(Bearer(Token({{"sub", R"("carol")"}})));
  ChangeKey();
  EXPECT_THAT(Bearer(Token()), HasErrorCode(ErrorCode::kBrokerNotAvailable));
  server_.Serve("/keys", key.public_jwks);
  AwaitLoad();
  EXPECT_OK(Bearer(Token()));
  EXPECT_THAT(authenticator->Faults(), ElementsAre());
}

TEST_F(IssuerKeysTest, RefusesTheDocumentOfAnotherIssuer) {
  Announce("other");
  Restart();
  EXPECT_THAT(Bearer(Token()), HasErrorCode(ErrorCode::kBrokerNotAvailable));
  EXPECT_THAT(authenticator->Faults(), ElementsAre(HasSubstr("\"other\"")));
}

TEST_F(IssuerKeysTest, UnknownKeysCauseOneLoadInAnInterval) {
  deps.key_intervals.retry = absl::Hours(1);
  Restart();
  const std::string known = Token();
  ChangeKey();
  EXPECT_THAT(Bearer(Token()), HasErrorCode(ErrorCode::kUnauthenticated));
  auto waiting = Send("Bearer " + Token());
  EXPECT_OK(Bearer(known));
  authenticator->Stop();
  EXPECT_FALSE(waiting.get().ok());
  EXPECT_LE(server_.requests().size(), 4);
}

TEST_F(IssuerKeysTest, SendsTheCurrentBearerToTheKeysUrl) {
  issuer_.set_keys_url(server_.Url("/keys"));
  issuer_.set_bearer_file(server_.Path("bearer"));
  std::ofstream(issuer_.bearer_file()) << "one\n";
  Restart();
  ASSERT_OK(Bearer(Token()));
  std::ofstream(server_.Path("next")) << "two";
  std::filesystem::rename(server_.Path("next"), issuer_.bearer_file());
  ChangeKey();
  server_.Serve("/keys", key.public_jwks);
  EXPECT_OK(Bearer(Token()));
  ChangeKey();
  EXPECT_FALSE(Bearer(Token()).ok());
  EXPECT_THAT(server_.requests().front(), HasSubstr("Bearer one\r\n"));
  EXPECT_THAT(server_.requests().back(), HasSubstr("Bearer two\r\n"));
}

TEST_F(IssuerKeysTest, ASilentIssuerDelaysNeitherOthersNorStop) {
  issuer_.set_keys_url(server_.Url("/silent"));
  Restart();
  auto waiting = Send("Bearer " + Token());
  EXPECT_OK(Bearer(Token({{"iss", R"("bare")"}})));
  authenticator->Stop();
  EXPECT_THAT(waiting.get(), HasErrorCode(ErrorCode::kShuttingDown));
}

TEST_F(IssuerKeysTest, ARestartInAnOutageKeepsOnlyTheLastKeys) {
  ASSERT_OK(files_.CreateDirectory("/d"));
  deps.key_store = [this](const v1::TokenIssuer& issuer) {
    return std::make_unique<SavedKeys>(
        SavedKeys::Place{&files_, "/d", [] { return true; }}, issuer);
  };
  Restart();
  const std::string withdrawn = Token();
  ASSERT_OK(Bearer(withdrawn));
  ChangeKey();
  server_.Serve("/keys", key.public_jwks);
  ASSERT_OK(Bearer(Token()));
  authenticator->Stop();
  server_.Serve("/keys", "", "503 Unavailable");
  Restart();
  EXPECT_OK(Bearer(Token()));
  EXPECT_FALSE(Bearer(withdrawn).ok());
  issuer_.set_keys_url(server_.Url("/keys"));
  Restart();
  EXPECT_THAT(Bearer(Token()), HasErrorCode(ErrorCode::kBrokerNotAvailable));
}

}  // namespace
}  // namespace barnabas::broker
