#include "broker/partition/core/leader_state.h"

#include <gtest/gtest.h>

#include <vector>

#include "proto/types/error.h"

namespace barnabas::replica {
namespace {

constexpr BrokerId kLeader{1};
constexpr BrokerId kSecond{2};
constexpr BrokerId kThird{3};

ReplicaEnds Ends(int64_t written, int64_t durable) {
  return {.written = Offset(written), .durable = Offset(durable)};
}

// A partition with three replicas. Their brokers have the epochs 10, 20, 30.
class LeaderStateTest : public testing::Test {
 protected:
  void Lead(std::vector<BrokerId> isr, int32_t needed = 1,
            ReplicaEnds own = Ends(100, 100), int64_t known = 100) {
    members_.live = {{kLeader, BrokerEpoch(10)},
                     {kSecond, BrokerEpoch(20)},
                     {kThird, BrokerEpoch(30)}};
    members_.isr = std::move(isr);
    members_.needed = needed;
    state_.emplace(LeaderState::Options{.self = kLeader,
                                        .epoch = LeaderEpoch(3),
                                        .own = own,
                                        .high_watermark = Offset(known),
                                        .members = members_},
                   now_);
  }
  void Commit(std::vector<BrokerId> isr) {
    members_.isr = std::move(isr);
    members_.partition_epoch = members_.partition_epoch.Next();
    state_->SetMembers(members_, now_);
  }
  void Connect(BrokerId broker) {
    state_->OnFollowerConnected({broker, BrokerEpoch(10 * broker.value())},
                                now_);
  }
  void Report(BrokerId broker, int64_t written, int64_t durable) {
    state_->OnFollowerEnds(broker, Ends(written, durable), now_);
  }
  void Own(int64_t written, int64_t durable) {
    state_->OnOwnEnds(Ends(written, durable), now_);
  }
  int64_t HighWatermark() const { return state_->high_watermark().value(); }
  // The proposed brokers; empty if nothing is proposed.
  std::vector<BrokerId> Proposed() {
    std::vector<BrokerId> brokers;
    const auto proposal = state_->Propose(now_);
    if (!proposal.has_value()) return brokers;
    for (const Member& member : proposal->isr) {
      EXPECT_EQ(member.epoch, BrokerEpoch(10 * member.broker.value()));
      brokers.push_back(member.broker);
    }
    return brokers;
  }
  // Returns the proposal that follows the failure of this follower.
  IsrProposal ProposalWithout(BrokerId broker) {
    Connect(broker);
    state_->OnFollowerGone(broker, /*failed=*/true, now_);
    IsrProposal proposal = state_->Propose(now_).value_or(IsrProposal());
    EXPECT_EQ(proposal.isr.size(), members_.isr.size() - 1);
    return proposal;
  }

