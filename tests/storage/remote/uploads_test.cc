#include "storage/remote/uploads.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "storage/record/marker.h"
#include "storage/remote/remote_reader.h"
#include "tests/storage/object/sim_store.h"
#include "tests/storage/remote/memory_log.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::remote {
namespace {

using support::HasErrorCode;

class UploadsTest : public testing::Test {
 protected:
  using Result = absl::StatusOr<Uploads::Outcome>;
  static constexpr record::BatchProducer kInTransaction{
      TransactionalProducerId(1, PartitionIndex(0)), ProducerEpoch(0), 0};

  void Append(const std::string& batch) {
    own_.Append(support::Stored(batch, own_.end(), LeaderEpoch(1)));
    view_.high_watermark = own_.end();
  }
  // Each batch is a block, and two of them are a chunk.
  void Fill(int batches) {
    for (int64_t i = 0; i < batches; ++i)
      Append(support::SimpleBatch(10, 1000 * i));
  }
  template <typename Value, typename Begin>
  Value Await(Begin begin) {
    Value result;
    begin([&](const Value& got) { result = got; });
    scheduler_.RunFor(absl::Seconds(2));
    return result;
  }
  Result Write() {
    return Await<Result>(
        [&](auto done) { uploads_.Write(view_, ++attempts_, done); });
  }
  Result Check(const Proposal& proposal) {
    return Await<Result>(
        [&](auto done) { uploads_.Check(view_, proposal, done); });
  }
  void Commit() {
    const Uploads::Outcome checked = Check(Write().value().proposal).value();
    view_.manifest = checked.manifest;
    view_.manifest_ref = checked.proposal.manifest;
    view_.committed_at = view_.version = view_.version.Next();
  }
  absl::StatusOr<RemoteReader::Batches> Read(int64_t from,
                                             int blocks_ahead = 0) {
    return Await<absl::StatusOr<RemoteReader::Batches>>([&](auto done) {
      reader_.Read(view_.manifest, {Offset(from), kMiB, blocks_ahead}, done);
    });
  }

  support::SimScheduler scheduler_{1};
  support::SimEventLoop loop_{&scheduler_};
  support::SimWorkerPool workers_{&scheduler_};
  object::SimStore store_{&loop_, 1};
  Uploads uploads_{{&store_, &workers_, scheduler_.clock(), {400, 200, 4}}};
  BlockCache cache_{{.store = &store_}};
  RemoteReader reader_{&cache_, &workers_};
  MemoryLog own_{scheduler_.clock(), kMiB};
  ReplicaView view_{.log = own_.log, .manifest = std::make_shared<Manifest>()};
  uint64_t attempts_ = 0;
};

TEST_F(UploadsTest, AnOpenTransactionEndsTheUpload) {
  Append(support::SimpleBatch(1, 0, kInTransaction));
  Fill(3);
  EXPECT_THAT(Write(), HasErrorCode(ErrorCode::kNothingToChange));
  EXPECT_TRUE(store_.objects.empty());
}

TEST_F(UploadsTest, AnAbortIsKnownBeforeItsMarkerIsUploaded) {
  Append(support::SimpleBatch(1, 0, kInTransaction));
  Fill(9);
  Append(record::BuildMarker(
      {kInTransaction.id, kInTransaction.epoch, TransactionNumber(0), false},
      0));
  Commit();
  ASSERT_LT(view_.manifest->end, Offset(91));
  EXPECT_EQ(Read(0)->aborted, (log::AbortedList{{kInTransaction.id, Offset(0),
                                                 Offset(91), Offset(0)}}));
  // The name has a hash of all objects, so it changes with their format.
  EXPECT_EQ(view_.manifest_ref->NameIn({}),
            "AAAAAAAAAAAAAAAAAAAAAA/0/"
            "00000000000000000000-0000000000000001-"
            "771f2eacb9675a8467b643f67748e7d93b117b7399e63d9c1a00ac75dcb2cf06");
}

TEST_F(UploadsTest, OnlyProducersWithoutATransactionExpire) {
  Append(support::SimpleBatch(1, 0, kInTransaction));
  Append(support::SimpleBatch(1, 0, {ProducerId(7), ProducerEpoch(0), 0}));
  Fill(9);
  Append(record::BuildMarker(
      {kInTransaction.id, kInTransaction.epoch, TransactionNumber(0), true},
      0));
  for (const size_t producers : {2, 2, 1}) {
    Commit();
    ASSERT_EQ(view_.manifest->producers.size(), producers);
    scheduler_.RunFor(absl::Hours(13));
  }
  EXPECT_EQ(view_.manifest->producers[0].id, kInTransaction.id);
}

TEST_F(UploadsTest, TheWitnessFindsEveryFlippedBitInTheStore) {
  Fill(2);
  ASSERT_OK_AND_ASSIGN(const auto written, Write());
  ASSERT_EQ(store_.objects.size(), 2);
  for (auto& [name, bytes] : store_.objects) {
    for (char& each : bytes) {
      each ^= 1;
      ASSERT_THAT(Check(written.proposal),
                  HasErrorCode(ErrorCode::kRemoteUnavailable));
      each ^= 1;
    }
  }
  EXPECT_OK(Check(written.proposal));
}

TEST_F(UploadsTest, ALookupByTimeNeedsAPageAnIndexAndABlock) {
  Fill(40);
  for (int i = 0; i < 20; ++i) Commit();
  store_.gets = 0;
  const auto found = Await<RemoteReader::TimeResult>([&](auto done) {
    reader_.FindTime(view_.manifest, Offset(0), 27'003, done);
  });
  EXPECT_EQ(found.value().value().offset, Offset(273));
  EXPECT_EQ(store_.gets, 3);
}

TEST_F(UploadsTest, ReadAheadContinuesInLaterChunksAndPages) {
  Fill(20);
  for (int i = 0; i < 10; ++i) Commit();
  ASSERT_OK(Read(0, 12));
  store_.away = true;
  for (int from = 0; from < 130; from += 10) EXPECT_OK(Read(from));
  EXPECT_THAT(Read(130), HasErrorCode(ErrorCode::kRemoteUnavailable));
  EXPECT_THAT(Read(200), HasErrorCode(ErrorCode::kOffsetOutOfRange));
}

TEST_F(UploadsTest, AMissingChunkIsNamedAndNotSkipped) {
  Fill(4);
  for (int i = 0; i < 2; ++i) Commit();
  const std::string name = view_.manifest->chunks[0].object.NameIn({});
  store_.objects.erase(name);
  const absl::Status error = Read(0).status();
  EXPECT_TRUE(IsStoreDamage(error));
  EXPECT_EQ(error.message(), "the offsets [0, 20): the object " + name +
                                 " is missing in the store");
  EXPECT_OK(Read(20));
}

}  // namespace
}  // namespace barnabas::remote
