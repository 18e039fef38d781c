// Tests LogMaintenance::Prepend: a log that gets its earlier batches back
// answers like one that has always had them, also after a power cut.

#include "storage/log/log_prefix.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/log_maintenance.h"
#include "storage/log/verify.h"
#include "storage/record/marker.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

using support::FaultFiles;

// A complete log with transactions, and a replica that lacks its beginning.
class PrefixWorld {
 public:
  static constexpr int kBatches = 90;

  explicit PrefixWorld(uint64_t seed) : random_(seed) {
    whole_ = OpenOn(&whole_files_).value();
    for (int i = 0; i < kBatches; ++i) {
      producers_.push_back(whole_->producers().Entries());
      // Some logs have their last abort early, or none after the first part.
      Append(static_cast<int>(random_() % 3), i < 40 || seed % 2 == 0, i / 25);
    }
    for (int producer = 0; producer < 3; ++producer)
      Mark(producer, /*commit=*/true, kBatches / 25);
    batches_ = ReadAll(*whole_).value();
  }

  // The replica begins at batch `first`, either by a restart or by eviction.
  absl::Status Begin(size_t first, bool evicts) {
    ASSIGN_OR_RETURN(log_, OpenOn(files_.get()));
    if (!evicts)
      RETURN_IF_ERROR(
          log_->RestartWith(batches_[first].base, producers_[first]));
    for (size_t i = evicts ? 0 : first; i < batches_.size(); ++i) {
      RETURN_IF_ERROR(FollowTo(log_.get(), batches_[i].bytes));
      // The stored durable point then lies in an evicted segment.
      if (i == 5) RETURN_IF_ERROR(Flush(log_.get()));
    }
    RETURN_IF_ERROR(Flush(log_.get()));
    if (!evicts) return absl::OkStatus();
    log_->cleaning().PrepareStart({.bytes_max = 0}, batches_[first].base)();
    return log_->cleaning().ApplyPreparedStart();
  }

  // Like a chunk, each batch names only its own transaction.
  absl::StatusOr<std::unique_ptr<LogPrefix>> Fill(Offset begin) {
    ASSIGN_OR_RETURN(auto prefix, log_->cleaning().StartPrefix(begin));
    std::string memory;
    while (!prefix->IsComplete()) {
      const ReadOutcome read =
          ReadFrom(*whole_, prefix->next(), 1, &memory).value();
      const record::BatchHeader header = support::HeaderOf(read.bytes);
      AbortedList aborted;
      for (const AbortedTransaction& each : read.aborted) {
        if (AbortedBatches({each}).Contains(header))
          aborted.push_back(
              {each.producer, header.base_offset, each.marker, Offset(0)});
      }
      RETURN_IF_ERROR(prefix->Add(read.bytes, aborted));
    }
    return prefix;
  }

  absl::Status Step(Offset begin) {
    ASSIGN_OR_RETURN(const auto prefix, Fill(begin));
    return log_->cleaning().Prepend(*prefix, log_->facts().log_end);
  }

  // Lowers the start to 0 in steps of random sizes.
  absl::Status Backfill() {
    while (log_->facts().log_start > Offset(0)) {
      const auto first = std::find_if(
          batches_.begin(), batches_.end(), [this](const StoredBatch& each) {
            return each.base == log_->facts().log_start;
          });
      const auto count = static_cast<ptrdiff_t>(1 + random_() % 30);
      RETURN_IF_ERROR(
          Step((first - std::min(count, first - batches_.begin()))->base));
    }
    return absl::OkStatus();
  }

  // Returns how `log` differs from the complete log.
  std::string Compare(const PartitionLog& log) const {
    const PartitionLog::Facts facts = log.facts();
    std::string memory;
    for (const StoredBatch& batch : batches_) {
      if (batch.next <= facts.log_start || batch.next > facts.log_end) continue;
      const Offset from = std::max(batch.base, facts.log_start);
      const auto read = ReadFrom(log, from, 1, &memory);
      if (!read.ok()) return read.status().ToString();
      const record::BatchHeader header = support::HeaderOf(batch.bytes);
      if (read->bytes != batch.bytes ||
          log.EpochAt(from) != header.leader_epoch)
        return "wrong batch at " + from.ToString();
      const bool aborted = AbortedBatches(read->aborted).Contains(header);
      const AbortedList expected =
          ReadFrom(*whole_, from, 1, &memory, nullptr).value().aborted;
      const bool is_decided = std::all_of(
          expected.begin(), expected.end(),
          [&](const auto& each) { return each.marker < facts.log_end; });
      if (is_decided && aborted != AbortedBatches(expected).Contains(header))
        return "wrong outcome of the transaction at " + from.ToString();
    }
    if (facts.log_end < batches_.back().next) return "";
    for (const ProducerEntry& each : whole_->producers().Entries()) {
      const ProducerEntry* const own = log.FindEntry(each.id);
      if (own == nullptr || own->epoch != each.epoch || own->IsOpen())
        return absl::StrCat("wrong producer ", each.id.value());
    }
    return "";
  }