  using Brokers = std::vector<BrokerId>;
  absl::Duration now_ = absl::Seconds(1000);
  Members members_{.synced = true};
  std::optional<LeaderState> state_;
};

TEST_F(LeaderStateTest, TheHighWatermarkIsTheLowestSyncedEndInTheIsr) {
  Lead({kLeader, kSecond, kThird});
  Connect(kSecond);
  Connect(kThird);
  Own(110, 110);
  Report(kSecond, 110, 105);
  EXPECT_EQ(HighWatermark(), 100) << "broker 3 has not reported yet";
  Report(kThird, 108, 103);
  EXPECT_EQ(HighWatermark(), 103);
  Report(kThird, 110, 110);
  EXPECT_EQ(HighWatermark(), 105);
}

TEST_F(LeaderStateTest, AProbeWaitsForProposedReplicas) {
  Lead({kLeader});
  Connect(kSecond);
  Report(kSecond, 100, 100);
  ASSERT_EQ(Proposed(), (Brokers{kLeader, kSecond}));
  ReplicaEnds ends = Ends(100, 100);
  ends.probe = state_->BeginProbe();
  EXPECT_EQ(state_->ConfirmedProbe(), 0);
  state_->OnFollowerEnds(kSecond, ends, now_);
  EXPECT_EQ(state_->ConfirmedProbe(), ends.probe);
}

TEST_F(LeaderStateTest, AProbeOfAnotherRunOfTheBrokerDoesNotCount) {
  Lead({kLeader, kSecond});
  state_->OnFollowerConnected({kSecond, BrokerEpoch(21)}, now_);
  ReplicaEnds ends = Ends(100, 100);
  ends.probe = state_->BeginProbe();
  state_->OnFollowerEnds(kSecond, ends, now_);
  EXPECT_EQ(state_->ConfirmedProbe(), 0);
}

TEST_F(LeaderStateTest, ThePositionOfAFollowerRemainsAfterItHasGone) {
  Lead({kLeader, kSecond, kThird});
  Connect(kSecond);
  Report(kSecond, 100, 90);
  EXPECT_TRUE(state_->PositionOf(kSecond).connected);
  state_->OnFollowerGone(kSecond, /*failed=*/false, now_);
  EXPECT_FALSE(state_->PositionOf(kSecond).connected);
  EXPECT_EQ(state_->PositionOf(kSecond).ends, Ends(100, 90));
  EXPECT_EQ(state_->PositionOf(kThird).ends, std::nullopt);
}

TEST_F(LeaderStateTest, WithFlushOsWrittenEndsCount) {
  Lead({kLeader, kSecond});
  Connect(kSecond);
  Own(110, 100);
  Report(kSecond, 108, 100);
  EXPECT_EQ(HighWatermark(), 100);
  state_->SetFlush(FlushMode::kOs);
  EXPECT_EQ(HighWatermark(), 108);
  state_->SetFlush(FlushMode::kDisk);
  EXPECT_EQ(HighWatermark(), 108) << "P2: it never decreases";
}

TEST_F(LeaderStateTest, WithFlushOsNoProposalSaysThatRecordsAreSynced) {
  for (const FlushMode flush : {FlushMode::kDisk, FlushMode::kOs}) {
    Lead({kLeader});
    state_->SetFlush(flush);
    Connect(kSecond);
    Report(kSecond, 100, 100);
    const auto proposal = state_->Propose(now_);
    ASSERT_TRUE(proposal.has_value());
    EXPECT_EQ(proposal->synced, flush == FlushMode::kDisk);
  }
}

TEST_F(LeaderStateTest, AFollowerWithoutAConnectionIsAsSyncedAsItWasBefore) {
  for (const bool synced : {true, false}) {
    members_.synced = synced;
    Lead({kLeader, kSecond, kThird});
    EXPECT_EQ(ProposalWithout(kThird).synced, synced);
  }
}

TEST_F(LeaderStateTest, AfterFlushOsItSaysWhenAllHaveSyncedEverything) {
  members_.synced = false;
  Lead({kLeader, kSecond}, /*needed=*/2, Ends(100, 100), /*known=*/80);
  Connect(kSecond);
  Report(kSecond, 100, 90);
  EXPECT_EQ(Proposed(), Brokers()) << "the last leader may have committed 100";
  Report(kSecond, 100, 100);
  EXPECT_TRUE(state_->NeedsTick());
  const auto proposal = state_->Propose(now_);
  ASSERT_TRUE(proposal.has_value());
  EXPECT_TRUE(proposal->synced);
  EXPECT_EQ(proposal->isr.size(), 2u);

  members_.synced = true;
  Commit({kLeader, kSecond});
  EXPECT_EQ(Proposed(), Brokers());
  EXPECT_FALSE(state_->NeedsTick());
}

TEST_F(LeaderStateTest, ANewLeaderCountsWhatTheLastOneMayHaveCommitted) {
  const auto says_synced = [&](int64_t own_durable, int64_t second_durable) {
    Lead({kLeader, kSecond, kThird}, /*needed=*/2, Ends(100, own_durable),
         /*known=*/80);
    Connect(kSecond);
    Report(kSecond, 100, second_durable);
    return ProposalWithout(kThird).synced;
  };
  EXPECT_TRUE(says_synced(90, 90)) << "only synced records were committed";
  members_.synced = false;
  EXPECT_FALSE(says_synced(90, 100));
  EXPECT_FALSE(says_synced(100, 90));
  EXPECT_TRUE(says_synced(100, 100));
}

TEST_F(LeaderStateTest, AHighWatermarkOfZeroProvesNoSyncOfAFollower) {
  members_.synced = false;
  Lead({kLeader, kSecond, kThird}, /*needed=*/2, Ends(100, 100), /*known=*/0);
  EXPECT_FALSE(ProposalWithout(kThird).synced);
}

TEST_F(LeaderStateTest, BelowTheMinimumItKeepsTheMarkButAsksForNoNewOne) {
  for (const bool synced : {true, false}) {
    members_.synced = synced;
    Lead({kLeader, kSecond}, /*needed=*/2);
    EXPECT_EQ(ProposalWithout(kSecond).synced, synced);
  }
}

TEST_F(LeaderStateTest, NoReplicaLosesItsEligibilityForAReportOfSyncs) {
  members_.synced = false;
  members_.eligible = {kSecond};
  Lead({kLeader});
  EXPECT_EQ(Proposed(), Brokers());
}

TEST_F(LeaderStateTest, ItStandsStillBelowTheMinimumOfInSyncReplicas) {
  Lead({kLeader}, /*needed=*/2);
  Own(110, 110);
  EXPECT_EQ(HighWatermark(), 100);
  EXPECT_TRUE(state_->IsEndKnown());
  Lead({kLeader}, /*needed=*/1);
  Own(110, 110);
  EXPECT_EQ(HighWatermark(), 110);
}

TEST_F(LeaderStateTest, AFollowerJoinsWhenItHasEverything) {
  Lead({kLeader}, 1, Ends(100, 100));
  Connect(kSecond);
  Report(kSecond, 40, 40);
  now_ += absl::Seconds(2);
  Report(kSecond, 80, 80);
  EXPECT_EQ(Proposed(), Brokers());
  Report(kSecond, 100, 90);
  EXPECT_EQ(Proposed(), Brokers()) << "it has not synced everything";
  Own(105, 105);
  EXPECT_EQ(HighWatermark(), 100) << "waits for the joining follower";
  Report(kSecond, 105, 100);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kSecond}));
  EXPECT_EQ(Proposed(), Brokers()) << "one proposal at a time";
  Own(110, 110);
  EXPECT_EQ(HighWatermark(), 100) << "proposed members count";
  Commit({kLeader, kSecond});
  Report(kSecond, 110, 110);
  EXPECT_EQ(HighWatermark(), 110);
}

