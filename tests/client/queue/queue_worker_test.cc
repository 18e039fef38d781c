// Tests of QueueWorker and of QueueAdmin::Settle with scripted brokers.
#include "client/queue/queue_worker.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/admin/queue_admin.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/types/error.h"
#include "tests/client/queue/queue_fixture.h"
#include "tests/support/matchers.h"

namespace barnabas::client {
namespace {

using support::HasErrorCode;
using testing::Contains;
using testing::ElementsAre;
using testing::Not;

class QueueWorkerTest : public QueueTest {
 protected:
  QueueWorkerTest() {
    options_.client = client_;
    options_.queue = "q";
    options_.receive_wait = absl::Milliseconds(20);
    options_.on_error = [this](const absl::Status&) { ++errors_; };
    options_.on_lease_lost = [this](const QueueJob& job, const absl::Status&) {
      Change([&] { lost_.push_back(absl::StrCat(job.record().offset())); });
    };
  }

  std::unique_ptr<QueueWorker> Start(int records,
                                     QueueWorker::Function handler) {
    Change([&] { script_.available = records; });
    return QueueWorker::Create(options_, std::move(handler)).value();
  }
  // A handler that accepts after `open_` is set.
  QueueWorker::Function Gated() {
    return [this](const QueueJob&) {
      Change([this] { ++begun_; });
      EXPECT_TRUE(Eventually([this] { return open_; }));
      return Settlement::Accept();
    };
  }
  bool EventuallySettled(const std::string& text, int times = 1) {
    return Eventually([&] {
      return std::count(script_.settled.begin(), script_.settled.end(), text) >=
             times;
    });
  }

  static Settlement AcceptAll(const QueueJob&) { return Settlement::Accept(); }