  // Returns the faults of the log after a power cut, and after the rest of the
  // backfill. It continues with that log.
  std::string CrashAndFinish(uint64_t seed) {
    const Offset start = log_->facts().log_start;
    log_.reset();
    files_ = files_->Crash(seed);
    auto log = OpenOn(files_.get());
    if (!log.ok()) return log.status().ToString();
    log_ = *std::move(log);
    if (log_->facts().log_start > start) return "a finished step was lost";
    if (log_->facts().log_end != batches_.back().next) return "the end moved";
    if (std::string wrong = Compare(*log_); !wrong.empty()) return wrong;
    const auto verified = VerifyLog(files_.get(), "log");
    for (const Finding& each : verified->findings) {
      if (each.kind == FindingKind::kDamage) return each.what;
    }
    if (const absl::Status rest = Backfill(); !rest.ok())
      return rest.ToString();
    return Compare(*log_);
  }

  FaultFiles& files() { return *files_; }
  PartitionLog& log() { return *log_; }
  const std::vector<StoredBatch>& batches() const { return batches_; }

 private:
  absl::StatusOr<std::unique_ptr<PartitionLog>> OpenOn(FaultFiles* files) {
    if (!files->IsDirectory("log")) {
      RETURN_IF_ERROR(files->CreateDirectory("log"));
      RETURN_IF_ERROR(files->SyncDirectory(""));
    }
    PartitionLog::Options options = OptionsOn(files, &clock_);
    options.config.segment_bytes = 900;
    return PartitionLog::Open(options);
  }

  void Append(int producer, bool may_abort, int epoch) {
    if (sequences_[producer] > 0 && random_() % 4 == 0)
      return Mark(producer, !may_abort || random_() % 2 == 0, epoch);
    // Only the first batch shows this producer.
    const record::BatchProducer source =
        whole_->facts().log_end == Offset(0)
            ? record::BatchProducer{ProducerId(7), ProducerEpoch(0), 0}
            : record::BatchProducer{Id(producer),
                                    ProducerEpoch(epochs_[producer]),
                                    std::exchange(sequences_[producer],
                                                  sequences_[producer] + 2)};
    const int64_t now_ms = clock_.WallMs();
    ASSERT_OK(AppendTo(
        whole_.get(),
        support::BatchOf({{now_ms, "a", "1", {}}, {now_ms, "b", "2", {}}},
                         record::Codec::kNone, source),
        epoch));
  }
  void Mark(int producer, bool commit, int epoch) {
    const int16_t next = ++epochs_[producer];
    sequences_[producer] = 0;
    ASSERT_OK(AppendTo(whole_.get(),
                       record::BuildMarker({Id(producer), ProducerEpoch(next),
                                            TransactionNumber(next), commit},
                                           clock_.WallMs()),
                       epoch));
  }
  static ProducerId Id(int producer) {
    return TransactionalProducerId(producer, PartitionIndex(0));
  }

  std::mt19937_64 random_;
  support::FakeClock clock_;
  FaultFiles whole_files_;
  std::unique_ptr<PartitionLog> whole_;
  std::map<int, int32_t> sequences_;
  std::map<int, int16_t> epochs_;
  std::vector<StoredBatch> batches_;
  // The state before each batch.
  std::vector<std::vector<ProducerEntry>> producers_;
  std::unique_ptr<FaultFiles> files_ = std::make_unique<FaultFiles>();
  std::unique_ptr<PartitionLog> log_;
};

TEST(LogPrefixTest, ALogEqualsTheCompleteOneAlsoAfterAPowerCut) {
  for (uint64_t seed = 0; seed < 24; ++seed) {
    PrefixWorld world(seed);
    ASSERT_OK(world.Begin(50 + seed, /*evicts=*/seed % 4 < 2));
    ASSERT_OK(world.Backfill()) << "seed " << seed;
    ASSERT_EQ(world.Compare(world.log()), "") << "seed " << seed;
    ASSERT_EQ(world.CrashAndFinish(seed), "") << "seed " << seed;
  }
}