TEST_F(LeaderStateTest, ANewReplicaDoesNotHoldTheHighWatermark) {
  Lead({kLeader});
  Connect(kSecond);
  Report(kSecond, 0, 0);
  EXPECT_EQ(Proposed(), Brokers());
  Own(110, 110);
  EXPECT_EQ(HighWatermark(), 110);
}

TEST_F(LeaderStateTest, AFollowerBelowTheStartOfTheEpochDoesNotJoin) {
  // The high watermark that this broker knew is lower than what earlier leaders
  // may have committed.
  Lead({kLeader, kThird}, 1, Ends(100, 100), /*known=*/50);
  EXPECT_FALSE(state_->IsEndKnown());
  Connect(kSecond);
  Report(kSecond, 100, 60);
  EXPECT_EQ(Proposed(), Brokers());
  Report(kSecond, 100, 100);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kThird, kSecond}));
}

TEST_F(LeaderStateTest, ASlowFollowerHoldsTheHighWatermarkForASecondOnly) {
  Lead({kLeader});
  Connect(kSecond);
  Report(kSecond, 100, 50);
  EXPECT_EQ(Proposed(), Brokers());
  Own(110, 110);
  EXPECT_EQ(HighWatermark(), 100);
  now_ += absl::Milliseconds(1100);
  EXPECT_EQ(Proposed(), Brokers());
  EXPECT_EQ(HighWatermark(), 110);
  now_ += absl::Seconds(1);
  Report(kSecond, 110, 50);
  EXPECT_EQ(Proposed(), Brokers());
  Own(120, 120);
  EXPECT_EQ(HighWatermark(), 120) << "not considered again at once";
}

