// Tests of transactions in a log: the last stable offset and the aborted
// transactions, after restarts, damage, truncation and compaction.

#include "storage/log/aborted_index.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "storage/log/batch_copy.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/damage_scan.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/guessed_end.h"
#include "storage/log/log_files.h"
#include "storage/log/partition_log.h"
#include "storage/log/producer_snapshot_codec.h"
#include "storage/log/verify.h"
#include "storage/record/marker.h"
#include "tests/storage/log/compaction_model.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class LogTransactionsTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_OK(files_.CreateDirectory("log"));
    Reopen(false);
  }

  void Reopen(bool clean, bool damaged = false) {
    if (log_ != nullptr) ASSERT_OK(clean ? log_->Close() : Flush(log_.get()));
    log_.reset();
    PartitionLog::Options options = OptionsOn(&files_, &clock_);
    options.config.compaction.delete_retention_ms = 1000;
    options.config.opens_damaged = damaged;
    options.config.has_followers = has_followers_;
    options.clean = clean;
    ASSERT_OK_AND_ASSIGN(log_, PartitionLog::Open(options));
  }

  static ProducerId Id(int producer) {
    return TransactionalProducerId(producer, PartitionIndex(0));
  }
  Offset End() const { return log_->facts().log_end; }
  Offset Stable() const { return log_->StableEnd(End()).end; }

  void Put(int producer, const std::string& key, const std::string& value) {
    ASSERT_OK(AppendTo(
        log_.get(),
        support::BatchOf({{clock_.WallMs(), key, value, {}}},
                         record::Codec::kNone,
                         {Id(producer), ProducerEpoch(epochs_[producer]),
                          sequences_[producer]++})));
  }
  void Mark(int producer, bool commit) {
    const int16_t epoch = ++epochs_[producer];
    sequences_[producer] = 0;
    ASSERT_OK(AppendTo(log_.get(),
                       record::BuildMarker({Id(producer), ProducerEpoch(epoch),
                                            TransactionNumber(epoch), commit},
                                           clock_.WallMs())));
  }

  // The values that a reader of committed records gets, in small reads.
  std::vector<std::string> Committed() {
    std::vector<std::string> values;
    std::string memory;
    const Offset end = Stable();
    for (Offset at = log_->facts().log_start; at < end;) {
      const ReadOutcome read =
          ReadFrom(*log_, at, 300, &memory, nullptr, end).value();
      const AbortedBatches aborted(read.aborted);
      record::BatchReader reader(read.bytes);
      while (const auto batch = reader.Next().value()) {
        if (batch->header.IsControl() || aborted.Contains(batch->header))
          continue;
        const auto records = support::ReadRecords(batch->bytes).value();
        for (const auto& record : records) values.push_back(*record.value);
      }
      at = read.next_offset;
    }
    return values;
  }

  // Closes the log first.
  void ReplaceFile(const std::string& name, std::string_view bytes) {
    if (log_ != nullptr) ASSERT_OK(log_->Close());
    log_.reset();
    ASSERT_OK_AND_ASSIGN(const auto file,
                         files_.Open("log/" + name, env::OpenMode::kTruncate));
    ASSERT_OK(file->WriteAt(0, {bytes}));
  }

  std::vector<std::string> IndexFiles() {
    std::vector<std::string> names = files_.List("log").value();
    std::erase_if(names,
                  [](auto& name) { return !name.ends_with("txnindex"); });
    return names;
  }

  support::FaultFiles files_;
  support::FakeClock clock_;
  std::unique_ptr<PartitionLog> log_;
  bool has_followers_ = false;
  std::map<int, int16_t> epochs_;
  std::map<int, int32_t> sequences_;
};