  QueueWorkerOptions options_;
  std::atomic<int> errors_ = 0;
  // Guarded by the lock of the script.
  std::vector<std::string> lost_;
  int begun_ = 0;
  bool open_ = false;
};

TEST_F(QueueWorkerTest, SettlesEachRecordOnceWithTheResultOfItsHandler) {
  options_.handlers = 4;
  options_.prefetch = 100;
  std::atomic<int> handled = 0;
  const auto worker = Start(3000, [&](const QueueJob& job) {
    if (++handled == 3000) Change([this] { open_ = true; });
    if (job.record().offset() == 7) return Settlement::Reject("bad");
    if (job.record().offset() == 8) return Settlement::Release();
    return Settlement::Accept();
  });
  ASSERT_TRUE(Eventually([this] { return open_; }));
  ASSERT_OK(worker->Stop());
  EXPECT_EQ(handled, 3000);
  EXPECT_EQ(worker->facts().records.accepted, 2998);
  EXPECT_TRUE(EventuallySettled("7 REJECT"));
  EXPECT_TRUE(EventuallySettled("8 RELEASE"));
}

TEST_F(QueueWorkerTest, ExtendsLeasesAndReceivesOnlyForFreeHandlers) {
  options_.handlers = 3;
  const auto worker = Start(10, Gated());
  ASSERT_TRUE(EventuallySettled("2 EXTEND", 2));
  Change([this] {
    EXPECT_THAT(script_.records_asked, ElementsAre(3));
    open_ = true;
  });
  EXPECT_TRUE(EventuallySettled("9 ACCEPT"));
}

TEST_F(QueueWorkerTest, StopReturnsUnusedRecordsAndAwaitsTheHandler) {
  options_.prefetch = 2;
  const auto worker = Start(10, Gated());
  ASSERT_TRUE(Eventually([this] { return begun_ == 1; }));
  worker->RequestStop();
  EXPECT_TRUE(EventuallySettled("1 RETURN"));
  EXPECT_TRUE(EventuallySettled("2 RETURN"));
  Change([this] { open_ = true; });
  ASSERT_OK(worker->Stop());
  Change([this] {
    EXPECT_THAT(script_.settled, Contains("0 ACCEPT"));
    EXPECT_EQ(script_.delivered, 3);
  });
}

TEST_F(QueueWorkerTest, StopReturnsTheRecordsOfAWaitingCall) {
  options_.receive_wait = kPatience;
  const auto worker = Start(0, AcceptAll);
  ASSERT_TRUE(Eventually([this] { return !script_.records_asked.empty(); }));
  worker->RequestStop();
  Change([this] { script_.available = 1; });
  ASSERT_OK(worker->Stop());
  Change([this] { EXPECT_THAT(script_.settled, ElementsAre("0 RETURN")); });
}

TEST_F(QueueWorkerTest, SettlesThroughAnotherBrokerIfOneHangs) {
  script_.hang_at_settle = true;
  const auto worker = Start(1, Gated());
  ASSERT_TRUE(EventuallySettled("0 EXTEND"));
  worker->RequestStop();
  Change([this] { open_ = true; });
  ASSERT_OK(worker->Stop());
  EXPECT_EQ(worker->facts().records.accepted, 1);
  EXPECT_GT(errors_, 0);
}

TEST_F(QueueWorkerTest, KeepsReceivingAfterTemporaryErrors) {
  script_.receive_error = MakeError(ErrorCode::kShuttingDown, "scripted");
  const auto worker = Start(0, AcceptAll);
  ASSERT_TRUE(Eventually([this] { return script_.records_asked.size() > 3; }));
  Change([this] {
    script_.receive_error = absl::OkStatus();
    script_.available = 1;
  });
  EXPECT_TRUE(EventuallySettled("0 ACCEPT"));
  EXPECT_OK(worker->Stop());
}

TEST_F(QueueWorkerTest, EmptyResponsesDoNotShortenTheTimeOfReceive) {
  Change([this] { script_.time_out_receive = true; });
  const auto worker = Start(0, AcceptAll);
  // The records of the first call would return only after their lease.
  EXPECT_TRUE(Eventually([this] {
    return script_.records_asked.size() >= 3 &&
           script_.receive_time > absl::Seconds(4);
  }));
}

TEST_F(QueueWorkerTest, AnUnknownQueueStopsTheWorker) {
  script_.receive_error = MakeError(ErrorCode::kUnknownQueue, "scripted");
  const auto worker = Start(0, AcceptAll);
  ASSERT_TRUE(worker->WaitFor(kPatience));
  EXPECT_THAT(worker->Stop(), HasErrorCode(ErrorCode::kUnknownQueue));
}

TEST_F(QueueWorkerTest, MalformedDeliveriesStopTheWorker) {
  script_.appended_bytes = "\xff";
  const auto worker = Start(1, AcceptAll);
  ASSERT_TRUE(worker->WaitFor(kPatience));
  EXPECT_THAT(worker->Stop(), HasErrorCode(ErrorCode::kProtocolError));
  EXPECT_EQ(worker->facts().records.received, 0);
}

TEST_F(QueueWorkerTest, ReportsALostLeaseToTheCallbackAndToTheHandler) {
  script_.settle_error = [](const v1::Settlement&) {
    return MakeError(ErrorCode::kLeaseLost, "scripted");
  };
  const auto worker = Start(1, [this](const QueueJob& job) {
    EXPECT_TRUE(Eventually([this] { return !lost_.empty(); }));
    EXPECT_TRUE(job.lease_lost());
    return Settlement::Accept();
  });
  ASSERT_TRUE(Eventually([this] { return !lost_.empty(); }));
  ASSERT_OK(worker->Stop());
  EXPECT_THAT(lost_, ElementsAre("0"));
  Change([this] { EXPECT_THAT(script_.settled, Not(Contains("0 ACCEPT"))); });
}

TEST_F(QueueWorkerTest, StopFailsIfASettlementStaysUnanswered) {
  options_.client.request_timeout = absl::Seconds(1);
  script_.settle_error = [](const v1::Settlement&) {
    return MakeError(ErrorCode::kNotLeader, "scripted");
  };
  const auto worker = Start(1, Gated());
  ASSERT_TRUE(Eventually([this] { return begun_ == 1; }));
  worker->RequestStop();
  Change([this] { open_ = true; });
  EXPECT_FALSE(worker->Stop().ok());
  EXPECT_THAT(lost_, ElementsAre("0"));
}

TEST_F(QueueWorkerTest, RefusesInvalidOptions) {
  std::vector<QueueWorkerOptions> wrong(6, options_);
  wrong[0].queue = "";
  wrong[1].handlers = 0;
  wrong[2].prefetch = -1;
  wrong[3].lease = absl::Milliseconds(999);
  wrong[4].worker_name = "\xff";
  wrong[5].receive_wait = absl::ZeroDuration();
  for (const QueueWorkerOptions& options : wrong) {
    EXPECT_THAT(QueueWorker::Create(options, AcceptAll).status(),
                HasErrorCode(ErrorCode::kInvalidRequest));
  }
}

TEST_F(QueueTest, AdminRepeatsOnlyTheSettlementsWithTemporaryErrors) {
  script_.settle_error = [this](const v1::Settlement& one) {
    if (one.token() == "0") return MakeError(ErrorCode::kLeaseLost, "scripted");
    return script_.settled.size() < 3
               ? MakeError(ErrorCode::kNotLeader, "scripted")
               : absl::OkStatus();
  };
  v1::SettleRequest request;
  for (int i = 0; i < 2; ++i) {
    v1::Settlement* settlement = request.add_settlements();
    settlement->set_token(absl::StrCat(i));
    settlement->add_offsets(i);
    settlement->set_action(v1::SETTLE_ACTION_ACCEPT);
  }
  ASSERT_OK_AND_ASSIGN(const auto reply, QueueAdmin(client_).Settle(request));
  EXPECT_EQ(reply.results(0).error().code(), v1::ERROR_CODE_LEASE_LOST);
  EXPECT_FALSE(reply.results(1).has_error());
  Change([this] {
    EXPECT_THAT(script_.settled,
                ElementsAre("0 ACCEPT", "1 ACCEPT", "1 ACCEPT", "1 ACCEPT"));
  });
}

TEST_F(QueueTest, AdminRepeatsOnlyTheRecordsWithTemporaryErrors) {
  script_.record_error = [this](int64_t offset) {
    if (offset == 0) return MakeError(ErrorCode::kLeaseLost, "scripted");
    return offset == 2 && script_.settled.size() < 4
               ? MakeError(ErrorCode::kNotLeader, "scripted")
               : absl::OkStatus();
  };
  v1::SettleRequest request;
  v1::Settlement* settlement = request.add_settlements();
  settlement->set_action(v1::SETTLE_ACTION_ACCEPT);
  for (int i = 0; i < 3; ++i) settlement->add_offsets(i);
  ASSERT_OK_AND_ASSIGN(const auto reply, QueueAdmin(client_).Settle(request));
  ASSERT_EQ(reply.results(0).unsettled_size(), 1);
  EXPECT_EQ(reply.results(0).unsettled(0).offset(), 0);
  Change([this] {
    EXPECT_THAT(script_.settled, ElementsAre("0 ACCEPT", "1 ACCEPT", "2 ACCEPT",
                                             "2 ACCEPT", "2 ACCEPT"));
  });
}

}  // namespace
}  // namespace barnabas::client