TEST_F(LeaderStateTest, ABrokerThatRegisteredAgainJoinsWithItsNewEpochOnly) {
  Lead({kLeader});
  state_->OnFollowerConnected({kSecond, BrokerEpoch(19)}, now_);
  Report(kSecond, 100, 100);
  EXPECT_EQ(Proposed(), Brokers());
  Connect(kSecond);
  Report(kSecond, 100, 100);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kSecond}));
}

TEST_F(LeaderStateTest, AMemberThatLagsLeaves) {
  Lead({kLeader, kSecond});
  Connect(kSecond);
  Report(kSecond, 100, 100);
  now_ += absl::Minutes(5);
  Own(110, 110);
  EXPECT_EQ(Proposed(), Brokers()) << "it had everything until now";
  now_ += absl::Seconds(9);
  Report(kSecond, 105, 105);
  EXPECT_EQ(Proposed(), Brokers());
  now_ += absl::Seconds(2);
  EXPECT_TRUE(state_->NeedsTick());
  EXPECT_EQ(Proposed(), Brokers{kLeader});
  EXPECT_EQ(HighWatermark(), 105) << "it counts until the change is committed";
  Commit({kLeader});
  EXPECT_EQ(HighWatermark(), 110);
}

TEST_F(LeaderStateTest, ASteadilyFollowingMemberStays) {
  Lead({kLeader, kSecond});
  Connect(kSecond);
  Report(kSecond, 100, 100);
  // It is always one batch behind.
  for (int64_t end = 110; end < 1000; end += 10) {
    Own(end, end);
    now_ += absl::Seconds(1);
    Report(kSecond, end - 10, end - 10);
    EXPECT_EQ(Proposed(), Brokers());
  }
}

TEST_F(LeaderStateTest, ADisconnectedMemberLeavesIfItIsBehind) {
  Lead({kLeader, kSecond});
  Connect(kSecond);
  Report(kSecond, 100, 100);
  state_->OnFollowerGone(kSecond, /*failed=*/false, now_);
  now_ += absl::Minutes(1);
  EXPECT_EQ(Proposed(), Brokers()) << "it has everything";
  Own(110, 110);
  EXPECT_EQ(Proposed(), Brokers{kLeader});
}

TEST_F(LeaderStateTest, AMemberThatNeverConnectedLeavesIfItIsBehind) {
  Lead({kLeader, kSecond});
  Own(110, 110);
  EXPECT_EQ(Proposed(), Brokers());
  now_ += absl::Seconds(4);
  EXPECT_EQ(Proposed(), Brokers{kLeader});
}

TEST_F(LeaderStateTest, ALongSessionTimeoutDoesNotExtendTheLagOfAMember) {
  for (const bool was_connected : {false, true}) {
    Lead({kLeader, kSecond});
    state_->SetLimits(/*lag_max=*/absl::Seconds(2), absl::Minutes(1));
    if (was_connected) {
      Connect(kSecond);
      Report(kSecond, 100, 100);
      state_->OnFollowerGone(kSecond, /*failed=*/false, now_);
    }
    Own(110, 110);
    EXPECT_EQ(Proposed(), Brokers());
    now_ += absl::Seconds(3);
    EXPECT_EQ(Proposed(), Brokers{kLeader}) << was_connected;
  }
}

TEST_F(LeaderStateTest, AMemberThatCannotContinueLeavesAtOnce) {
  Lead({kLeader, kSecond});
  Connect(kSecond);
  Report(kSecond, 100, 100);
  state_->OnFollowerGone(kSecond, /*failed=*/true, now_);
  EXPECT_EQ(Proposed(), Brokers{kLeader});
}

TEST_F(LeaderStateTest, PositionsOfAnEarlierConnectionDoNotCount) {
  Lead({kLeader, kSecond});
  Connect(kSecond);
  Own(110, 110);
  Report(kSecond, 105, 105);
  Connect(kSecond);
  Own(120, 120);
  EXPECT_EQ(HighWatermark(), 105);
  state_->SetMembers(members_, now_);
  EXPECT_EQ(HighWatermark(), 105);
  Report(kSecond, 90, 90);
  EXPECT_EQ(HighWatermark(), 105);
}