TEST_F(LogTransactionsTest, OnlyACommittedMarkerMovesTheStableOffset) {
  Put(1, "a", "aborted");
  Put(2, "a", "committed");
  Mark(2, true);
  EXPECT_EQ(Stable(), Offset(0));
  EXPECT_EQ(log_->StableEnd(End()).held_by, Id(1));
  Mark(1, false);
  EXPECT_EQ(log_->StableEnd(Offset(3)).end, Offset(0));
  EXPECT_EQ(Stable(), Offset(4));
  EXPECT_THAT(Committed(), ElementsAre("committed"));
}

TEST_F(LogTransactionsTest, ATruncatedAbortDoesNotHideALaterCommit) {
  Put(1, "a", "value");
  Mark(1, false);
  Reopen(true);
  ASSERT_OK(log_->TruncateSuffix(Offset(1)));
  EXPECT_EQ(Stable(), Offset(0));
  --epochs_[1];
  Mark(1, true);
  EXPECT_THAT(Committed(), ElementsAre("value"));
  Reopen(false);
  EXPECT_THAT(Committed(), ElementsAre("value"));
}

TEST_F(LogTransactionsTest, AnAbortedValueDoesNotReplaceACommittedOne) {
  Put(1, "a", "committed");
  Mark(1, true);
  for (int i = 0; i < 30; ++i) {
    Put(1, "a", "aborted");
    Mark(1, false);
  }
  for (int pass = 0; pass < 3; ++pass) {
    Put(2, "b", "aborted");
    Mark(2, false);
    ASSERT_OK(CompactAll(log_.get()));
    EXPECT_THAT(Committed(), ElementsAre("committed"));
    Reopen(pass == 1);
    EXPECT_THAT(Committed(), ElementsAre("committed"));
    clock_.Advance(absl::Seconds(2));
  }
  EXPECT_LT(ReadAll(*log_)->size(), 12);
}

TEST_F(LogTransactionsTest, RestartsAndLostIndexesChangeNothingForReaders) {
  std::mt19937_64 random(1);
  // The offsets of the records of open and of committed transactions.
  std::map<int, std::vector<Offset>> open;
  std::map<Offset, std::string> committed;
  int removed = 0;
  for (int step = 1; step <= 1200; ++step) {
    const int producer = 1 + static_cast<int>(random() % 3);
    if (random() % 3 != 0) {
      open[producer].push_back(End());
      Put(producer, "key", absl::StrCat(End().value()));
    } else {
      const bool commit = random() % 2 == 0;
      for (const Offset offset : open[producer])
        if (commit) committed[offset] = absl::StrCat(offset.value());
      open.erase(producer);
      Mark(producer, commit);
    }
    if (step % 40 != 0) continue;
    const std::vector<std::string> names = IndexFiles();
    if (!names.empty() && step % 120 == 0) {
      ASSERT_OK(files_.RemoveFile("log/" + names[random() % names.size()]));
      ++removed;
    }
    Reopen(random() % 2 == 0);
    Offset stable = End();
    for (const auto& [id, offsets] : open)
      stable = std::min(stable, offsets[0]);
    ASSERT_EQ(Stable(), stable) << step;
    std::vector<std::string> expected;
    for (const auto& [offset, value] : committed)
      if (offset < stable) expected.push_back(value);
    ASSERT_EQ(Committed(), expected) << step;
  }
  EXPECT_GT(removed, 5);
}

TEST_F(LogTransactionsTest, AFileWithTheNameOfAnotherOffsetIsNotUsed) {
  for (int i = 0; i < 60; ++i) {
    Put(1, "a", absl::StrCat(i));
    Put(1, "b", std::string(i, 'x'));
    Mark(1, i % 3 != 0);
  }
  Reopen(true);
  const std::vector<std::string> expected = Committed();
  const std::vector<std::string> all = files_.List("log").value();
  for (const std::string_view suffix : {".snapshot", ".txnindex"}) {
    std::vector<std::string> names = all;
    std::erase_if(names, [&](auto& name) { return !name.ends_with(suffix); });
    std::sort(names.begin(), names.end());
    ASSERT_GE(names.size(), 2) << suffix;
    // An earlier snapshot gets the last name, and a later index the first one.
    const bool earlier = suffix == ".snapshot";
    const std::string bytes =
        **ReadSmallFile(&files_, "log/" + names[earlier ? 0 : 1]);
    ReplaceFile(earlier ? names.back() : names[0], bytes);
    EXPECT_THAT(VerifyLog(&files_, "log").value().findings,
                testing::Contains(testing::Field(
                    &Finding::file, testing::EndsWith(std::string(suffix)))));
    Reopen(true);
    EXPECT_EQ(Committed(), expected) << suffix;
  }
}

