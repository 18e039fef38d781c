#include "broker/relay/frame_window.h"

#include <gtest/gtest.h>

#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// Frames 1 to 3 have ten records each, and frame 4 is a revocation.
class FrameWindowTest : public testing::Test {
 protected:
  FrameWindowTest() {
    for (const int64_t begin : {0, 10, 20}) {
      window_.Add({begin, client::CommitOffset{{"t", 0}, begin + 10, -1, ""}});
    }
    window_.Add({.releases = true});
  }

  ErrorCode Done(uint64_t sequence, std::optional<int64_t> next_offset = {},
                 bool confirm = true) {
    v1::ConsumeDone done;
    done.set_sequence(sequence);
    done.set_confirm(confirm);
    if (next_offset.has_value()) done.set_next_offset(*next_offset);
    return CodeOf(window_.OnDone(done));
  }
  FrameWindow::Commit Begin() { return window_.TryBeginCommit().value(); }

  const absl::Status refusal_ = MakeError(ErrorCode::kStaleMemberEpoch, "no");
  FrameWindow window_;
};

TEST_F(FrameWindowTest, OffsetsAccumulateWhileACommitIsUnderWay) {
  Done(1);
  EXPECT_FALSE(Begin().releases);
  Done(2);
  Done(4);
  EXPECT_FALSE(window_.TryBeginCommit().has_value());
  EXPECT_EQ(window_.OnCommitted({}).size(), 1);
  const FrameWindow::Commit commit = Begin();
  EXPECT_EQ(commit.offsets.at(0).offset, 30);
  EXPECT_TRUE(commit.releases);
  EXPECT_EQ(window_.OnCommitted({}).size(), 2);
}

TEST_F(FrameWindowTest, PartialAndRepeatedDoneNeverMoveBack) {
  Done(2, 15);
  Done(2, 12);
  Done(1);
  Done(1, 3);
  EXPECT_EQ(Begin().offsets.at(0).offset, 15);
  EXPECT_EQ(window_.outstanding(), 3);
}

TEST_F(FrameWindowTest, DoneForWhatWasNotSentChangesNothing) {
  EXPECT_EQ(Done(5), ErrorCode::kProtocolError);
  EXPECT_EQ(Done(2, 21), ErrorCode::kProtocolError);
  EXPECT_EQ(Done(2, -1), ErrorCode::kProtocolError);
  EXPECT_EQ(Done(4, 0), ErrorCode::kProtocolError);
  EXPECT_EQ(window_.outstanding(), 4);
}

TEST_F(FrameWindowTest, FramesBeforeALossCommitAndReleaseNothing) {
  Done(1);
  window_.OnLost(refusal_);
  Done(4);
  const FrameWindow::Commit commit = Begin();
  EXPECT_TRUE(commit.offsets.empty());
  EXPECT_FALSE(commit.releases);
  EXPECT_TRUE(window_.OnCommitted({}).at(1).has_error());
}

TEST_F(FrameWindowTest, NextConfirmationReportsAnEarlierFailureOnce) {
  Done(1, {}, /*confirm=*/false);
  Begin();
  EXPECT_TRUE(window_.OnCommitted(refusal_).empty());
  for (const int sequence : {2, 3}) {
    Done(sequence);
    Begin();
    EXPECT_EQ(window_.OnCommitted({}).at(0).has_error(), sequence == 2);
  }
}

TEST_F(FrameWindowTest, AReleaseWithdrawsEarlierFramesOnly) {
  const uint64_t revocation =
      window_.Add({.releases = true, .revoked = {{"t", 0}}});
  EXPECT_EQ(CodeOf(window_.OnRelease(1)), ErrorCode::kProtocolError);
  EXPECT_EQ(CodeOf(window_.OnRelease(99)), ErrorCode::kProtocolError);
  Done(1, 4);
  EXPECT_TRUE(window_.OnRelease(revocation).ok());
  const FrameWindow::Commit last = Begin();
  EXPECT_EQ(last.offsets.at(0).offset, 4);
  EXPECT_TRUE(last.releases);
  window_.OnCommitted({});
  // The partition has returned.
  const uint64_t later =
      window_.Add({4, client::CommitOffset{{"t", 0}, 6, -1, ""}});
  Done(later);
  const FrameWindow::Commit next = Begin();
  EXPECT_EQ(next.offsets.at(0).offset, 6);
  EXPECT_FALSE(next.releases);
}

TEST_F(FrameWindowTest, AGapIsCommittedAfterTheRecordsBeforeIt) {
  window_.OnGap({{"t", 0}, 35, -1, ""});
  EXPECT_FALSE(window_.TryBeginCommit().has_value());
  Done(3);
  EXPECT_EQ(Begin().offsets.at(0).offset, 35);
  window_.OnCommitted({});
  window_.OnGap({{"t", 0}, 40, -1, ""});
  EXPECT_EQ(Begin().offsets.at(0).offset, 40);
}

TEST_F(FrameWindowTest, AManualCommitSkipsAGapOnlyAfterTheLastRecord) {
  window_ = FrameWindow(/*manual=*/true);
  Done(window_.Add({.end = client::CommitOffset{{"t", 0}, 12, -1, ""},
                    .records_end = 10}),
       {}, /*confirm=*/false);
  EXPECT_FALSE(window_.TryBeginCommit().has_value());
  for (const auto& [chosen, committed] : {std::pair{9, 9}, {10, 12}}) {
    window_.OnCommit(1, {{{"t", 0}, chosen, -1, "note"}}, {});
    EXPECT_EQ(Begin().offsets.at(0).offset, committed);
    window_.OnCommitted({});
  }
  window_.OnGap({{"t", 0}, 15, -1, ""});
  const client::CommitOffset raised = Begin().offsets.at(0);
  EXPECT_EQ(raised.offset, 15);
  EXPECT_EQ(raised.metadata, "note");
  window_.OnCommitted({});
  window_.OnAssigned({{"t", 1}, 3, -1, ""});
  window_.OnGap({{"t", 1}, 5, -1, ""});
  EXPECT_EQ(Begin().offsets.at(0).offset, 5);
}

}  // namespace
}  // namespace barnabas::broker