TEST_F(LeaderStateTest, ARefusedProposalIsRepeatedAfterAPause) {
  Lead({kLeader});
  Connect(kSecond);
  Report(kSecond, 100, 100);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kSecond}));
  state_->OnProposalRefused(PartitionEpoch(0), /*in_doubt=*/false, now_);
  EXPECT_EQ(Proposed(), Brokers());
  now_ += LeaderState::kRefusedPause;
  Report(kSecond, 100, 100);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kSecond}));
}

TEST_F(LeaderStateTest, ARefusedFollowerThatDoesNotSyncStopsToCount) {
  Lead({kLeader});
  Connect(kSecond);
  Report(kSecond, 100, 100);
  for (int attempt = 0; attempt < 2; ++attempt) {
    EXPECT_EQ(Proposed(), (Brokers{kLeader, kSecond}));
    Own(110, 110);
    Report(kSecond, 110, 100);
    EXPECT_EQ(HighWatermark(), 100);
    state_->OnProposalRefused(PartitionEpoch(0), /*in_doubt=*/false, now_);
    now_ += 2 * LeaderState::kJoiningMax;
  }
  EXPECT_EQ(HighWatermark(), 110);
  EXPECT_EQ(Proposed(), Brokers());
}

TEST_F(LeaderStateTest, ALateRefusalDoesNotConcernTheNextProposal) {
  Lead({kLeader, kThird});
  Connect(kSecond);
  Connect(kThird);
  Report(kSecond, 100, 100);
  Report(kThird, 100, 100);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kThird, kSecond}));
  Commit({kLeader});
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kSecond, kThird}));
  state_->OnProposalRefused(PartitionEpoch(0), /*in_doubt=*/false, now_);
  Own(110, 110);
  EXPECT_EQ(HighWatermark(), 100) << "the second proposal is still open";
}

TEST_F(LeaderStateTest, AFollowerMayJoinLongAfterTheLastRecord) {
  Lead({kLeader});
  Connect(kSecond);
  Report(kSecond, 100, 100);
  now_ += absl::Minutes(1);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kSecond}));
}

TEST_F(LeaderStateTest, AFollowerWithTrimmedRecordsDoesNotJoin) {
  Lead({kLeader});
  state_->OnOwnEnds({Offset(100), Offset(100), Offset(50)}, now_);
  Connect(kSecond);
  state_->OnFollowerEnds(kSecond, Ends(100, 100), now_);
  EXPECT_EQ(Proposed(), Brokers());
  state_->OnFollowerEnds(kSecond, {Offset(100), Offset(100), Offset(50)}, now_);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kSecond}));
}

TEST_F(LeaderStateTest, TrimmingWaitsForAllThatMayLeadNext) {
  const ReplicaEnds trimmed{Offset(100), Offset(100), Offset(50)};
  Lead({kLeader, kThird}, /*needed=*/2);
  Connect(kSecond);
  Connect(kThird);
  Report(kSecond, 100, 100);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kThird, kSecond}));
  state_->OnOwnEnds(trimmed, now_);
  state_->OnFollowerEnds(kThird, trimmed, now_);
  EXPECT_EQ(state_->LogStartOnAll(), Offset(0)) << "broker 2 is proposed";
  state_->OnFollowerEnds(kSecond, trimmed, now_);
  EXPECT_EQ(state_->LogStartOnAll(), Offset(50));
  Commit({kLeader});
  EXPECT_EQ(state_->LogStartOnAll(), Offset(0)) << "others are eligible";
}

TEST_F(LeaderStateTest, AProposalInDoubtCountsUntilAnotherOneIsCommitted) {
  Lead({kLeader});
  Connect(kSecond);
  Report(kSecond, 100, 100);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kSecond}));
  state_->OnProposalRefused(PartitionEpoch(0), /*in_doubt=*/true, now_);
  now_ += LeaderState::kRefusedPause;
  EXPECT_EQ(Proposed(), Brokers{kLeader}) << "the present members";
  Own(110, 110);
  EXPECT_EQ(HighWatermark(), 100);
  EXPECT_EQ(Proposed(), Brokers());
  state_->OnFollowerGone(kSecond, false, now_);
  Commit({kLeader});
  EXPECT_EQ(HighWatermark(), 110);
}

