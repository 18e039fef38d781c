#include "client/credentials.h"

#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "proto/types/error.h"

namespace barnabas::client {
namespace {

// Returns the value of the header, or the name of the error. Does not connect.
std::string HeaderWith(const Credentials& credentials,
                       const std::string& endpoint = "localhost:1") {
  ClientOptions options;
  options.credentials = credentials;
  const auto source = HeaderSourceOf(options);
  const auto header = source.ok() ? (*source)(endpoint) : source.status();
  return header.ok() ? header->value
                     : std::string(NameOf(CodeOf(header.status())));
}

TEST(CredentialsTest, ASecretLeavesLoopbackInPlaintextOnlyIfAllowed) {
  for (const char* own : {"localhost:1", "127.0.0.9:1", "[::1]:1"}) {
    EXPECT_EQ(HeaderWith({"a", "b"}, own), "Basic YTpi");
  }
  for (const char* other :
       {"b.invalid:1", "127.0.0.1.invalid:1", "127.0.0.invalid:1"}) {
    EXPECT_EQ(HeaderWith({"a", "b"}, other), "UNAUTHENTICATED");
    EXPECT_EQ(HeaderWith({.token = [] { return "t"; }}, other),
              "UNAUTHENTICATED");
    EXPECT_EQ(HeaderWith({.token = [] { return "t"; }, .allow_plaintext = true},
                         other),
              "Bearer t");
  }
}

TEST(CredentialsTest, RefusesIncompleteAndAmbiguousCredentials) {
  EXPECT_EQ(HeaderWith({.user = "a"}), "UNAUTHENTICATED");
  EXPECT_EQ(HeaderWith({"User:a", "b"}), "UNAUTHENTICATED");
  EXPECT_EQ(HeaderWith({.user = "a", .password = "b", .node_id = 1}),
            "UNAUTHENTICATED");
}

TEST(CredentialsTest, OnlyATemporaryErrorOfTheCallbackIsRetried) {
  EXPECT_EQ(HeaderWith({.token = [] { return absl::UnavailableError(""); }}),
            "CREDENTIALS_EXPIRED");
  EXPECT_EQ(HeaderWith({.token = [] { return absl::NotFoundError(""); }}),
            "UNAUTHENTICATED");
}

TEST(CredentialsTest, FindsTheTokenInSavedTexts) {
  for (const char* text : {"x.y\r\n", "\xEF\xBB\xBF x.y", "\"x.y\"\n", "x.\ny",
                           "Authorization: Bearer x.y"}) {
    EXPECT_EQ(ParseToken(text, "it").value_or(text), "x.y");
  }
  for (const char* text : {"\n", "{\"access_token\": \"x.y\"}", "x.y z"}) {
    const absl::Status status = ParseToken(text, "it").status();
    EXPECT_TRUE(IsAccessRefusal(status)) << text;
    EXPECT_FALSE(absl::StrContains(status.message(), "x.y"));
  }
}

TEST(CredentialsTest, KeepsTheLastTokenWhileTheFileIsRewritten) {
  ClientOptions options;
  const std::string path = ::testing::TempDir() + "/token";
  options.credentials.token_file = path;
  std::ofstream(path) << "";
  EXPECT_FALSE(HeaderSourceOf(options).ok());
  std::ofstream(path) << "one";
  const auto source = HeaderSourceOf(options).value();
  std::ofstream(path) << "";
  EXPECT_EQ(source("localhost:1").value().value, "Bearer one");
  std::ofstream(path) << "two";
  EXPECT_EQ(source("localhost:1").value().value, "Bearer two");
  // A busy client skips reads, but only for a moment.
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(source("localhost:1").ok());
  std::ofstream(path) << "three";
  int calls = 0;
  while (source("localhost:1").value().value != "Bearer three")
    ASSERT_LT(++calls, 10'000'000);
  EXPECT_FALSE(source("example.org:1").ok());
}

}  // namespace
}  // namespace barnabas::client
