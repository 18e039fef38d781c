#include "storage/env/credentials/https_get.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "tests/storage/env/credentials/https_server.h"
#include "tests/support/matchers.h"

namespace barnabas::credentials {
namespace {

using ::testing::HasSubstr;

class HttpsGetTest : public testing::Test {
 protected:
  HttpsGetTest() { server_.Serve("/keys?a=b", "body"); }

  // The body or the error.
  std::string Get() const {
    const auto body = HttpsGet(request_);
    return body.value_or(std::string(body.status().message()));
  }

  HttpsServer server_;
  HttpsRequest request_{server_.Url("/keys?a=b"), server_.Path("ca.crt")};
};

TEST_F(HttpsGetTest, ReadsAllFormsOfBodies) {
  EXPECT_EQ(Get(), "body");
  server_.ServeRaw("/keys?a=b", "HTTP/1.0 200 OK\r\n\r\nuntil the end");
  EXPECT_EQ(Get(), "until the end");
  server_.ServeRaw("/keys?a=b",
                   "HTTP/1.1 200 OK\r\nTransfer-Encoding: "
                   "chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n");
  EXPECT_EQ(Get(), "ab");
}

TEST_F(HttpsGetTest, ChecksTheCaAndTheHost) {
  HttpsServer named("localhost");
  named.Serve("/", "named");
  request_.url = server_.Url("", "localhost");
  EXPECT_THAT(Get(), HasSubstr("hostname mismatch"));
  request_.url = named.Url("", "localhost");
  EXPECT_THAT(Get(), HasSubstr("certificate is refused"));
  request_.ca_file = named.Path("ca.crt");
  EXPECT_EQ(Get(), "named");
  request_.url = named.Url("");
  EXPECT_THAT(Get(), HasSubstr("IP address mismatch"));
  EXPECT_EQ(named.requests().size(), 1);
}

TEST_F(HttpsGetTest, FollowsNoRedirect) {
  server_.Serve("/old", "", "302 Found\r\nLocation: " + request_.url);
  request_.url = server_.Url("/old");
  EXPECT_THAT(Get(), HasSubstr("status 302"));
}

TEST_F(HttpsGetTest, RefusesPlaintext) {
  request_.url.erase(4, 1);
  EXPECT_THAT(Get(), HasSubstr("not accepted"));
}

TEST_F(HttpsGetTest, RefusesLargeAndIncompleteBodies) {
  server_.Serve("/keys?a=b", std::string((1 << 20) + 1, 'x'));
  EXPECT_THAT(Get(), HasSubstr("1 MiB"));
  server_.ServeRaw("/keys?a=b",
                   "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\na");
  EXPECT_THAT(Get(), HasSubstr("closed"));
}

TEST_F(HttpsGetTest, ReportsARefusedConnection) {
  const int bound =
      env::OpenListeningSocket("127.0.0.1", 0, /*listens=*/false).value();
  request_.url = "https://" + env::LocalAddress(bound).ToString();
  EXPECT_THAT(Get(), HasSubstr("refused"));
  close(bound);
}

TEST_F(HttpsGetTest, TimesOut) {
  request_.url = server_.Url("/silent");
  request_.timeout = absl::Milliseconds(100);
  EXPECT_THAT(Get(), HasSubstr("after 100ms"));
}

TEST_F(HttpsGetTest, RefusesABearerFileWithSeveralLines) {
  request_.bearer_file = server_.Path("bearer");
  std::ofstream(request_.bearer_file) << "one\r\nOther: two";
  EXPECT_THAT(Get(), HasSubstr("does not contain a token"));
}

}  // namespace
}  // namespace barnabas::credentials
