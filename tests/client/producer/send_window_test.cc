#include "client/producer/send_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "storage/record/batch_builder.h"
#include "storage/record/batch_header.h"

namespace barnabas::client {
namespace {

const ProducerIdentity kFirst{ProducerId(7), ProducerEpoch(0)};
const ProducerIdentity kSecond{ProducerId(7), ProducerEpoch(1)};

PendingBatchPtr Make(int32_t records, const record::BatchProducer& stamp,
                     absl::Duration opened = absl::ZeroDuration()) {
  record::BatchBuilder builder;
  for (int32_t i = 0; i < records; ++i) builder.Append(0, std::nullopt, "v");
  auto batch = std::make_unique<PendingBatch>();
  batch->bytes = std::make_shared<std::string>(builder.Finish(stamp));
  batch->records = records;
  batch->stamp = stamp;
  batch->opened = opened;
  return batch;
}

// Sends a new batch and returns the base sequence in its bytes.
int32_t SendNew(SendWindow* window, uint64_t frame, int32_t records = 1,
                const ProducerIdentity& identity = kFirst) {
  PendingBatchPtr batch = Make(records, window->NextStamp(records, identity));
  const auto header = record::BatchHeader::Parse(*batch->bytes);
  window->OnSent(std::move(batch), frame);
  return header->base_sequence;
}

int32_t SendAgain(SendWindow* window, uint64_t frame) {
  PendingBatchPtr batch = window->TakeRetry();
  if (batch == nullptr) return -2;
  const auto header = record::BatchHeader::Parse(*batch->bytes);
  EXPECT_EQ(header->base_sequence, batch->stamp.base_sequence);
  window->OnSent(std::move(batch), frame);
  return header->base_sequence;
}

Refusal Refuse(SendWindow* window, uint64_t frame, ErrorCode code) {
  PendingBatchPtr over;
  return window->OnRefused(frame, code, &over);
}

TEST(SendWindowTest, TheWindowBoundsWhatIsInFlight) {
  SendWindow window(2);
  EXPECT_TRUE(window.IsIdle());
  EXPECT_EQ(SendNew(&window, 1, 3), 0);
  EXPECT_TRUE(window.IsOpen());
  EXPECT_EQ(SendNew(&window, 2), 3);
  EXPECT_FALSE(window.IsOpen());
  EXPECT_EQ(window.OnStored(1, 1).size(), 1u);
  EXPECT_TRUE(window.IsOpen());
  EXPECT_EQ(window.OnStored(1, 9).size(), 1u);
  EXPECT_TRUE(window.IsIdle());
}

TEST(SendWindowTest, TheOldestIsNeverOutrunByMoreThanTheBrokerRemembers) {
  SendWindow window(3);
  SendNew(&window, 1);
  SendNew(&window, 2);
  SendNew(&window, 3);
  window.OnStored(2, 3);
  EXPECT_TRUE(window.IsInFlight(1));
  EXPECT_FALSE(window.IsInFlight(2));
  EXPECT_FALSE(window.IsOpen());
  window.OnStored(1, 1);
  EXPECT_TRUE(window.IsOpen());
}

TEST(SendWindowTest, AfterTroubleEverythingGoesAgainInOrderWithItsNumbers) {
  SendWindow window(5);
  for (uint64_t frame = 1; frame <= 3; ++frame) SendNew(&window, frame, 2);
  EXPECT_EQ(Refuse(&window, 1, ErrorCode::kNotLeader), Refusal::kRetry);
  EXPECT_FALSE(window.IsOpen());
  EXPECT_EQ(Refuse(&window, 2, ErrorCode::kOutOfOrderSequence),
            Refusal::kRetry);
  EXPECT_FALSE(window.IsOpen());
  EXPECT_EQ(Refuse(&window, 3, ErrorCode::kOutOfOrderSequence),
            Refusal::kRetry);
  EXPECT_TRUE(window.IsOpen());
  EXPECT_FALSE(window.NeedsRestart());
  EXPECT_EQ(SendAgain(&window, 4), 0);
  EXPECT_EQ(SendAgain(&window, 5), 2);
  EXPECT_EQ(SendAgain(&window, 6), 4);
  EXPECT_EQ(SendNew(&window, 7), 6);
}

TEST(SendWindowTest, ABrokenStreamSendsAgain) {
  SendWindow window(5);
  SendNew(&window, 1);
  SendNew(&window, 2);
  window.OnBroken();
  EXPECT_TRUE(window.IsOpen());
  EXPECT_EQ(SendAgain(&window, 1), 0);
  EXPECT_EQ(SendAgain(&window, 2), 1);
}

TEST(SendWindowTest, ARefusalForGoodMovesLaterBatchesUp) {
  SendWindow window(5);
  SendNew(&window, 1, 4);
  SendNew(&window, 2, 3);
  SendNew(&window, 3, 1);
  PendingBatchPtr over;
  EXPECT_EQ(window.OnRefused(2, ErrorCode::kBatchTooLarge, &over),
            Refusal::kFailed);
  ASSERT_NE(over, nullptr);
  EXPECT_EQ(over->records, 3);
  // The broker refuses the following batch, as expected.
  EXPECT_EQ(Refuse(&window, 3, ErrorCode::kOutOfOrderSequence),
            Refusal::kRetry);
  EXPECT_EQ(window.OnStored(1, 1).size(), 1u);
  EXPECT_FALSE(window.NeedsRestart());
  EXPECT_EQ(SendAgain(&window, 4), 4);
  EXPECT_EQ(SendNew(&window, 5), 5);
}

std::vector<PendingBatchPtr> Parts(const std::vector<int32_t>& records) {
  std::vector<PendingBatchPtr> parts;
  for (const int32_t count : records) parts.push_back(Make(count, {}));
  return parts;
}

TEST(SendWindowTest, PartsTakeTheNumbersOfTheirBatch) {
  SendWindow window(5);
  SendNew(&window, 1, 2);
  SendNew(&window, 2, 6);
  SendNew(&window, 3, 1);
  ASSERT_NE(window.FindInFlight(2), nullptr);
  window.Replace(2, Parts({1, 5}));
  EXPECT_EQ(Refuse(&window, 3, ErrorCode::kOutOfOrderSequence),
            Refusal::kRetry);
  EXPECT_FALSE(window.IsOpen());
  window.OnStored(1, 1);
  EXPECT_FALSE(window.NeedsRestart());
  EXPECT_EQ(SendAgain(&window, 4), 2);
  EXPECT_EQ(SendAgain(&window, 5), 3);
  EXPECT_EQ(SendAgain(&window, 6), 8);
  EXPECT_EQ(SendNew(&window, 7), 9);
}

TEST(SendWindowTest, WhatPartsLeaveOutMovesLaterBatchesUp) {
  SendWindow window(5);
  SendNew(&window, 1, 6);
  SendNew(&window, 2, 1);
  window.Replace(1, Parts({3, 1}));
  EXPECT_EQ(Refuse(&window, 2, ErrorCode::kOutOfOrderSequence),
            Refusal::kRetry);
  EXPECT_FALSE(window.NeedsRestart());
  EXPECT_EQ(SendAgain(&window, 3), 0);
  EXPECT_EQ(SendAgain(&window, 4), 3);
  EXPECT_EQ(SendAgain(&window, 5), 4);
  EXPECT_EQ(SendNew(&window, 6), 5);
}

TEST(SendWindowTest, PartsOfWhatMayBeStoredAreNotNumberedAnew) {
  SendWindow window(5);
  SendNew(&window, 1, 4);
  window.OnBroken();
  EXPECT_EQ(SendAgain(&window, 1), 0);
  window.Replace(1, Parts({2, 2}));
  EXPECT_EQ(SendAgain(&window, 2), 0);
  // The first attempt was stored, so the broker expects later numbers.
  PendingBatchPtr over;
  EXPECT_EQ(window.OnRefused(2, ErrorCode::kOutOfOrderSequence, &over),
            Refusal::kUncertain);
  EXPECT_NE(over, nullptr);
  EXPECT_FALSE(window.NeedsRestart());
}

TEST(SendWindowTest, AGapAtTheOldestStartsOver) {
  SendWindow window(5);
  SendNew(&window, 1, 2);
  SendNew(&window, 2, 2);
  EXPECT_EQ(Refuse(&window, 1, ErrorCode::kUnknownProducerId), Refusal::kRetry);
  EXPECT_FALSE(window.NeedsRestart());
  EXPECT_EQ(Refuse(&window, 2, ErrorCode::kUnknownProducerId), Refusal::kRetry);
  EXPECT_TRUE(window.NeedsRestart());
  EXPECT_FALSE(window.IsOpen());
  window.Restart(kSecond);
  EXPECT_EQ(window.identity(), kSecond);
  EXPECT_EQ(SendAgain(&window, 3), 0);
  EXPECT_EQ(SendAgain(&window, 4), 2);
  EXPECT_EQ(SendNew(&window, 5, 1, kSecond), 4);
}

TEST(SendWindowTest, BytesUnderAWriteAreNotTouched) {
  SendWindow window(5);
  SendNew(&window, 1, 2);
  Refuse(&window, 1, ErrorCode::kNotLeader);
  PendingBatchPtr batch = window.TakeRetry();
  const std::shared_ptr<std::string> writing = batch->bytes;
  const std::string before = *writing;
  window.OnSent(std::move(batch), 1);
  Refuse(&window, 1, ErrorCode::kUnknownProducerId);
  window.Restart(kSecond);
  EXPECT_EQ(*writing, before);
  batch = window.TakeRetry();
  EXPECT_NE(batch->bytes, writing);
  EXPECT_EQ(record::BatchHeader::Parse(*batch->bytes)->producer_epoch,
            ProducerEpoch(1));
}

TEST(SendWindowTest, ExpiredBatchesInFlightStayHollowUntilTheirOutcome) {
  SendWindow window(5);
  SendNew(&window, 1);
  const auto expired = window.Expire(absl::Seconds(1));
  ASSERT_EQ(expired.size(), 1u);
  EXPECT_FALSE(expired[0]->completed);
  EXPECT_TRUE(window.Expire(absl::Seconds(1)).empty());
  // It was stored after all, so there is no gap.
  const auto stored = window.OnStored(1, 1);
  ASSERT_EQ(stored.size(), 1u);
  EXPECT_TRUE(stored[0]->completed);
  EXPECT_EQ(SendNew(&window, 2), 1);
}

TEST(SendWindowTest, AGapThatIsReallyThereStartsOver) {
  SendWindow window(5);
  SendNew(&window, 1);
  SendNew(&window, 2);
  EXPECT_EQ(window.Expire(absl::Seconds(1)).size(), 2u);
  window.OnBroken();
  EXPECT_EQ(window.FirstRetryBytes(), 0);
  // Both may have been stored. Continue; the broker reports it if not.
  EXPECT_FALSE(window.NeedsRestart());
  EXPECT_EQ(SendNew(&window, 1), 2);
  EXPECT_EQ(Refuse(&window, 1, ErrorCode::kOutOfOrderSequence),
            Refusal::kRetry);
  EXPECT_TRUE(window.NeedsRestart());
  window.Restart(kSecond);
  EXPECT_EQ(SendAgain(&window, 2), 0);
}

TEST(SendWindowTest, AnIdleWindowTakesOnANewIdentity) {
  SendWindow window(5);
  SendNew(&window, 1);
  // Not while there are batches without a result.
  EXPECT_EQ(SendNew(&window, 2, 1, kSecond), 1);
  EXPECT_EQ(window.identity(), kFirst);
  window.OnStored(1, 2);
  EXPECT_EQ(SendNew(&window, 3, 1, kSecond), 0);
  EXPECT_EQ(window.identity(), kSecond);
}

TEST(SendWindowTest, WithoutIdentityTroubleIsRetriedAndSequencesFail) {
  SendWindow window(5);
  EXPECT_EQ(SendNew(&window, 1, 1, {}), -1);
  EXPECT_EQ(Refuse(&window, 1, ErrorCode::kNotLeader), Refusal::kRetry);
  EXPECT_EQ(SendAgain(&window, 2), -1);
  EXPECT_EQ(Refuse(&window, 2, ErrorCode::kOutOfOrderSequence),
            Refusal::kFailed);
  EXPECT_FALSE(window.NeedsRestart());
  EXPECT_EQ(Refuse(&window, 9, ErrorCode::kNotLeader), Refusal::kUnknown);
}

TEST(SendWindowTest, ADuplicateStoredLongAgoIsOver) {
  SendWindow window(5);
  SendNew(&window, 1, 2);
  EXPECT_EQ(Refuse(&window, 1, ErrorCode::kDuplicateSequence),
            Refusal::kDuplicate);
  EXPECT_EQ(SendNew(&window, 2), 2);
}

// Sends a batch, lets its stream break and sends it again.
void SendTwice(SendWindow* window) {
  SendNew(window, 1);
  window->OnBroken();
  EXPECT_EQ(SendAgain(window, 1), 0);
}

TEST(SendWindowTest, WithoutAnAnswerABatchStaysInDoubt) {
  for (const ErrorCode code :
       {ErrorCode::kNotLeader, ErrorCode::kNotEnoughReplicas}) {
    SendWindow window(5);
    SendTwice(&window);
    EXPECT_EQ(Refuse(&window, 1, code), Refusal::kRetry);
    EXPECT_TRUE(window.Expire(absl::Seconds(1))[0]->in_doubt) << NameOf(code);
  }
  SendWindow window(5);
  SendNew(&window, 1);
  Refuse(&window, 1, ErrorCode::kRequestTimedOut);
  EXPECT_TRUE(window.Expire(absl::Seconds(1))[0]->in_doubt);
}

TEST(SendWindowTest, BatchesInDoubtGetNoNewIdentity) {
  for (const ErrorCode code :
       {ErrorCode::kUnknownProducerId, ErrorCode::kOutOfOrderSequence}) {
    for (const bool expired : {false, true}) {
      SendWindow window(5);
      SendNew(&window, 1);
      SendNew(&window, 2);
      window.OnBroken();
      SendAgain(&window, 3);
      SendAgain(&window, 4);
      if (expired) window.Expire(absl::Seconds(1));
      SendNew(&window, 5);
      EXPECT_EQ(Refuse(&window, 3, code), Refusal::kUncertain);
      EXPECT_EQ(Refuse(&window, 4, code), Refusal::kUncertain);
      EXPECT_EQ(Refuse(&window, 5, code), Refusal::kRetry);
      EXPECT_TRUE(window.NeedsRestart());
    }
  }
}

TEST(SendWindowTest, ABatchThatTheOnlyReplicaLacksStartsOver) {
  SendWindow window(5);
  SendTwice(&window);
  PendingBatchPtr over;
  EXPECT_EQ(window.OnRefused(1, ErrorCode::kOutOfOrderSequence, &over,
                             /*only_replica=*/true),
            Refusal::kRetry);
  EXPECT_TRUE(window.NeedsRestart());
}

TEST(SendWindowTest, WhatIsInFlightWhenItEndsIsInDoubt) {
  SendWindow window(5);
  SendNew(&window, 1);
  EXPECT_TRUE(window.Expire(absl::Seconds(1))[0]->in_doubt);
  SendNew(&window, 2);
  EXPECT_TRUE(window.Clear()[0]->in_doubt);
}

TEST(SendWindowTest, ARefusedBatchIsNotInDoubt) {
  SendWindow window(5);
  SendNew(&window, 1);
  Refuse(&window, 1, ErrorCode::kNotEnoughReplicas);
  EXPECT_FALSE(window.Expire(absl::Seconds(1))[0]->in_doubt);
}

TEST(SendWindowTest, InvalidRecordsAreNotInDoubt) {
  SendWindow window(5);
  SendTwice(&window);
  PendingBatchPtr over;
  EXPECT_EQ(window.OnRefused(1, ErrorCode::kInvalidRecord, &over),
            Refusal::kFailed);
  EXPECT_FALSE(over->in_doubt);
}

TEST(SendWindowTest, ClearGivesEverythingOnce) {
  SendWindow window(5);
  SendNew(&window, 1);
  SendNew(&window, 2);
  Refuse(&window, 1, ErrorCode::kNotLeader);
  const auto all = window.Clear();
  ASSERT_EQ(all.size(), 2u);
  EXPECT_LT(all[0]->order, all[1]->order);
  EXPECT_TRUE(window.IsIdle());
}

// Checks producer epochs and sequences like a partition on a broker.
class Partition {
 public:
  // Returns the error code for a batch. Stores `id` and the following ones, one
  // for each record, unless it is refused.
  ErrorCode Append(const record::BatchHeader& header, int id) {
    if (header.producer_epoch < epoch_) return ErrorCode::kInvalidProducerEpoch;
    const bool fresh = header.producer_epoch > epoch_;
    if (!fresh) {
      for (const auto& [first, last] : remembered_) {
        if (first == header.base_sequence && last == header.LastSequence()) {
          return ErrorCode::kUnspecified;
        }
      }
    }
    const int32_t expected =
        fresh ? 0 : record::SequenceAfter(remembered_.back().second, 1);
    if (header.base_sequence != expected) {
      return fresh ? ErrorCode::kUnknownProducerId
                   : ErrorCode::kOutOfOrderSequence;
    }
    if (fresh) remembered_.clear();
    epoch_ = header.producer_epoch;
    remembered_.emplace_back(header.base_sequence, header.LastSequence());
    if (remembered_.size() > 5) remembered_.pop_front();
    for (int32_t i = 0; i < header.record_count; ++i) log_.push_back(id + i);
    return ErrorCode::kUnspecified;
  }

