// Tests BatchValidator behind a listener, with simulated workers.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/requests/batch_validator.h"
#include "metadata/image/image_parts.h"
#include "storage/record/schema_frame.h"
#include "tests/broker/kafka/listener_fixture.h"

namespace barnabas::broker {
namespace {

class ValidationTest : public ListenerTest {
 protected:
  using Codec = record::Codec;

  ValidationTest() : ListenerTest(1, "os", image::kSafeguardsLevel) {}

  static std::string Packed(Codec codec, size_t bytes = 5000) {
    return support::BatchOf({{1000, "key", std::string(bytes, 'v'), {}}},
                            codec);
  }
  void Set(const std::string& key, const std::string& value) {
    cluster_.SetTopic(key, value);
    listener_.RunFor(absl::Milliseconds(20));
  }
  Codec StoredCodecOf(const std::string& batch) {
    const size_t before = cluster_.BytesOf(1).size();
    Append(batch);
    return support::HeaderOf(cluster_.BytesOf(1).substr(before)).codec();
  }
};

TEST_F(ValidationTest, MalformedRecordsAreRefusedUnlessTheCheckIsOff) {
  std::string batch = Packed(Codec::kGzip);
  batch.back() ^= 1;
  support::Reseal(support::HeaderOf(batch), &batch);
  Send(ProduceOf(batch));
  listener_.RunFor(absl::Milliseconds(20));
  EXPECT_EQ(TakeProduce().error_code, kafka::Error::kInvalidRecord);
  Set("message.validation.enable", "false");
  Send(ProduceOf(batch));
  EXPECT_EQ(TakeProduce().base_offset, 0);
}

TEST_F(ValidationTest, NoBatchPassesOneThatNeedsAWorker) {
  const std::string slow =
      Packed(Codec::kZstd, BatchValidator::kAtOnceBytesMax);
  for (const std::string& batch : {slow, BatchWith(1), slow, BatchWith(1)})
    peer_->requests += FrameOf(ProduceOf(batch), kVersion, ++sent_);
  listener_.RunFor(absl::Milliseconds(50));
  for (int offset = 0; offset < 4; ++offset)
    EXPECT_EQ(TakeProduce().base_offset, offset);
}

TEST_F(ValidationTest, BatchesGetTheCodecOfTheTopic) {
  EXPECT_EQ(StoredCodecOf(Packed(Codec::kGzip)), Codec::kGzip);
  Set("compression.type", "lz4");
  EXPECT_EQ(StoredCodecOf(Packed(Codec::kNone)), Codec::kLz4);
  Set("compression.type", "uncompressed");
  EXPECT_EQ(StoredCodecOf(Packed(Codec::kGzip)), Codec::kNone);
  Set("compression.type.earlier", "true");
  EXPECT_EQ(StoredCodecOf(Packed(Codec::kGzip)), Codec::kGzip);
}

TEST_F(ValidationTest, AnUnknownSchemaIsRefusedOnlyAfterCatchingUp) {
  Set("schema.validation", "value");
  const auto partition = cluster_.TableOf(1).All().at(0);
  const auto outcome = [&](int32_t id, const absl::Status& caught_up) {
    const auto parts = std::make_shared<image::ImageParts>();
    support::SimWorkerPool workers(cluster_.scheduler());
    BatchValidator validator(&workers, cluster_.scheduler()->clock());
    validator.UseSchemas({[&] { return image::ClusterImage(parts); },
                          [&](const auto& done) {
                            internal::v1::SchemaRecord record;
                            record.mutable_added()->set_subject(
                                partition->topic() + "-value");
                            record.mutable_added()->set_version(1);
                            record.mutable_added()->set_id(7);
                            record.mutable_added()->mutable_schema();
                            EXPECT_TRUE(parts->schemas.Apply(record).ok());
                            done(caught_up);
                          }});
    const std::string batch = support::BatchOf(
        {{1000, "key", record::SchemaIdPrefix(id), {}}}, Codec::kNone);
    std::vector<RoutedBatch> batches(1);
    batches[0].partition = partition;
    batches[0].batch.header = support::HeaderOf(batch);
    batches[0].batch.slices = {batch};
    batches[0].checked = false;
    EXPECT_FALSE(validator.TryValidate(&batches));
    ErrorCode code = ErrorCode::kInternal;
    validator.ValidateOnWorker(std::move(batches),
                               [&](const std::vector<RoutedBatch>& checked) {
                                 code = CodeOf(checked[0].refusal);
                               });
    listener_.RunFor(absl::Seconds(1));
    return code;
  };
  EXPECT_EQ(outcome(7, absl::OkStatus()), ErrorCode::kUnspecified);
  EXPECT_EQ(outcome(8, absl::OkStatus()), ErrorCode::kInvalidRecord);
  EXPECT_EQ(outcome(8, absl::UnavailableError("")), ErrorCode::kOverloaded);
}

TEST_F(ValidationTest, RequestsWithoutAcksWaitBeyondTheLimitOfOthers) {
  const std::string large = Packed(Codec::kNone, kMiB - 200);
  support::SimWorkerPool workers(cluster_.scheduler());
  BatchValidator validator(&workers, cluster_.scheduler()->clock());
  std::map<v1::Acks, int> accepted;
  for (const v1::Acks acks : {v1::ACKS_NONE, v1::ACKS_ALL}) {
    for (int request = 0; request < 9; ++request) {
      std::vector<RoutedBatch> batches(32);
      for (RoutedBatch& routed : batches) {
        routed.partition = cluster_.TableOf(1).All().at(0);
        routed.batch.header = support::HeaderOf(large);
        routed.batch.slices = {large};
        routed.batch.acks = acks;
        routed.checked = false;
      }
      validator.ValidateOnWorker(
          std::move(batches),
          [&, acks](const std::vector<RoutedBatch>& checked) {
            accepted[acks] += checked.back().refusal.ok();
          });
    }
  }
  listener_.RunFor(absl::Seconds(1));
  EXPECT_EQ(accepted[v1::ACKS_NONE], 9);
  EXPECT_EQ(accepted[v1::ACKS_ALL], 8);
}

TEST_F(ValidationTest, SmallBatchesGrowOnlyUpToTheLimitOfMemory) {
  Set("compression.type", "uncompressed");
  const std::string small = Packed(Codec::kZstd, 8 * kMiB);
  support::SimWorkerPool workers(cluster_.scheduler());
  BatchValidator validator(&workers, cluster_.scheduler()->clock());
  const auto total_size_of = [&](size_t count) {
    std::vector<RoutedBatch> batches(count);
    for (RoutedBatch& routed : batches) {
      routed.partition = cluster_.TableOf(1).All().at(0);
      routed.batch.header = support::HeaderOf(small);
      routed.batch.slices = {small};
      routed.checked = false;
    }
    int64_t bytes = 0;
    validator.ValidateOnWorker(std::move(batches),
                               [&](const std::vector<RoutedBatch>& checked) {
                                 for (const RoutedBatch& routed : checked) {
                                   EXPECT_EQ(routed.refusal, absl::OkStatus());
                                   bytes += routed.batch.header.SizeBytes();
                                 }
                               });
    listener_.RunFor(absl::Milliseconds(50));
    return bytes;
  };
  EXPECT_NEAR(total_size_of(20), BatchValidator::kGrowthBytesMax, 9 * kMiB);
  EXPECT_GT(total_size_of(1), 8 * kMiB);
}

}  // namespace
}  // namespace barnabas::broker
