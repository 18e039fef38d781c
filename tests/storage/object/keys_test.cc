// Tests of signatures, addresses and access keys. They send nothing.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "storage/object/bucket_address.h"
#include "storage/object/key_cache.h"
#include "storage/object/key_formats.h"
#include "tests/support/fake_clock.h"
#include "tests/support/matchers.h"

namespace barnabas::object {
namespace {

// The example "GET Object" in AWS's description of the header Authorization.
TEST(SignatureTest, EqualsTheExampleOfAws) {
  const HttpRequest request =
      Sign({.origin = "https://examplebucket.s3.amazonaws.com",
            .path = "/test.txt",
            .headers = {{"range", "bytes=0-9"}}},
           {"EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}, "us-east-1",
           absl::FromUnixSeconds(1369353600));
  EXPECT_THAT(
      request.headers.at("authorization"),
      testing::EndsWith(
          "=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"));
}

TEST(BucketAddressTest, OnlyAwsHasTheBucketInTheHostName) {
  const auto url_of = [](const char* url, const char* endpoint,
                         const char* region) {
    const auto address = BucketAddress::Parse(url, endpoint, region).value();
    return address.origin + address.path + "/" + address.prefix;
  };
  EXPECT_EQ(url_of("s3://logs/a/b/", "", "eu-west-1"),
            "https://logs.s3.eu-west-1.amazonaws.com/a/b/");
  EXPECT_EQ(url_of("s3://my.logs", "", "cn-north-1"),
            "https://s3.cn-north-1.amazonaws.com.cn/my.logs/");
  EXPECT_EQ(url_of("s3://logs", "https://Store.invalid:443/", ""),
            "https://store.invalid/logs/");
  EXPECT_EQ(url_of("s3://logs", "http://[::1]:9000", ""),
            "http://[::1]:9000/logs/");
}

TEST(BucketAddressTest, AnErrorNamesTheSettingAndNoPassword) {
  using testing::HasSubstr;
  const auto error_of = [](const char* url, const char* endpoint) {
    return BucketAddress::Parse(url, endpoint, "").status().ToString();
  };
  for (const char* url :
       {"logs", "s3://", "s3://a:hidden@logs", "s3://logs/../b"})
    EXPECT_THAT(
        error_of(url, "http://h"),
        AllOf(HasSubstr("remote.url does not"), Not(HasSubstr("hidden"))));
  for (const char* endpoint :
       {"h:9000", "http://", "http://a:hidden@h", "http://h/logs", "file:///h"})
    EXPECT_THAT(error_of("s3://logs", endpoint),
                AllOf(HasSubstr("remote.endpoint"), Not(HasSubstr("hidden"))));
  EXPECT_THAT(error_of("s3://logs", ""), HasSubstr("set remote.region"));
}

TEST(KeyFileTest, FilesWorkAsPeopleSaveThem) {
  for (const char* text :
       {"aws_access_key_id=id\naws_secret_access_key=s/+=#",
        "\xEF\xBB\xBF[default]\r\naws_access_key_id = id # ours\r\n"
        "aws_secret_access_key = s/+=# \r\n[other]\r\naws_access_key_id = "
        "no\r\n",
        "export AWS_ACCESS_KEY_ID=\"id\"\n"
        "export AWS_SECRET_ACCESS_KEY='s/+=#'\n#AWS_ACCESS_KEY_ID=old\n"}) {
    ASSERT_OK_AND_ASSIGN(const AccessKey key, ParseKeyFile(text, "default"));
    EXPECT_EQ(key.id + " " + key.secret, "id s/+=#") << text;
    EXPECT_EQ(ParseKeyFile(text, "absent").status().message(),
              "the profile absent lacks aws_access_key_id");
  }
  EXPECT_EQ(HintOf(ParseKeyFile({"\xFF\xFE[\0", 4}, "default").status()),
            "save it as UTF-8");
}

class KeyCacheTest : public testing::Test {
 protected:
  // Returns the id or the error, or "waits".
  std::string GetAfter(absl::Duration time) {
    clock_.Advance(time);
    got_ = "waits";
    cache_.Get([this](const absl::StatusOr<AccessKey>& key) {
      got_ = key.ok() ? key->id : std::string(key.status().message());
    });
    return got_;
  }
  void Answer(const absl::StatusOr<AccessKey>& key) {
    ASSERT_EQ(readings_.size(), 1);
    std::exchange(readings_, {}).front()(key);
  }
  void SetUp() override {
    ASSERT_EQ(GetAfter({}), "waits");
    ASSERT_EQ(GetAfter(absl::Seconds(5)), "waits");
    Answer(AccessKey{"first", "s", "t", clock_.Wall() + absl::Hours(1)});
    ASSERT_EQ(got_, "first");
  }

  support::FakeClock clock_;
  std::deque<KeyFound> readings_;
  KeyCache cache_{[this](const KeyFound& done) { readings_.push_back(done); },
                  &clock_};
  std::string got_;
};

TEST_F(KeyCacheTest, RenewsAtHalfOfTheLifeWithoutDelayingRequests) {
  EXPECT_EQ(GetAfter(absl::Minutes(29)), "first");
  EXPECT_TRUE(readings_.empty());
  EXPECT_EQ(GetAfter(absl::Minutes(2)), "first");
  Answer(AccessKey{"second", "s"});
  EXPECT_EQ(GetAfter({}), "second");
}

TEST_F(KeyCacheTest, AFailingSourceMattersOnlyAfterTheExpiration) {
  GetAfter(absl::Minutes(59));
  Answer(absl::UnavailableError("down"));
  EXPECT_EQ(GetAfter({}), "first");
  EXPECT_EQ(GetAfter(absl::Minutes(2)), "waits");
  Answer(absl::UnavailableError("down"));
  EXPECT_EQ(GetAfter({}), "down");
}

TEST_F(KeyCacheTest, ARefusedKeyIsReadAgainButNotAtOnce) {
  cache_.Distrust();
  EXPECT_EQ(GetAfter({}), "first");
  EXPECT_EQ(GetAfter(KeyCache::kGapMin), "waits");
}

}  // namespace
}  // namespace barnabas::object