  const std::vector<int>& log() const { return log_; }

 private:
  ProducerEpoch epoch_ = kNoProducerEpoch;
  std::deque<std::pair<int32_t, int32_t>> remembered_;
  std::vector<int> log_;
};

// A random history of one producer and one partition, with broken streams,
// refusals and expired batches, determined by a seed.
class Story {
 public:
  explicit Story(uint32_t seed) : random_(seed) {}

  void Run() {
    for (int step = 0; step < 600; ++step) Step(/*calm=*/false);
    for (int step = 0; step < 5000 && !Finished(); ++step) Step(/*calm=*/true);
    ASSERT_TRUE(Finished());
    Check();
  }

 private:
  struct OnWire {
    uint64_t frame = 0;
    record::BatchHeader header;
    int id = 0;
  };

  bool Finished() const { return window_.IsIdle() && wire_.empty(); }
  bool OneIn(uint32_t count) { return random_() % count == 0; }

  void Step(bool calm) {
    now_ += absl::Milliseconds(10);
    const uint32_t chance = random_() % 100;
    if (chance < 35) return Send(/*new_too=*/!calm);
    if (chance < 60) return Serve(calm);
    if (chance < 85) return Answer();
    if (chance < 88 && !calm) return Break();
    if (chance < 90 && !calm) {
      return Fail(window_.Expire(now_ - absl::Seconds(1)));
    }
    if (window_.NeedsRestart()) {
      identity_.epoch = identity_.epoch.Next();
      window_.Restart(identity_);
    }
  }