TEST(LogPrefixTest, APowerCutAtAnyOperationLeavesAValidLog) {
  for (uint64_t seed = 0; seed < 4; ++seed) {
    for (int64_t at = 0;; ++at) {
      PrefixWorld world(seed);
      ASSERT_OK(world.Begin(62, /*evicts=*/seed < 2));
      world.files().plan()->DieAfter(at);
      if (world.Backfill().ok()) break;
      ASSERT_TRUE(world.files().plan()->dead());
      ASSERT_EQ(world.CrashAndFinish(at), "")
          << "seed " << seed << ", operation " << at;
    }
  }
}

TEST(LogPrefixTest, AFullDiskAtAnyWriteLeavesTheLogUsable) {
  for (int after = 0;; ++after) {
    PrefixWorld world(1);
    ASSERT_OK(world.Begin(70, /*evicts=*/false));
    world.files().plan()->Fail({.action = support::FileAction::kWrite,
                                .after = after,
                                .times = support::FaultPlan::kForEver,
                                .error = ENOSPC});
    const absl::Status status = world.Backfill();
    if (status.ok()) break;
    ASSERT_EQ(CodeOf(status), ErrorCode::kDiskFull) << "write " << after;
    world.files().plan()->Clear();
    ASSERT_OK(world.Backfill()) << "write " << after;
    ASSERT_EQ(world.CrashAndFinish(after), "") << "write " << after;
  }
}

TEST(LogPrefixTest, ATruncationKeepsTheAbortsOfThePrefix) {
  for (size_t end = 40; end < PrefixWorld::kBatches; ++end) {
    PrefixWorld world(1);
    ASSERT_OK(world.Begin(70, /*evicts=*/false));
    ASSERT_OK(world.Backfill());
    ASSERT_OK(world.log().TruncateSuffix(world.batches()[end].base));
    ASSERT_EQ(world.Compare(world.log()), "") << "batch " << end;
  }
}

TEST(LogPrefixTest, TheStartMayLieInsideABatch) {
  PrefixWorld world(1);
  ASSERT_OK(world.Begin(70, /*evicts=*/false));
  ASSERT_OK(world.Step(Offset(1)));
  EXPECT_EQ(world.log().facts().log_start, Offset(1));
  EXPECT_EQ(world.Compare(world.log()), "");
}

TEST(LogPrefixTest, ATrimOvertakesAPrefix) {
  PrefixWorld world(1);
  ASSERT_OK(world.Begin(70, /*evicts=*/false));
  ASSERT_OK_AND_ASSIGN(const auto prefix, world.Fill(Offset(0)));
  ASSERT_OK(world.log().AdvanceStart(world.batches()[71].base));
  EXPECT_EQ(CodeOf(world.log().cleaning().Prepend(*prefix, Offset(INT64_MAX))),
            ErrorCode::kOverloaded);
  ASSERT_OK(prefix->Abandon());
  const std::vector<std::string> names = world.files().List("log").value();
  for (const std::string& name : names)
    EXPECT_FALSE(name.ends_with(".cleaned")) << name;
}

TEST(LogPrefixTest, APrefixWaitsUntilItsMarkersAreCommitted) {
  PrefixWorld world(1);
  ASSERT_OK(world.Begin(70, /*evicts=*/false));
  ASSERT_OK_AND_ASSIGN(const auto prefix, world.Fill(Offset(0)));
  EXPECT_EQ(CodeOf(world.log().cleaning().Prepend(*prefix, Offset(0))),
            ErrorCode::kOverloaded);
}

TEST(LogPrefixTest, AGapOfAnotherReplicaMayReachIntoTheLog) {
  PrefixWorld world(1);
  ASSERT_OK(world.Begin(70, /*evicts=*/false));
  ASSERT_OK_AND_ASSIGN(const auto prefix,
                       world.log().cleaning().StartPrefix(Offset(0)));
  ASSERT_OK(prefix->Add(world.batches()[0].bytes, {}));
  ASSERT_OK(prefix->Add(world.batches()[71].bytes, {}));
  ASSERT_OK(world.log().cleaning().Prepend(*prefix, Offset(INT64_MAX)));
  ASSERT_OK_AND_ASSIGN(const auto batches, ReadAll(world.log()));
  EXPECT_EQ(batches.at(0), world.batches()[0]);
  EXPECT_EQ(batches.at(2), world.batches()[70]);
}

TEST(LogPrefixTest, ABatchWithRecordsOfTheLogIsRefused) {
  PrefixWorld world(1);
  ASSERT_OK(world.Begin(70, /*evicts=*/false));
  ASSERT_OK(world.log().Restart(Offset(1), Offset(0)));
  ASSERT_OK_AND_ASSIGN(const auto prefix,
                       world.log().cleaning().StartPrefix(Offset(0)));
  EXPECT_EQ(CodeOf(prefix->Add(world.batches()[0].bytes, {})),
            ErrorCode::kInvalidRecord);
}

}  // namespace
}  // namespace barnabas::log