TEST_F(LogTransactionsTest, TheFilesOfAnotherLogAreNotUsed) {
  Put(1, "a", "aborted");
  Mark(1, false);
  Put(1, "a", "committed");
  Mark(1, true);
  Reopen(true);
  const uint32_t other = OwnerOf("other");
  const std::string index = FileName(Offset(0), kAbortedIndexSuffix);
  for (const auto& [name, bytes] : std::map<std::string, std::string>{
           {index, EncodeAborted({{}, End(), other})},
           {FileName(End(), kSnapshotSuffix),
            EncodeProducers({}, End(), End(), other)}}) {
    ReplaceFile(name, bytes);
    EXPECT_THAT(VerifyLog(&files_, "log").value().findings, testing::SizeIs(1));
    Reopen(true);
    EXPECT_THAT(Committed(), ElementsAre("committed")) << name;
  }
}

TEST_F(LogTransactionsTest, ASnapshotFromBeforeTheTransactionsIsNotUsed) {
  ASSERT_OK(AppendTo(log_.get(),
                     support::BatchOf({{clock_.WallMs(), "a", "plain", {}}})));
  Reopen(true);
  const std::string early =
      **ReadSmallFile(&files_, "log/" + FileName(End(), kSnapshotSuffix));
  EXPECT_EQ(DecodeSnapshot(early).value().offset, End());
  Put(1, "a", "aborted");
  for (const bool open : {true, false}) {
    if (!open) Mark(1, false);
    // Earlier programs did not name the offset.
    for (const std::string& bytes : {early, EncodeProducers({})}) {
      ReplaceFile(FileName(End(), kSnapshotSuffix), bytes);
      Reopen(true);
      EXPECT_THAT(Committed(), ElementsAre("plain")) << open;
    }
  }
}

TEST_F(LogTransactionsTest, FilesWithoutAnOwnerAreUsed) {
  Put(1, "a", "aborted");
  Mark(1, false);
  Reopen(true);
  const std::string index = FileName(Offset(0), kAbortedIndexSuffix);
  AbortedFile file = *DecodeAborted(**ReadSmallFile(&files_, "log/" + index));
  file.owner.reset();
  ReplaceFile(index, EncodeAborted(file));
  const std::string name = FileName(file.end, kSnapshotSuffix);
  const ProducerSnapshot snapshot =
      *DecodeSnapshot(**ReadSmallFile(&files_, "log/" + name));
  ReplaceFile(name, EncodeProducers(snapshot.entries, snapshot.offset,
                                    snapshot.first_abort));
  EXPECT_THAT(VerifyLog(&files_, "log").value().findings, IsEmpty());
  Reopen(true);
  EXPECT_THAT(Committed(), IsEmpty());
}

TEST_F(LogTransactionsTest, ALostIndexIsWrittenAgainWhileTheLogIsOpen) {
  for (int i = 0; i < 60; ++i) {
    Put(1, "a", std::string(i, 'x'));
    Mark(1, i % 3 != 0);
  }
  Reopen(true);
  EXPECT_EQ(log_->CheckAbortedFiles(), std::nullopt);
  const std::vector<std::string> names = IndexFiles();
  const std::string path =
      "log/" + *std::min_element(names.begin(), names.end());
  const std::string bytes = **ReadSmallFile(&files_, path);
  ASSERT_OK(files_.RemoveFile(path));
  log_->cleaning().RewriteAbortedFiles(log_->CheckAbortedFiles().value());
  EXPECT_EQ(log_->CheckAbortedFiles(), std::nullopt);
  EXPECT_EQ(**ReadSmallFile(&files_, path), bytes);
}