  void Send(bool new_too) {
    if (!window_.IsOpen()) return;
    PendingBatchPtr batch = window_.TakeRetry();
    if (batch == nullptr) {
      if (!new_too) return;
      const auto records = static_cast<int32_t>(random_() % 4 + 1);
      batch = Make(records, window_.NextStamp(records, identity_), now_);
      // The reserved bytes contain the id of the first record. The others have
      // the following ids.
      batch->reserved_bytes = next_id_;
      for (int32_t i = 0; i < records; ++i) {
        if (OneIn(40)) bad_.insert(next_id_ + i);
      }
      next_id_ += records;
    }
    const auto header = record::BatchHeader::Parse(*batch->bytes);
    ASSERT_EQ(header->base_sequence, batch->stamp.base_sequence);
    wire_.push_back(
        {++frame_, *header, static_cast<int>(batch->reserved_bytes)});
    window_.OnSent(std::move(batch), frame_);
  }

  // The broker receives the next batch.
  void Serve(bool calm) {
    if (wire_.empty()) return;
    const OnWire sent = wire_.front();
    wire_.pop_front();
    ErrorCode code = ErrorCode::kUnspecified;
    if (HasBad(sent.id, sent.header.record_count)) {
      code = ErrorCode::kInvalidRecord;
    } else if (!calm && OneIn(15)) {
      code = ErrorCode::kNotLeader;
    } else {
      code = partition_.Append(sent.header, sent.id);
      if (code == ErrorCode::kUnspecified && !calm && OneIn(20)) {
        // It was stored, but the broker does not know.
        code = ErrorCode::kRequestTimedOut;
      }
    }
    answers_.emplace_back(sent.frame, code);
  }

