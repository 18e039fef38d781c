#include "controller/planner/config_planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "metadata/config/effective.h"
#include "metadata/image/features.h"
#include "metadata/image/image_parts.h"
#include "metadata/image/snapshot.h"
#include "tests/controller/planner/partition_text.h"
#include "tests/controller/planner/replan.h"

namespace barnabas::planner {
namespace {

using image::ConfigScope;
using image::ImageBuilder;
using image::TestId;
using support::HasErrorCode;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

ImageBuilder ConfigCluster() {
  ImageBuilder builder;
  builder.Broker(100).Topic("a", {{100}}).Topic("b", {{100}});
  return builder;
}

template <typename Item>
void SetConfig(Item& item, const std::string& key,
               const std::optional<std::string>& value) {
  v1::SettingValue* setting = item.add_settings();
  setting->set_key(key);
  if (value.has_value()) setting->set_value(*value);
}

v1::AlterTopicsRequest AlterRequest(const std::string& name,
                                    const std::string& key,
                                    const std::optional<std::string>& value) {
  v1::AlterTopicsRequest request;
  request.add_topics()->set_name(name);
  SetConfig(*request.mutable_topics(0), key, value);
  return request;
}

v1::AlterConfig* AddScope(v1::AlterConfigRequest& request, v1::ScopeKind kind,
                          const std::string& name) {
  v1::AlterConfig* change = request.add_changes();
  change->mutable_scope()->set_kind(kind);
  change->mutable_scope()->set_name(name);
  return change;
}

constexpr char kSessionKey[] = "consumer.session.timeout.ms";

v1::AlterConfigResult AlterGroup(ImageBuilder& builder, const std::string& name,
                                 const std::string& key,
                                 const std::optional<std::string>& value) {
  v1::AlterConfigRequest request;
  SetConfig(*AddScope(request, v1::SCOPE_KIND_GROUP, name), key, value);
  const auto planned = PlanAlterConfig(ContextOf(builder), request).value();
  if (!planned.records.empty()) Apply(planned.records, builder);
  return planned.response.results(0);
}

TEST(GroupSettings, AreInSnapshotsAndLeaveNothingWhenUnset) {
  ImageBuilder builder(image::kMixedGroupsLevel);
  AlterGroup(builder, "a/b", kSessionKey, "1m");
  ASSERT_OK_AND_ASSIGN(
      const auto loaded,
      image::ReplaySnapshot(image::SnapshotOf(builder.image())));
  EXPECT_EQ(config::GroupConfigOf(loaded, "a/b").consumer_session_timeout_ms(),
            60000);
  EXPECT_EQ(AlterGroup(builder, "a/b", kSessionKey, std::nullopt).version(),
            -1);
  EXPECT_EQ(builder.image().parts()->settings.size(), 0u);
}

TEST(GroupSettings, NeedTheirLevel) {
  ImageBuilder builder(image::kMirrorsLevel);
  EXPECT_EQ(AlterGroup(builder, "g", kSessionKey, "1m").error().code(),
            v1::ERROR_CODE_UNSUPPORTED_FEATURE);
}

TEST(GroupSettings, MistakesAreNamed) {
  ImageBuilder builder(image::kMixedGroupsLevel);
  EXPECT_EQ(AlterGroup(builder, "g", "session.timeout.ms", "1m")
                .error()
                .setting()
                .nearest(),
            kSessionKey);
  EXPECT_EQ(AlterGroup(builder, "", kSessionKey, "1m").error().code(),
            v1::ERROR_CODE_INVALID_REQUEST);
  AlterGroup(builder, "g", kSessionKey, "5s");
  EXPECT_THAT(AlterGroup(builder, "g", "consumer.heartbeat.interval.ms", "5s")
                  .error()
                  .message(),
              HasSubstr("is not below consumer.session.timeout.ms"));
}

TEST(GroupSettings, TheNumberOfGroupsIsLimited) {
  ImageBuilder builder(image::kMixedGroupsLevel);
  Records records(kConfiguredGroupsMax - 1);
  for (size_t i = 0; i < records.size(); ++i) {
    internal::v1::ConfigRecord& record = *records[i].mutable_config();
    record.set_scope("group");
    record.set_name(std::to_string(i));
    record.set_key(kSessionKey);
    record.set_value("5000");
  }
  builder.Append(records);
  EXPECT_FALSE(AlterGroup(builder, "last", kSessionKey, "1m").has_error());
  EXPECT_EQ(AlterGroup(builder, "more", kSessionKey, "1m").error().code(),
            v1::ERROR_CODE_LIMIT_EXCEEDED);
  EXPECT_FALSE(AlterGroup(builder, "last", kSessionKey, "2m").has_error());
}

TEST(AlterTopics, SetsAndUnsets) {
  ImageBuilder builder = ConfigCluster();
  const auto& settings = [&]() -> const image::SettingMap& {
    return builder.image().Settings(ConfigScope::kTopic, TestId(1).ToString());
  };
  ASSERT_OK_AND_ASSIGN(
      auto planned,
      PlanAlterTopics(ContextOf(builder), AlterRequest("a", "flush", "os")));
  EXPECT_EQ(planned.response.results(0).version(),
            builder.image().version().value() + 1);
  Apply(planned.records, builder);
  EXPECT_EQ(settings().at("flush"), "os");
  ASSERT_OK_AND_ASSIGN(
      planned, PlanAlterTopics(ContextOf(builder),
                               AlterRequest("a", "flush", std::nullopt)));
  Apply(planned.records, builder);
  EXPECT_THAT(settings(), IsEmpty());
}

TEST(AlterTopics, AValueThatHoldsAlreadyWritesNothing) {
  ImageBuilder builder = ConfigCluster();
  builder.Set(ConfigScope::kTopic, TestId(1).ToString(), "retention.ms",
              "60000");
  ASSERT_OK_AND_ASSIGN(
      auto planned, PlanAlterTopics(ContextOf(builder),
                                    AlterRequest("a", "retention.ms", "1m")));
  EXPECT_THAT(planned.records, IsEmpty());
  EXPECT_FALSE(planned.response.results(0).has_error());
  EXPECT_EQ(planned.response.results(0).version(),
            builder.image().version().value());
  ASSERT_OK_AND_ASSIGN(
      planned, PlanAlterTopics(ContextOf(builder),
                               AlterRequest("a", "flush", std::nullopt)));
  EXPECT_THAT(planned.records, IsEmpty());
}

TEST(AlterTopics, OneBadSettingRefusesTheWholeItemAndNoOther) {
  ImageBuilder builder = ConfigCluster();
  v1::AlterTopicsRequest request = AlterRequest("a", "flush", "os");
  SetConfig(*request.mutable_topics(0), "flsh", "os");
  request.add_topics()->set_name("b");
  SetConfig(*request.mutable_topics(1), "flush", "os");
  ASSERT_OK_AND_ASSIGN(const auto planned,
                       PlanAlterTopics(ContextOf(builder), request));
  const v1::Error& error = planned.response.results(0).error();
  EXPECT_EQ(error.code(), v1::ERROR_CODE_INVALID_SETTING);
  EXPECT_EQ(error.message(),
            "topic \"a\" not altered: unknown topic setting \"flsh\"; did you "
            "mean \"flush\"?");
  EXPECT_EQ(error.setting().nearest(), "flush");
  EXPECT_FALSE(planned.response.results(1).has_error());
  EXPECT_THAT(planned.records, SizeIs(1));
}

TEST(AlterTopics, VersionsNamesAndSenseAreChecked) {
  ImageBuilder builder = ConfigCluster();
  v1::AlterTopicsRequest request = AlterRequest("a", "flush", "os");
  request.mutable_topics(0)->set_expected_version(1);
  *request.add_topics() = AlterRequest("none", "flush", "os").topics(0);
  request.add_topics()->set_name("b");
  ASSERT_OK_AND_ASSIGN(auto planned,
                       PlanAlterTopics(ContextOf(builder), request));
  const auto& results = planned.response.results();
  EXPECT_EQ(results[0].error().code(), v1::ERROR_CODE_VERSION_MISMATCH);
  EXPECT_EQ(results[0].error().conflict().expected_version(), 1);
  EXPECT_EQ(results[1].error().code(), v1::ERROR_CODE_UNKNOWN_TOPIC);
  EXPECT_EQ(results[2].error().code(), v1::ERROR_CODE_NOTHING_TO_CHANGE);
  ASSERT_OK_AND_ASSIGN(
      planned, PlanAlterTopics(ContextOf(builder),
                               AlterRequest("a", "min.insync.replicas", "2")));
  EXPECT_THAT(planned.response.results(0).error().message(),
              HasSubstr("2 > replication factor 1"));
}

TEST(AlterTopics, ATopicNamedTwiceIsRefusedTheSecondTime) {
  ImageBuilder builder = ConfigCluster();
  v1::AlterTopicsRequest request = AlterRequest("a", "flush", "os");
  *request.add_topics() = request.topics(0);
  ASSERT_OK_AND_ASSIGN(const auto planned,
                       PlanAlterTopics(ContextOf(builder), request));
  EXPECT_FALSE(planned.response.results(0).has_error());
  EXPECT_EQ(planned.response.results(1).error().code(),
            v1::ERROR_CODE_INVALID_REQUEST);
}

TEST(AlterTopics, ValidateOnlyRecordsNothing) {
  ImageBuilder builder = ConfigCluster();
  v1::AlterTopicsRequest request = AlterRequest("a", "flush", "os");
  request.set_validate_only(true);
  ASSERT_OK_AND_ASSIGN(const auto planned,
                       PlanAlterTopics(ContextOf(builder), request));
  EXPECT_THAT(planned.records, IsEmpty());
  EXPECT_EQ(planned.response.results(0).version(),
            builder.image().FindTopic("a")->version.value());
}

TEST(AlterConfig, EveryScopeHasItsOwnSettings) {
  ImageBuilder builder = ConfigCluster();
  v1::AlterConfigRequest request;
  SetConfig(*AddScope(request, v1::SCOPE_KIND_CLUSTER, ""), "num.partitions",
            "3");
  SetConfig(*AddScope(request, v1::SCOPE_KIND_BROKER, "100"),
            "log.flush.interval.ms", "2s");
  SetConfig(*AddScope(request, v1::SCOPE_KIND_TOPIC, "a"), "flush", "os");
  ASSERT_OK_AND_ASSIGN(const auto planned,
                       PlanAlterConfig(ContextOf(builder), request));
  for (const auto& result : planned.response.results()) {
    EXPECT_FALSE(result.has_error()) << result.error().message();
    EXPECT_EQ(result.version(), builder.image().version().value() + 1);
  }
  Apply(planned.records, builder);
  const image::ClusterImage& image = builder.image();
  EXPECT_EQ(image.Settings(ConfigScope::kCluster, "").at("num.partitions"),
            "3");
  EXPECT_EQ(
      image.Settings(ConfigScope::kBroker, "100").at("log.flush.interval.ms"),
      "2000");
  EXPECT_EQ(SettingsVersion(image, ConfigScope::kBroker, "100"),
            image.version());
}

TEST(AlterConfig, BadScopesAndVersionsAreRefused) {
  ImageBuilder builder = ConfigCluster();
  builder.Set(ConfigScope::kCluster, "", "num.partitions", "2");
  v1::AlterConfigRequest request;
  v1::AlterConfig* cluster = AddScope(request, v1::SCOPE_KIND_CLUSTER, "");
  SetConfig(*cluster, "num.partitions", "3");
  cluster->set_expected_version(-1);
  SetConfig(*AddScope(request, v1::SCOPE_KIND_BROKER, "101"),
            "log.flush.interval.ms", "2s");
  SetConfig(*AddScope(request, v1::SCOPE_KIND_UNSPECIFIED, ""), "x", "y");
  ASSERT_OK_AND_ASSIGN(const auto planned,
                       PlanAlterConfig(ContextOf(builder), request));
  const auto& results = planned.response.results();
  EXPECT_EQ(results[0].error().code(), v1::ERROR_CODE_VERSION_MISMATCH);
  EXPECT_EQ(results[1].error().code(), v1::ERROR_CODE_BROKER_NOT_REGISTERED);
  EXPECT_THAT(results[1].error().message(),
              HasSubstr("settings of \"broker/101\" not altered"));
  EXPECT_EQ(results[2].error().code(), v1::ERROR_CODE_INVALID_REQUEST);
  EXPECT_THAT(planned.records, IsEmpty());
  EXPECT_THAT(PlanAlterConfig(ContextOf(builder), {}),
              HasErrorCode(ErrorCode::kInvalidRequest));
}

TEST(SettingEffects, ALowerMinimumEndsEligibility) {
  ImageBuilder builder = ReplicatedCluster();
  SetRoles({{1}, {2, 3}, 1}, builder);
  ASSERT_OK_AND_ASSIGN(
      const auto planned,
      PlanAlterTopics(ContextOf(builder),
                      AlterRequest("t", "min.insync.replicas", "1")));
  ASSERT_THAT(planned.records, SizeIs(2));
  EXPECT_TRUE(planned.records[0].has_partition_change())
      << "the high watermark moves on with the setting";
  Apply(planned.records, builder);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 1, led by 1");
}

TEST(SettingEffects, AClusterSettingConcernsTopicsWithoutTheirOwn) {
  ImageBuilder builder = ReplicatedCluster();
  builder.Topic("own", {{1, 2, 3}});
  builder.Set(ConfigScope::kTopic, TestId(2).ToString(), "flush", "disk");
  for (const uint64_t topic : {1, 2}) {
    builder.Add([&](internal::v1::ClusterRecord& record) {
      record.mutable_partition_change()->set_topic_id(TestId(topic).ToString());
      record.mutable_partition_change()->set_synced(true);
    });
  }
  v1::AlterConfigRequest request;
  SetConfig(*AddScope(request, v1::SCOPE_KIND_CLUSTER, ""), "flush", "os");
  ASSERT_OK_AND_ASSIGN(const auto planned,
                       PlanAlterConfig(ContextOf(builder), request));
  Apply(planned.records, builder);
  EXPECT_FALSE(FirstPartition(builder).synced);
  EXPECT_TRUE(builder.image().FindTopic("own")->partitions[0].synced);
}

TEST(SettingEffects, FlushOsOutdatesTheProposalsOfAnUnsyncedPartition) {
  ImageBuilder builder = ReplicatedCluster();
  // Returns whether the change has raised the partition epoch.
  const auto outdates = [&](const std::string& flush) {
    const PartitionEpoch before = FirstPartition(builder).partition_epoch;
    const auto planned =
        PlanAlterTopics(ContextOf(builder), AlterRequest("t", "flush", flush));
    EXPECT_TRUE(planned.ok()) << planned.status();
    if (planned.ok()) Apply(planned->records, builder);
    return FirstPartition(builder).partition_epoch != before;
  };
  EXPECT_TRUE(outdates("os"));
  EXPECT_FALSE(outdates("disk"));
  ASSERT_FALSE(FirstPartition(builder).synced);
  EXPECT_TRUE(outdates("os"));
  EXPECT_FALSE(outdates("os"));
}

TEST(SettingEffects, AllowingLossesElectsLeadersAtOnce) {
  ImageBuilder builder = ReplicatedCluster();
  SetRoles({{1}, {}, -1}, builder);
  builder.Add([&](internal::v1::ClusterRecord& record) {
    record.mutable_broker_change()->set_broker_id(1);
    record.mutable_broker_change()->set_broker_epoch(
        builder.image().FindBroker(BrokerId(1))->epoch.value());
    record.mutable_broker_change()->set_fenced(true);
  });
  ASSERT_OK_AND_ASSIGN(
      const auto planned,
      PlanAlterTopics(
          ContextOf(builder),
          AlterRequest("t", "unclean.leader.election.enable", "true")));
  Apply(planned.records, builder);
  EXPECT_EQ(TextOf(FirstPartition(builder)), "isr 2, led by 2");
}

}  // namespace
}  // namespace barnabas::planner
