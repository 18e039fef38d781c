// Tests of a controller that meets brokers with metadata that it lacks.
#include "controller/service/history_guard.h"

#include <gtest/gtest.h>

#include "absl/time/clock.h"
#include "metadata/image/history.h"
#include "tests/controller/controller_fixture.h"
#include "tests/support/matchers.h"

namespace barnabas::controller {
namespace {

using ::barnabas::support::HasErrorCode;

class HistoryGuardTest : public ControllerFixture {
 protected:
  void SetUp() override {
    ControllerFixture::SetUp();
    Format();
    StartController();
  }

  absl::Status Register(const internal::v1::RegisterBroker& registration) {
    PlayedBroker broker(NewChannel());
    const auto response = broker.Register(registration);
    return response->has_failed() ? FromProto(response->failed())
                                  : absl::OkStatus();
  }

  // Repeats the attempt while the controller confirms its leadership.
  template <typename Attempt>
  absl::Status Finally(Attempt attempt) {
    const absl::Time deadline = absl::Now() + absl::Minutes(1);
    absl::Status status = attempt();
    while (CodeOf(status) == ErrorCode::kControllerNotAvailable &&
           absl::Now() < deadline) {
      status = attempt();
    }
    return status;
  }
};

TEST_F(HistoryGuardTest, GivesNoProducerIdsAfterABrokerHasShownLostEntries) {
  PlayedBroker broker(NewChannel());
  broker.Join(100);
  internal::v1::AllocateProducerIdsRequest request;
  request.set_broker_id(100);
  request.set_broker_epoch(broker.epoch());
  const auto allocate = [&] {
    return Call(&internal::v1::Controller::Stub::AllocateProducerIds, request)
        .status();
  };
  EXPECT_OK(allocate());
  request.mutable_origin()->mutable_position()->set_version(500);
  EXPECT_THAT(Finally(allocate), HasErrorCode(ErrorCode::kVersionMismatch));
  request.clear_origin();
  EXPECT_THAT(allocate(), HasErrorCode(ErrorCode::kVersionMismatch));
  EXPECT_THAT(Register(PlayedBroker::Registration(101, 1)),
              HasErrorCode(ErrorCode::kVersionMismatch));
}

TEST_F(HistoryGuardTest, RefusesAWriteOfABrokerWithNewerMetadata) {
  const auto write_at = [this](int64_t version) {
    internal::v1::MetadataHistory position;
    position.set_version(version);
    grpc::ClientContext context;
    SetDeadline(&context);
    context.AddMetadata(image::kPositionKey, position.SerializeAsString());
    v1::CreateTopicsRequest request;
    request.add_topics()->set_name("t");
    v1::CreateTopicsResponse response;
    return rpc::FromGrpc(v1::TopicAdmin::NewStub(NewChannel())
                             ->CreateTopics(&context, request, &response));
  };
  EXPECT_OK(write_at(1));
  EXPECT_THAT(write_at(500), HasErrorCode(ErrorCode::kControllerNotAvailable));
}

TEST_F(HistoryGuardTest, ACleanStopMarkerShowsALostRegistration) {
  ASSERT_OK(Register(PlayedBroker::Registration(100, 1)));
  auto again = PlayedBroker::Registration(100, 2);
  again.set_previous_epoch(500);
  EXPECT_THAT(Finally([&] { return Register(again); }),
              HasErrorCode(ErrorCode::kVersionMismatch));
}

TEST_F(HistoryGuardTest, RunningBrokersThatCallLateEndASuspension) {
  for (const int32_t id : {100, 101, 102}) {
    ASSERT_OK(Register(PlayedBroker::Registration(id, 1)));
  }
  StopController();
  StartController();
  auto wrong = PlayedBroker::Registration(102, 1);
  wrong.mutable_origin()->mutable_position()->set_version(500);
  ASSERT_THAT(Finally([&] { return Register(wrong); }),
              HasErrorCode(ErrorCode::kVersionMismatch));
  EXPECT_THAT(Register(PlayedBroker::Registration(100, 1)),
              HasErrorCode(ErrorCode::kVersionMismatch));
  // A broker that starts may have been restored too.
  EXPECT_THAT(Register(PlayedBroker::Registration(101, 2)),
              HasErrorCode(ErrorCode::kVersionMismatch));
  EXPECT_OK(Register(PlayedBroker::Registration(101, 1)));
  EXPECT_OK(Register(PlayedBroker::Registration(100, 1)));
  EXPECT_THAT(std::string(Register(wrong).message()),
              testing::HasSubstr("broker 102 is refused"));
}

TEST_F(HistoryGuardTest, AfterARestartOneBrokerWaitsForASecondOne) {
  ASSERT_OK(Register(PlayedBroker::Registration(100, 1)));
  ASSERT_OK(Register(PlayedBroker::Registration(101, 1)));
  StopController();
  StartController();
  auto first = PlayedBroker::Registration(100, 2);
  first.mutable_origin()->set_has_partitions(true);
  EXPECT_THAT(Register(first),
              HasErrorCode(ErrorCode::kControllerNotAvailable));
  ASSERT_OK(Register(PlayedBroker::Registration(101, 2)));
  EXPECT_OK(Register(first));
}

}  // namespace
}  // namespace barnabas::controller