  void Answer() {
    if (answers_.empty()) return;
    const auto [frame, code] = answers_.front();
    answers_.pop_front();
    if (code == ErrorCode::kUnspecified) {
      for (PendingBatchPtr& batch : window_.OnStored(frame, frame)) {
        if (batch->completed) continue;
        for (int i = 0; i < batch->records; ++i) {
          acknowledged_.push_back(NameOf(*batch) + i);
        }
      }
      return;
    }
    if (code == ErrorCode::kInvalidRecord && TryReplace(frame)) return;
    std::vector<PendingBatchPtr> over(1);
    const Refusal refusal = window_.OnRefused(frame, code, &over[0]);
    ASSERT_NE(refusal, Refusal::kUnknown);
    if (over[0] != nullptr) Fail(over);
  }

  bool HasBad(int id, int32_t records) const {
    const auto first = bad_.lower_bound(id);
    return first != bad_.end() && *first < id + records;
  }

  // Replaces a refused batch with the records before and after its refused
  // ones.
  bool TryReplace(uint64_t frame) {
    const PendingBatch* const batch = window_.FindInFlight(frame);
    if (batch == nullptr) return false;
    const int begin = NameOf(*batch);
    std::vector<PendingBatchPtr> parts;
    std::vector<int> left_out;
    for (int id = begin; id < begin + batch->records; ++id) {
      if (bad_.contains(id)) {
        left_out.push_back(id);
        continue;
      }
      const bool follows =
          !parts.empty() && NameOf(*parts.back()) + parts.back()->records == id;
      if (follows && !OneIn(3)) {
        const int name = NameOf(*parts.back());
        parts.back() = Make(parts.back()->records + 1, {}, batch->opened);
        parts.back()->reserved_bytes = name;
      } else {
        parts.push_back(Make(1, {}, batch->opened));
        parts.back()->reserved_bytes = id;
      }
    }
    if (parts.empty()) return false;
    for (const int id : left_out) {
      failed_.insert(id);
      refused_.insert(id);
    }
    window_.Replace(frame, std::move(parts));
    return true;
  }