TEST_F(LogTransactionsTest, TheBitAloneMakesNoTransaction) {
  std::string batch = support::BatchOf({{clock_.WallMs(), "a", "old", {}}},
                                       record::Codec::kNone,
                                       {ProducerId(5), ProducerEpoch(0), 0});
  record::BatchHeader header = support::HeaderOf(batch);
  header.attributes |= 1 << 4;
  support::Reseal(header, &batch);
  ASSERT_OK(
      FollowTo(log_.get(), support::Stored(batch, Offset(0), LeaderEpoch(0))));
  Reopen(false);
  EXPECT_THAT(Committed(), ElementsAre("old"));
}

TEST_F(LogTransactionsTest, ALogWithoutAbortsHasNoIndexFiles) {
  Put(1, "a", "value");
  Mark(1, true);
  Reopen(true);
  EXPECT_THAT(IndexFiles(), IsEmpty());
}

TEST(AbortedFileTest, EveryFlippedBitAndEveryCutIsDetected) {
  const AbortedFile file{
      {{ProducerId(7), Offset(1), Offset(5), Offset(6)}}, Offset(9), 3};
  const std::string bytes = EncodeAborted(file);
  ASSERT_EQ(DecodeAborted(bytes).value().entries, file.entries);
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string damaged = bytes;
    damaged[i] ^= 4;
    EXPECT_FALSE(DecodeAborted(damaged).has_value()) << i;
    EXPECT_FALSE(DecodeAborted(bytes.substr(0, i)).has_value()) << i;
  }
}

TEST_F(LogTransactionsTest, GivingUpDamagedMarkersChangesNoOutcome) {
  std::vector<int64_t> markers;
  for (const bool commit : {false, true, false, true}) {
    Put(1, "key", commit ? "committed" : "aborted");
    markers.push_back(log_->facts().size_bytes);
    Mark(1, commit);
  }
  Put(1, "key", "open");
  for (const int64_t position : markers)
    files_.FlipBits("log/" + FileName(Offset(0), kLogSuffix), position + 70, 1);
  LogMaintenance& cleaning = log_->cleaning();
  const std::unique_ptr<DamageScan> scan = cleaning.StartDamageScan();
  while (!scan->over()) ASSERT_OK(scan->Run());
  ASSERT_EQ(scan->spans().size(), 4u);
  ASSERT_EQ(cleaning.StartDamageRemoval(*scan, {}).value(), nullptr);
  ASSERT_OK(Flush(log_.get()));
  ASSERT_OK_AND_ASSIGN(const auto job, cleaning.StartDamageRemoval(*scan, {}));
  ASSERT_NE(job, nullptr);
  EXPECT_FALSE(cleaning.StartCompaction({.limit = End()}).ok());
  while (!cleaning.AdvanceCompaction(job.get(), job->Run()).value()) continue;
  Reopen(false);
  // A follower knows the outcomes only from the batches.
  ASSERT_OK_AND_ASSIGN(const auto batches, ReadAll(*log_));
  ASSERT_OK(log_->Restart(Offset(0), Offset(0)));
  for (const StoredBatch& batch : batches)
    ASSERT_OK(FollowTo(log_.get(), batch.bytes));
  EXPECT_THAT(Committed(), ElementsAre("committed", "committed"));
  EXPECT_EQ(Stable(), Offset(8));
}

// The parameter says whether the snapshots and the index of aborts are lost.
class ZeroedSegmentTest : public LogTransactionsTest,
                          public testing::WithParamInterface<bool> {};

