#include "broker/remote/piece_replay.h"

#include <gtest/gtest.h>

#include "broker/group/group_records.h"
#include "broker/transaction/transaction_records.h"
#include "storage/record/batch_builder.h"
#include "storage/record/batch_reader.h"
#include "storage/record/marker.h"
#include "tests/metadata/image/image_builder.h"

namespace barnabas::broker {
namespace {

class PieceReplayTest : public testing::Test {
 protected:
  using Value = internal::v1::TransactionValue;

  static std::string Row(const std::string& key,
                         const std::optional<std::string>& value) {
    record::BatchBuilder builder;
    builder.Append(1, key, std::optional<std::string_view>(value));
    return builder.Finish();
  }
  void Append(std::string batch) {
    record::BatchHeader header = record::BatchHeader::Parse(batch).value();
    header.base_offset = Offset(end_++);
    header.Write(batch.data());
    piece_ += batch;
  }
  void AppendRecord() {
    record::BatchBuilder builder;
    builder.Append(1, "key", "value");
    Append(builder.Finish({producer_, ProducerEpoch(0), 0}));
  }
  void AppendMarker(int32_t number, bool commit) {
    Append(record::BuildMarker(
        {producer_, ProducerEpoch(0), TransactionNumber(number), commit}, 1));
  }
  void Store(int32_t number, Value::Decision decision) {
    Value value;
    value.set_number(number);
    value.mutable_producer()->set_producer_id(producer_.value());
    *value.add_participants() = transaction::Participant{key_}.ToMessage();
    value.set_decision(decision);
    ASSERT_TRUE(decisions_
                    .Add(Row(transaction::TransactionKey("id", number),
                             value.SerializeAsString()))
                    .ok());
  }
  // Returns the offsets of the committed records.
  std::vector<int64_t> Committed(
      const std::vector<log::ProducerEntry>& producers = {}) {
    SavedTransactions transactions(producers);
    EXPECT_TRUE(transactions.Add(piece_).ok());
    read_.Clear();
    EXPECT_TRUE(transactions.Finish(key_, decisions_)
                    .AppendOthers(piece_, &read_)
                    .ok());
    EXPECT_EQ(read_.next_offset(), end_);
    std::vector<int64_t> offsets;
    record::BatchReader batches(read_.batches());
    while (const auto batch = batches.Next().value())
      offsets.push_back(batch->header.base_offset.value());
    return offsets;
  }

  const TopicPartition key_{image::TestId(1), PartitionIndex(0)};
  const ProducerId producer_ = TransactionalProducerId(1, PartitionIndex(0));
  std::string piece_;
  int64_t end_ = 0;
  SavedDecisions decisions_;
  v1::ReadBackupResponse read_;
};

TEST_F(PieceReplayTest, OmitsAbortedAndOpenTransactions) {
  AppendRecord();
  AppendMarker(0, /*commit=*/false);
  AppendRecord();
  AppendMarker(1, /*commit=*/true);
  AppendRecord();
  Store(2, Value::DECISION_UNSPECIFIED);
  EXPECT_EQ(Committed(), std::vector<int64_t>{2});
  EXPECT_EQ(read_.open_records(), 1);
}

TEST_F(PieceReplayTest, ADecisionCommitsRecordsWithoutTheirMarker) {
  AppendRecord();
  Store(0, Value::DECISION_COMMIT);
  Store(1, Value::DECISION_UNSPECIFIED);
  EXPECT_EQ(Committed(), std::vector<int64_t>{0});
}

TEST_F(PieceReplayTest, ADecisionDoesNotCommitTheNextTransaction) {
  AppendRecord();
  Store(0, Value::DECISION_COMMIT);
  Store(1, Value::DECISION_UNSPECIFIED);
  log::ProducerEntry in_manifest;
  in_manifest.id = producer_;
  in_manifest.coordinator_epoch = 0;
  EXPECT_EQ(Committed({in_manifest}), std::vector<int64_t>{});
  AppendMarker(0, /*commit=*/true);
  AppendRecord();
  EXPECT_EQ(Committed(), std::vector<int64_t>{0});
}

TEST_F(PieceReplayTest, OffsetsFollowTheirTopicAndTheirTransaction) {
  SavedOffsets offsets("t", key_.topic);
  const auto key = [](group::RecordType type, const char* group) {
    return group::EncodeKey({type, group,
                             type == group::RecordType::kOffset ? "t" : "1",
                             PartitionIndex(0)});
  };
  const auto commit = [&](const char* group, TopicId topic) {
    group::OffsetValue value;
    value.offset = Offset(5);
    value.topic = topic;
    return Row(key(group::RecordType::kOffset, group),
               group::EncodeValue(value));
  };
  internal::v1::StagedOffsetsValue staged;
  staged.set_producer_id(producer_.value());
  v1::GroupOffset& offset = *staged.add_entries()->mutable_offset();
  offset.set_topic_id(key_.topic.ToString());
  offset.set_offset(9);
  ASSERT_TRUE(
      offsets
          .Add(commit("g", key_.topic) + commit("earlier", image::TestId(2)) +
               commit("deleted", key_.topic) +
               Row(key(group::RecordType::kOffset, "deleted"), std::nullopt) +
               Row(key(group::RecordType::kStaged, "g"),
                   staged.SerializeAsString()))
          .ok());
  ASSERT_EQ(offsets.Groups(decisions_).size(), 1);
  EXPECT_EQ(offsets.Groups(decisions_)[0].offsets().at(0).offset(), 5);
  Store(0, Value::DECISION_COMMIT);
  EXPECT_EQ(offsets.Groups(decisions_)[0].offsets().at(0).offset(), 9);
}

}  // namespace
}  // namespace barnabas::broker
