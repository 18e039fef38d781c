#include "tools/mirror/topic_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace barnabas::mirror {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;
using ::testing::Pair;

constexpr char kNoLimit[] = "9223372036854775807";
constexpr char kAfter[] = "message.timestamp.after.max.ms";
constexpr char kBefore[] = "message.timestamp.before.max.ms";
constexpr char kDifference[] = "message.timestamp.difference.max.ms";

Settings operator+(Settings first, const Settings& second) {
  first.insert(second.begin(), second.end());
  return first;
}

// The settings of a topic in Kafka, grouped by versions and by their treatment.
class TopicSettingsTest : public ::testing::Test {
 protected:
  const Settings copied_ = {{"cleanup.policy", "delete"},
                            {"compression.type", "producer"},
                            {"delete.retention.ms", "86400000"},
                            {"index.interval.bytes", "4096"},
                            {"max.compaction.lag.ms", kNoLimit},
                            {"max.message.bytes", "1048588"},
                            {"message.timestamp.type", "CreateTime"},
                            {"min.cleanable.dirty.ratio", "0.5"},
                            {"min.compaction.lag.ms", "0"},
                            {"retention.bytes", "-1"},
                            {"retention.ms", "7776000000"},
                            {"segment.bytes", "1073741824"},
                            {"segment.index.bytes", "10485760"},
                            {"segment.jitter.ms", "0"},
                            {"segment.ms", "604800000"}};
  const Settings local_ = {{"file.delete.delay.ms", "60000"},
                           {"flush.messages", kNoLimit},
                           {"flush.ms", kNoLimit},
                           {"follower.replication.throttled.replicas", ""},
                           {"leader.replication.throttled.replicas", ""},
                           {"min.insync.replicas", "1"},
                           {"preallocate", "false"},
                           {"unclean.leader.election.enable", "false"}};
  const Settings copied_in_3_ = {{"compression.gzip.level", "-1"},
                                 {"compression.lz4.level", "9"},
                                 {"compression.zstd.level", "3"}};
  const Settings local_in_3_ = {{"local.retention.bytes", "-2"},
                                {"local.retention.ms", "-2"},
                                {"remote.log.copy.disable", "false"},
                                {"remote.log.delete.on.disable", "false"},
                                {"remote.storage.enable", "true"}};
  const Settings removed_in_4_ = {{"message.downconversion.enable", "true"},
                                  {"message.format.version", "2.8-IV1"},
                                  {kDifference, kNoLimit}};
  const Settings any_time_ = {{kAfter, kNoLimit}, {kBefore, kNoLimit}};
};

TEST_F(TopicSettingsTest, TakesATopicOfKafka28) {
  const auto result = CopiedSettingsOf(copied_ + local_ + removed_in_4_);
  EXPECT_EQ(result.values, copied_ + any_time_);
  EXPECT_THAT(result.refused, IsEmpty());
}

TEST_F(TopicSettingsTest, TakesATopicOfKafka39) {
  const Settings expected = copied_ + copied_in_3_ + any_time_;
  const auto result =
      CopiedSettingsOf(expected + local_ + local_in_3_ + removed_in_4_);
  EXPECT_EQ(result.values, expected);
  EXPECT_THAT(result.refused, IsEmpty());
}

TEST_F(TopicSettingsTest, TakesATopicOfKafka43) {
  const Settings expected = copied_ + copied_in_3_ +
                            Settings{{kAfter, "3600000"}, {kBefore, kNoLimit}};
  const auto result = CopiedSettingsOf(expected + local_ + local_in_3_);
  EXPECT_EQ(result.values, expected);
  EXPECT_THAT(result.refused, IsEmpty());
}

TEST_F(TopicSettingsTest, TheOldTimeLimitReplacesOnlyDefaults) {
  EXPECT_THAT(
      CopiedSettingsOf({{kDifference, "5"}, {kAfter, "7"}, {kBefore, kNoLimit}})
          .values,
      ElementsAre(Pair(kAfter, "7"), Pair(kBefore, "5")));
}

TEST_F(TopicSettingsTest, LimitsValuesThatOnlyKafkaPermits) {
  EXPECT_THAT(
      CopiedSettingsOf({{"retention.bytes", "-3"}, {"segment.bytes", "100"}})
          .values,
      ElementsAre(Pair("retention.bytes", "-1"),
                  Pair("segment.bytes", "65536")));
}

TEST_F(TopicSettingsTest, TakesValuesThatDependOnOtherSettings) {
  const Settings given = {{"cleanup.policy", ""},
                          {"segment.jitter.ms", "700000000"},
                          {"segment.ms", "900000000"}};
  EXPECT_EQ(CopiedSettingsOf(given).values, given);
}

TEST_F(TopicSettingsTest, RefusesUnknownKeysAndInvalidValues) {
  const auto result =
      CopiedSettingsOf({{"retention.ms", "soon"}, {"vendor.tier", "true"}});
  EXPECT_THAT(result.values, IsEmpty());
  EXPECT_THAT(result.refused,
              ElementsAre(Key("retention.ms"), Key("vendor.tier")));
}

}  // namespace
}  // namespace barnabas::mirror