  void Break() {
    // Batches that were not processed yet may still be, before the broker
    // detects the end of the stream.
    while (!wire_.empty() && OneIn(2)) Serve(false);
    wire_.clear();
    answers_.clear();
    window_.OnBroken();
  }

  void Fail(const std::vector<PendingBatchPtr>& batches) {
    for (const PendingBatchPtr& batch : batches) {
      for (int i = 0; i < batch->records; ++i) {
        failed_.insert(NameOf(*batch) + i);
        if (!batch->in_doubt) refused_.insert(NameOf(*batch) + i);
      }
    }
  }

  static int NameOf(const PendingBatch& batch) {
    return static_cast<int>(batch.reserved_bytes);
  }

  void Check() const {
    const std::vector<int>& log = partition_.log();
    for (size_t i = 1; i < log.size(); ++i) {
      EXPECT_LT(log[i - 1], log[i]) << "out of order, or twice";
    }
    const std::set<int> stored(log.begin(), log.end());
    for (const int id : acknowledged_) {
      EXPECT_TRUE(stored.contains(id)) << "acknowledged but not stored";
      EXPECT_FALSE(failed_.contains(id)) << "two outcomes";
    }
    for (const int id : refused_) {
      EXPECT_FALSE(stored.contains(id)) << "reported as refused but stored";
    }
    EXPECT_EQ(acknowledged_.size() + failed_.size(),
              static_cast<size_t>(next_id_ - 1))
        << "a record without outcome";
  }

  std::mt19937 random_;
  SendWindow window_{5};
  Partition partition_;
  ProducerIdentity identity_ = kFirst;
  absl::Duration now_;
  uint64_t frame_ = 0;
  int next_id_ = 1;
  std::deque<OnWire> wire_;
  std::deque<std::pair<uint64_t, ErrorCode>> answers_;
  std::set<int> bad_;
  std::vector<int> acknowledged_;
  std::set<int> failed_;
  // Those of failed_ that are not in doubt.
  std::set<int> refused_;
};

TEST(SendWindowTest, NothingIsLostOrDoubledWhateverHappens) {
  for (uint32_t seed = 0; seed < 400; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Story(seed).Run();
    if (testing::Test::HasFailure()) return;
  }
}

}  // namespace
}  // namespace barnabas::client
