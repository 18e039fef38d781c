#include <gmock/gmock.h>

#include "tests/broker/remote/agent_fixture.h"

namespace barnabas::broker {
namespace {

using testing::HasSubstr;

using ChunkWitnessTest = AgentFixture;

TEST_F(ChunkWitnessTest, CommitsOneChunkAfterAnother) {
  ProduceAndRun(0);
  ProduceAndRun(1);
  EXPECT_EQ(RemoteEnd(), 10);
  EXPECT_EQ(Sent(uploads_), 4);
}

TEST_F(ChunkWitnessTest, ChecksNothingWhileItsProposalIsOpen) {
  faults_[2].delays_commits = true;
  ProduceAndRun(60);
  EXPECT_THAT(FindingsOf(1), HasSubstr("it waits for the controllers"));
  EXPECT_EQ(Sent(uploads_), 2);
}

TEST_F(ChunkWitnessTest, NamesAWrongObject) {
  faults_[1].damages_writes = true;
  ProduceAndRun(10);
  EXPECT_THAT(FindingsOf(1), HasSubstr("has wrong bytes"));
  EXPECT_EQ(RemoteEnd(), 0);
}

}  // namespace
}  // namespace barnabas::broker