TEST_F(LeaderStateTest, AProposalInDoubtIsResolvedAfterAMemberHasReturned) {
  Lead({kLeader, kThird});
  Connect(kSecond);
  Connect(kThird);
  Report(kSecond, 100, 100);
  Report(kThird, 100, 100);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kThird, kSecond}));
  state_->OnProposalRefused(PartitionEpoch(0), /*in_doubt=*/true, now_);
  now_ += LeaderState::kRefusedPause;
  // Broker 3 prepares to stop, and then continues.
  Members stopping = members_;
  stopping.live.pop_back();
  state_->SetMembers(stopping, now_);
  EXPECT_EQ(Proposed(), Brokers());
  state_->SetMembers(members_, now_);
  EXPECT_EQ(Proposed(), (Brokers{kLeader, kThird}));
}

TEST_F(LeaderStateTest, OnlyAnInSyncReplicaWithTheWholeLogSucceeds) {
  Lead({kLeader, kSecond});
  Connect(kSecond);
  Connect(kThird);
  Own(110, 110);
  Report(kSecond, 109, 109);
  Report(kThird, 110, 110);
  EXPECT_FALSE(state_->ProposeSuccessor(kSecond).has_value());
  EXPECT_FALSE(state_->ProposeSuccessor(kThird).has_value());
  Report(kSecond, 110, 105);
  const auto proposal = state_->ProposeSuccessor(kSecond);
  ASSERT_TRUE(proposal.has_value());
  EXPECT_EQ(proposal->successor, kSecond);
}

TEST_F(LeaderStateTest, ReceiptsCountReplicas) {
  Lead({kLeader, kSecond});
  Connect(kSecond);
  Connect(kThird);
  Own(110, 110);
  Report(kSecond, 110, 104);
  Report(kThird, 110, 110);
  EXPECT_EQ(state_->ReplicasWith(Offset(104)), 3);
  EXPECT_EQ(state_->ReplicasWith(Offset(110)), 2);
  EXPECT_TRUE(state_->IsDurableOnAll(Offset(104)));
  EXPECT_FALSE(state_->IsDurableOnAll(Offset(105)));
}

TEST(CheckLeaderEpochTest, FencesBothWays) {
  const LeaderEpoch current(3);
  EXPECT_TRUE(CheckLeaderEpoch(current, std::nullopt).ok());
  EXPECT_TRUE(CheckLeaderEpoch(current, LeaderEpoch(3)).ok());
  EXPECT_EQ(CodeOf(CheckLeaderEpoch(current, LeaderEpoch(2))),
            ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(CodeOf(CheckLeaderEpoch(current, LeaderEpoch(4))),
            ErrorCode::kUnknownLeaderEpoch);
}

TEST_F(LeaderStateTest, ConnectionsThatBringNoRecordsDoNotKeepAFollowerInSync) {
  Lead({kLeader, kSecond});
  Connect(kSecond);
  Report(kSecond, 100, 100);
  Own(200, 200);
  // The stream stalls at a large packet, and the next one does so again.
  now_ += absl::Seconds(2);
  state_->OnFollowerGone(kSecond, /*failed=*/false, now_);
  Connect(kSecond);
  Report(kSecond, 100, 100);
  EXPECT_EQ(Proposed(), Brokers{});
  now_ += absl::Milliseconds(1100);
  EXPECT_EQ(Proposed(), Brokers{kLeader});
}

TEST_F(LeaderStateTest, NothingIsCommittedWhileAReplicaIsEligible) {
  members_.eligible = {kSecond};
  Lead({kLeader});
  Own(110, 110);
  EXPECT_EQ(Proposed(), Brokers()) << "the eligible replica may join";
  EXPECT_TRUE(state_->NeedsTick());
  now_ += LeaderState::kEligibleWaitMax;
  EXPECT_EQ(Proposed(), Brokers{kLeader});
  EXPECT_EQ(HighWatermark(), 100);
  members_.eligible.clear();
  Commit({kLeader});
  EXPECT_EQ(HighWatermark(), 110);
}

}  // namespace
}  // namespace barnabas::replica
