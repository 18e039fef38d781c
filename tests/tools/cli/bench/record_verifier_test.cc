#include "tools/cli/bench/record_verifier.h"

#include <gtest/gtest.h>

#include "tools/cli/bench/group_verifier.h"

namespace barnabas::cli {
namespace {

TEST(RecordVerifierTest, AcceptsEveryAcknowledgedRecordReadOnce) {
  RecordVerifier ledger(4);
  for (uint64_t i = 0; i < 4; ++i) {
    ledger.Accepted(i);
    ledger.Acknowledged(i);
  }
  ledger.Read(0, 0);
  ledger.Read(1, 1);
  ledger.Read(0, 2);
  ledger.Read(1, 3);
  const Verdict verdict = ledger.Judge();
  EXPECT_TRUE(verdict.Holds()) << verdict.ToString();
  EXPECT_EQ(verdict.acknowledged, 4);
  EXPECT_EQ(verdict.read, 4);
}

TEST(RecordVerifierTest, AnAcknowledgedRecordThatIsNotReadIsLost) {
  RecordVerifier ledger(2);
  ledger.Accepted(0);
  ledger.Acknowledged(0);
  const Verdict verdict = ledger.Judge();
  EXPECT_FALSE(verdict.Holds());
  EXPECT_EQ(verdict.lost, 1);
}

TEST(RecordVerifierTest, ARecordReadTwiceIsADuplicateAlsoWithUnknownOutcome) {
  RecordVerifier ledger(1);
  ledger.Accepted(0);
  ledger.Read(0, 0);
  ledger.Read(0, 0);
  const Verdict verdict = ledger.Judge();
  EXPECT_FALSE(verdict.Holds());
  EXPECT_EQ(verdict.doubled, 1);
  EXPECT_EQ(verdict.unknown, 1);
}

TEST(RecordVerifierTest, AnUnknownOutcomeMayBeStoredOrNot) {
  RecordVerifier ledger(2);
  ledger.Accepted(0);
  ledger.Accepted(1);
  ledger.Read(0, 1);
  const Verdict verdict = ledger.Judge();
  EXPECT_TRUE(verdict.Holds());
  EXPECT_EQ(verdict.unknown, 2);
  EXPECT_EQ(verdict.stored_without_answer, 1);
}

TEST(RecordVerifierTest, AnOlderRecordAfterANewerOneIsOutOfOrder) {
  RecordVerifier ledger(3);
  ledger.Read(0, 2);
  ledger.Read(0, 1);
  ledger.Read(1, 0);
  EXPECT_EQ(ledger.Judge().reordered, 1);
}

TEST(RecordVerifierTest, RecordsOfDifferentClientsHaveNoOrder) {
  RecordVerifier ledger(4, 2);
  ledger.Read(0, 3);
  ledger.Read(0, 0);
  ledger.Read(0, 2);
  EXPECT_EQ(ledger.Judge().reordered, 0);
  ledger.Read(0, 1);
  EXPECT_EQ(ledger.Judge().reordered, 1);
}

TEST(RecordVerifierTest, SequencesBeyondTheRunAreForeign) {
  RecordVerifier ledger(1);
  ledger.Read(0, 7);
  EXPECT_EQ(ledger.Judge().foreign, 1);
}

// Offsets 10 and 11 of partition 0 were read, and the first one committed.
GroupVerifier AfterOneCommit() {
  GroupVerifier verifier;
  verifier.Begin(0, 10);
  verifier.Read(0, 10);
  verifier.Acknowledged(0, 11);
  verifier.Read(0, 11);
  return verifier;
}

TEST(GroupVerifier, ReadingContinuesBetweenTheCommitAndTheFirstUnreadRecord) {
  for (const int64_t offset : {10, 11, 12, 13}) {
    GroupVerifier verifier = AfterOneCommit();
    verifier.Read(0, offset);
    EXPECT_EQ(verifier.verdict().Holds(), offset == 11 || offset == 12)
        << offset;
  }
}

TEST(GroupVerifier, TheStoredOffsetIsBetweenTheCommitAndTheFirstUnreadRecord) {
  for (const int64_t offset : {-1, 10, 11, 12, 13}) {
    GroupVerifier verifier = AfterOneCommit();
    verifier.Stored(0, offset, 11);
    EXPECT_EQ(verifier.verdict().Holds(), offset == 11 || offset == 12)
        << offset;
  }
}

}  // namespace
}  // namespace barnabas::cli