TEST_P(ZeroedSegmentTest, ATransactionIsRestoredOnlyWithItsOutcome) {
  Put(1, "key", "aborted");
  Mark(1, false);
  ASSERT_OK_AND_ASSIGN(const auto batches, ReadAll(*log_));
  const BatchCopy copy{{Offset(0), End()}, batches[0].bytes + batches[1].bytes};
  ASSERT_OK(log_->cleaning().RollActive(RollWhen::kAlways));
  Put(2, "key", "open");
  ASSERT_OK(log_->Close());
  log_.reset();
  const std::vector<std::string> names = files_.List("log").value();
  for (const std::string& name : names) {
    if (GetParam() &&
        (name.ends_with("txnindex") || name.ends_with(kSnapshotSuffix)))
      ASSERT_OK(files_.RemoveFile("log/" + name));
  }
  ReplaceFile(FileName(Offset(0), kLogSuffix),
              std::string(copy.batches.size(), '\0'));
  // The first run writes snapshots, which do not show the loss.
  Reopen(false, /*damaged=*/true);
  Reopen(true, /*damaged=*/true);
  const std::unique_ptr<DamageScan> scan = log_->cleaning().StartDamageScan();
  while (!scan->over()) ASSERT_OK(scan->Run());
  ASSERT_EQ(scan->spans().size(), 1u);
  EXPECT_EQ(log_->cleaning().RestoreBatches(scan->spans()[0], copy).ok(),
            !GetParam());
  if (!GetParam()) EXPECT_THAT(Committed(), IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(All, ZeroedSegmentTest, testing::Bool());

// The parameters are the number of a segment, the bytes that it keeps (-1 if it
// is deleted), whether the snapshots and the indexes of aborts are lost, and
// whether the log has followers.
class LostSegmentTest
    : public LogTransactionsTest,
      public testing::WithParamInterface<std::tuple<int, int, bool, bool>> {
 protected:
  // Writes four segments. The value of a committed record is its offset.
  void Fill() {
    for (int i = 0; log_->facts().segments < 4 || i % 3 != 0; ++i) {
      const bool commit = i % 2 == 1;
      Put(1, "key", commit ? End().ToString() : "aborted");
      Mark(1, commit);
    }
    Put(1, "key", "aborted");
    Mark(1, false);
  }

  void RemoveOutcomes() {
    const std::vector<std::string> names = files_.List("log").value();
    for (const std::string& name : names) {
      if (!name.ends_with("snapshot") && !name.ends_with("txnindex")) continue;
      ASSERT_OK(files_.RemoveFile("log/" + name));
    }
  }

  void GiveUpDamage() {
    LogMaintenance& cleaning = log_->cleaning();
    const std::unique_ptr<DamageScan> scan = cleaning.StartDamageScan();
    while (!scan->over()) ASSERT_OK(scan->Run());
    if (scan->spans().empty() && log_->CheckFiles().ok()) return;
    ASSERT_OK(cleaning.StartDamageRemoval(*scan, {}));
    ASSERT_OK(Flush(log_.get()));
    ASSERT_OK_AND_ASSIGN(const auto job,
                         cleaning.StartDamageRemoval(*scan, {}));
    ASSERT_NE(job, nullptr);
    while (!cleaning.AdvanceCompaction(job.get(), job->Run()).value()) continue;
  }
};

TEST_P(LostSegmentTest, OtherSegmentsStayAndNoAbortedRecordIsRead) {
  const auto [number, bytes, outcomes_lost, has_followers] = GetParam();
  has_followers_ = has_followers;
  Fill();
  std::vector<std::string> expected = Committed();
  std::vector<Offset> bases = ListLogFiles(&files_, "log")->segments;
  bases.push_back(End());
  ASSERT_OK(log_->Close());
  log_.reset();
  const std::string path = "log/" + FileName(bases[number], kLogSuffix);
  ASSERT_OK(bytes < 0 ? files_.RemoveFile(path)
                      : files_.Open(path, env::OpenMode::kReadWrite)
                            .value()
                            ->Truncate(bytes));
  if (outcomes_lost) RemoveOutcomes();
  const OffsetRange lost{bases[number].Plus(outcomes_lost ? -1 : 0),
                         bases[number + 1]};
  std::erase_if(expected, [lost](const std::string& value) {
    return lost.Contains(Offset(std::stoi(value)));
  });
  ASSERT_NO_FATAL_FAILURE(Reopen(/*clean=*/true, /*damaged=*/true));
  ASSERT_NO_FATAL_FAILURE(GiveUpDamage());
  EXPECT_EQ(log_->facts().log_start, Offset(0));
  const std::vector<std::string> kept = Committed();
  EXPECT_THAT(kept, testing::IsSupersetOf(expected));
  EXPECT_THAT(kept, testing::Each(testing::Ne("aborted")));
  // A follower knows the outcomes only from the batches.
  ASSERT_OK(log_->Close());
  log_.reset();
  RemoveOutcomes();
  ASSERT_NO_FATAL_FAILURE(Reopen(/*clean=*/true));
  EXPECT_EQ(Committed(), kept);
  EXPECT_EQ(Stable(), bases.back());
  EXPECT_TRUE(VerifyLog(&files_, "log")->IsUndamaged());
}

class GuessedOutcomeTest : public LostSegmentTest {
 protected:
  void Roll() { ASSERT_OK(log_->cleaning().RollActive(RollWhen::kAlways)); }

  // Damages a segment while the log is closed, and removes the files that have
  // the outcomes.
  void Damage(Offset base, std::string_view bytes) {
    ReplaceFile(FileName(base, kLogSuffix), bytes);
    RemoveOutcomes();
    Reopen(/*clean=*/false, /*damaged=*/true);
  }

  absl::Status Restore(const StoredBatch& batch) {
    const std::unique_ptr<DamageScan> scan = log_->cleaning().StartDamageScan();
    while (!scan->over()) RETURN_IF_ERROR(scan->Run());
    const BatchCopy copy{{batch.base, batch.next}, batch.bytes};
    return log_->cleaning().RestoreBatches(scan->spans().at(0), copy).status();
  }

  // Loses a segment with the offsets 2 to 4, and with it an outcome.
  void LoseSecondSegment() {
    Put(1, "key", "committed");
    Mark(1, true);
    Roll();
    Put(1, "key", "lost");
    Put(1, "key", "lost");
    Mark(1, true);
    Roll();
    Put(2, "key", "open");
    Damage(Offset(2), std::string(200, '\0'));
    ASSERT_EQ(GuessedEnd(), Offset(5));
  }

  Offset GuessedEnd() { return ReadGuessedEnd(&files_, "log").value(); }
};

TEST_F(GuessedOutcomeTest, APlainBatchDoesNotTakeThePlaceOfAGuessedAbort) {
  Put(1, "key", "aborted");
  Roll();
  ASSERT_OK(AppendTo(
      log_.get(), support::BatchOf({{clock_.WallMs(), "key", "plain", {}}})));
  Mark(1, false);
  Roll();
  Put(1, "key", "committed");
  Mark(1, true);
  ASSERT_OK_AND_ASSIGN(const auto batches, ReadAll(*log_));
  const size_t size = batches[1].bytes.size() + batches[2].bytes.size();
  ASSERT_NO_FATAL_FAILURE(Damage(Offset(1), std::string(size, '\0')));
  EXPECT_EQ(CodeOf(Restore(batches[1])), ErrorCode::kInvalidRecord);
  ASSERT_NO_FATAL_FAILURE(GiveUpDamage());
  // A follower knows the outcomes only from the batches.
  ASSERT_OK(log_->Close());
  log_.reset();
  RemoveOutcomes();
  ASSERT_NO_FATAL_FAILURE(Reopen(/*clean=*/true));
  EXPECT_THAT(Committed(), ElementsAre("committed"));
}

TEST_F(GuessedOutcomeTest, AHeaderThatHidesItsTransactionCountsAsALostOutcome) {
  Put(1, "key", "aborted");
  Mark(1, false);
  Roll();
  Put(2, "key", "open");
  ASSERT_OK_AND_ASSIGN(const auto batches, ReadAll(*log_));
  std::string bytes = batches[0].bytes + batches[1].bytes;
  // This bit of the attributes marks a transactional batch.
  bytes[record::kCrcBegin + 1] ^= 0x10;
  ASSERT_FALSE(record::BatchHeader::Parse(bytes)->InTransaction());
  ASSERT_NO_FATAL_FAILURE(Damage(Offset(0), bytes));
  EXPECT_EQ(CodeOf(Restore(batches[0])), ErrorCode::kInvalidRecord);
}

TEST_F(GuessedOutcomeTest, TheGuessEndsWithATruncation) {
  ASSERT_NO_FATAL_FAILURE(LoseSecondSegment());
  ASSERT_OK(log_->TruncateSuffix(Offset(1)));
  EXPECT_EQ(GuessedEnd(), Offset(1));
}

TEST_F(GuessedOutcomeTest, TheGuessEndsWhenTheLogBeginsAgain) {
  ASSERT_NO_FATAL_FAILURE(LoseSecondSegment());
  ASSERT_OK(log_->AdvanceStart(Offset(100)));
  EXPECT_EQ(GuessedEnd(), Offset(0));
}

TEST_F(GuessedOutcomeTest, ARepairAlsoRemovesADamagedFile) {
  ASSERT_NO_FATAL_FAILURE(LoseSecondSegment());
  ReplaceFile("guessed-end", "damaged");
  ASSERT_NO_FATAL_FAILURE(Reopen(/*clean=*/true, /*damaged=*/true));
  EXPECT_GT(GuessedEnd(), End());
  ASSERT_NO_FATAL_FAILURE(GiveUpDamage());
  log_->cleaning().NoteRepaired();
  EXPECT_EQ(GuessedEnd(), Offset(0));
}

using DeletedSegmentTest = LostSegmentTest;

TEST_F(DeletedSegmentTest, ALostFirstSegmentLeavesTheLaterIndexesInUse) {
  Fill();
  ASSERT_OK(log_->Close());
  log_.reset();
  ASSERT_OK(RemoveSegmentFiles(&files_, "log", Offset(0)));
  const std::vector<Offset> before = ListLogFiles(&files_, "log")->snapshots;
  ASSERT_NO_FATAL_FAILURE(Reopen(/*clean=*/true, /*damaged=*/true));
  // Recovery removes the snapshots whose indexes are not complete.
  ASSERT_FALSE(before.empty());
  EXPECT_THAT(ListLogFiles(&files_, "log")->snapshots,
              testing::Contains(before.back()));
}

TEST_F(DeletedSegmentTest, AnOpenLogWritesItsFilesAgain) {
  Fill();
  const std::vector<std::string> before = Committed();
  const std::vector<Offset> bases = ListLogFiles(&files_, "log")->segments;
  for (const Offset base : {bases[1], bases.back()})
    ASSERT_OK(files_.RemoveFile("log/" + FileName(base, kLogSuffix)));
  ASSERT_NO_FATAL_FAILURE(GiveUpDamage());
  ASSERT_NO_FATAL_FAILURE(Reopen(/*clean=*/true));
  EXPECT_EQ(Committed(), before);
}

// A batch with an aborted record has 78 bytes, and so has a marker.
INSTANTIATE_TEST_SUITE_P(All, LostSegmentTest,
                         testing::Combine(testing::Range(0, 4),
                                          testing::Values(-1, 0, 78, 100),
                                          testing::Bool(), testing::Bool()));

}  // namespace
}  // namespace barnabas::log
