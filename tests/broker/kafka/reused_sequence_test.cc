// A client that keeps its epoch may reuse a sequence after an abort. The next
// batch must not be stored unless the client has seen the refusal of that one.
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "broker/kafka/awaited_batches.h"
#include "broker/partition/transaction_gate.h"
#include "tests/broker/kafka/listener_fixture.h"

namespace barnabas::broker {
namespace {

// The test is the coordinator. The topic "u" has the batch with sequence 0.
class ReusedSequenceTest : public ListenerTest, public TransactionCalls {
 protected:
  static constexpr ProducerId kProducer =
      TransactionalProducerId(1, PartitionIndex(0));
  static constexpr kafka::Version kKeepsEpoch = 10;

  ReusedSequenceTest() : ListenerTest(1, "os", image::kTransactionsLevel) {
    cluster_.TableOf(1).SetTransactions(this);
    cluster_.builder().Topic("u", {{1}});
    listener_.ApplyMetadata();
    EXPECT_EQ(Offer(0), kafka::Error::kNone);
  }

  void Call(transaction::Call call, absl::Duration,
            TransactionDone done) override {
    if (call.has_admit()) asked_.push_back(std::move(done));
  }
  absl::Duration inquiry_interval() const override { return absl::Hours(1); }

  void Admit() {
    transaction::Answer answer;
    answer.set_transaction_number(number_);
    for (const TransactionDone& done : std::exchange(asked_, {})) done(answer);
    listener_.RunFor(absl::Milliseconds(50));
  }

  void EndTransaction(bool commit) {
    const auto partition = cluster_.TableOf(1).Find(
        {cluster_.image().FindTopic("u")->id, PartitionIndex(0)});
    partition->loop()->PostAlways([this, partition, commit] {
      partition->Produce(MarkerBatch(
          {kProducer, ProducerEpoch(0), TransactionNumber(number_++), commit},
          {.epoch = ProducerEpoch(0)}, partition->loop()->clock(),
          [](const auto& receipt) { EXPECT_TRUE(receipt.ok()); }));
    });
    listener_.RunFor(absl::Milliseconds(50));
  }

  void SendBatch(int32_t sequence, int32_t timeout_ms = 5000) {
    const std::string batch =
        support::SimpleBatch(1, 1000, {kProducer, ProducerEpoch(0), sequence});
    kafka::ProduceRequest request = ProduceOf(batch, "u");
    request.transactional_id = "id";
    request.timeout_ms = timeout_ms;
    Send(request, kKeepsEpoch);
    listener_.RunFor(absl::Milliseconds(50));
  }
  void SendToFullDisk(int32_t sequence) {
    cluster_.SetDiskFull(1, true);
    SendBatch(sequence);
    cluster_.SetDiskFull(1, false);
  }
  kafka::Error NextError() {
    return Take<kafka::ProduceResponse, kafka::ProduceRequest>(kKeepsEpoch)
        .responses.at(0)
        .partition_responses.at(0)
        .error_code;
  }
  kafka::Error Offer(int32_t sequence) {
    SendBatch(sequence);
    Admit();
    return NextError();
  }

  std::vector<TransactionDone> asked_;
  int32_t number_ = 1;
};

TEST_F(ReusedSequenceTest, IsNotOvertakenIfItsRefusalComesAfterTheTimeout) {
  EndTransaction(/*commit=*/false);
  SendBatch(0, /*timeout_ms=*/10);
  SendBatch(1);
  Admit();
  EXPECT_EQ(NextError(), kafka::Error::kRequestTimedOut);
  EXPECT_EQ(NextError(), kafka::Error::kNotEnoughReplicas);
  EXPECT_EQ(Offer(0), kafka::Error::kInvalidTxnState);
}

TEST_F(ReusedSequenceTest, IsNotOvertakenIfRefusalsComeOutOfOrder) {
  EndTransaction(/*commit=*/false);
  SendToFullDisk(0);
  SendBatch(1);
  SendToFullDisk(2);
  Admit();
  EXPECT_EQ(NextError(), kafka::Error::kKafkaStorageError);
  EXPECT_EQ(NextError(), kafka::Error::kNotEnoughReplicas);
}

TEST_F(ReusedSequenceTest, IsNotOvertakenByTheRepetitionOfAStoredBatch) {
  EndTransaction(/*commit=*/false);
  // The client does not get these two answers.
  EXPECT_EQ(Offer(0), kafka::Error::kInvalidTxnState);
  EXPECT_EQ(Offer(1), kafka::Error::kNone);
  SendToFullDisk(0);
  EXPECT_EQ(NextError(), kafka::Error::kKafkaStorageError);
  EXPECT_EQ(Offer(1), kafka::Error::kNotEnoughReplicas);
  EXPECT_EQ(Offer(2), kafka::Error::kNotEnoughReplicas);
}

TEST_F(ReusedSequenceTest, ALateCopyOfACommittedBatchDelaysNothing) {
  EndTransaction(/*commit=*/true);
  SendToFullDisk(0);
  EXPECT_EQ(NextError(), kafka::Error::kKafkaStorageError);
  EXPECT_EQ(Offer(1), kafka::Error::kNone);
}

TEST_F(ReusedSequenceTest, ALateCopyInAnOpenTransactionDelaysNothing) {
  SendToFullDisk(0);
  EXPECT_EQ(NextError(), kafka::Error::kKafkaStorageError);
  EXPECT_EQ(Offer(1), kafka::Error::kNone);
}

TEST(AwaitedBatchesTest, ARefusalAfterAGapReplacesAnOldOne) {
  static_assert(AwaitedBatches::kDisorderMax >
                TransactionGate::kAdmissionPatience);
  AwaitedBatches awaited;
  const AwaitedBatches::Sender sender{.producer = 1, .epoch = 0};
  awaited.OnRefused({sender, 1, 1}, /*retried=*/true, {});
  const absl::Duration later = AwaitedBatches::kDisorderMax;
  awaited.OnRefused({sender, 10, 1}, /*retried=*/true, later);
  EXPECT_FALSE(awaited.CheckFirst({sender, 11, 1}, later).ok());
  EXPECT_TRUE(awaited.CheckFirst({sender, 10, 1}, later).ok());
}

TEST(AwaitedBatchesTest, SequencesWrapAround) {
  AwaitedBatches awaited;
  const AwaitedBatches::Sender sender{.producer = 1, .epoch = 0};
  awaited.OnRefused({sender, INT32_MAX, 1}, /*retried=*/true, {});
  EXPECT_FALSE(awaited.CheckFirst({sender, 0, 1}, {}).ok());
  EXPECT_TRUE(awaited.CheckFirst({sender, INT32_MAX, 1}, {}).ok());
}

}  // namespace
}  // namespace barnabas::broker
