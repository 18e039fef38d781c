// QueueTest: two brokers in the process of the test, which share one queue.
#ifndef BARNABAS_TESTS_CLIENT_QUEUE_QUEUE_FIXTURE_H_
#define BARNABAS_TESTS_CLIENT_QUEUE_QUEUE_FIXTURE_H_

#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "barnabas/v1/discovery.grpc.pb.h"
#include "barnabas/v1/queues.grpc.pb.h"
#include "client/client_options.h"
#include "client/rpc/status_bridge.h"
#include "gtest/gtest.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::client {

// What the brokers do, and what they have seen. Records are numbered from 0,
// and the number is their offset.
struct QueueScript {
  // The number of records that Receive may still deliver.
  int available = 0;
  int delivered = 0;
  absl::Status receive_error;
  // The next Receive ends as if its deadline had passed.
  bool time_out_receive = false;
  // They follow the records of each response.
  std::string appended_bytes;
  // The error of each settlement. May be empty.
  std::function<absl::Status(const v1::Settlement&)> settle_error;
  // The error of each record of a settlement. May be empty.
  std::function<absl::Status(int64_t offset)> record_error;
  // The broker that gets the next Settle answers no call from then on.
  bool hang_at_settle = false;
  const void* silent_broker = nullptr;
  bool ended = false;

  std::vector<int> records_asked;
  // The time that the last Receive had until its deadline.
  absl::Duration receive_time;
  // For example "0 ACCEPT", for each record of an answered settlement.
  std::vector<std::string> settled;

  absl::Mutex mutex;
};

class QueueScriptBroker final : public v1::Queues::Service {
 public:
  explicit QueueScriptBroker(QueueScript* script) : script_(*script) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(),
                             &port_);
    builder.RegisterService(this);
    builder.RegisterService(&discovery_);
    server_ = builder.BuildAndStart();
  }

  std::string endpoint() const { return absl::StrCat("127.0.0.1:", port_); }

  grpc::Status Receive(grpc::ServerContext* context,
                       const v1::ReceiveRequest* request,
                       v1::ReceiveResponse* response) override {
    const absl::MutexLock lock(&script_.mutex);
    if (script_.silent_broker == this) return Hang();
    script_.records_asked.push_back(request->records_max());
    script_.receive_time = absl::FromChrono(context->deadline()) - absl::Now();
    if (std::exchange(script_.time_out_receive, false))
      return grpc::Status(grpc::StatusCode::DEADLINE_EXCEEDED, "scripted");
    const auto ready = [this] {
      return script_.available > 0 || !script_.receive_error.ok();
    };
    script_.mutex.AwaitWithTimeout(absl::Condition(&ready),
                                   absl::Milliseconds(request->wait_ms()));
    v1::PackedDeliveries& packed = *response->mutable_packed();
    v1::RecordBatch batch;
    while (script_.available > 0 &&
           batch.records_size() < request->records_max()) {
      --script_.available;
      batch.add_records()->set_offset(script_.delivered++);
      packed.add_delivery_counts(1);
    }
    packed.set_lease_ms(1000);
    packed.set_records(batch.SerializeAsString() + script_.appended_bytes);
    return rpc::ToGrpc(script_.receive_error);
  }

  grpc::Status Settle(grpc::ServerContext*, const v1::SettleRequest* request,
                      v1::SettleResponse* response) override {
    const absl::MutexLock lock(&script_.mutex);
    if (std::exchange(script_.hang_at_settle, false))
      script_.silent_broker = this;
    if (script_.silent_broker == this) return Hang();
    for (const v1::Settlement& one : request->settlements()) {
      v1::SettlementResult* result = response->add_results();
      const absl::Status error =
          script_.settle_error ? script_.settle_error(one) : absl::OkStatus();
      if (!error.ok()) *result->mutable_error() = ToProto(error);
      for (const int64_t offset : one.offsets()) {
        const absl::Status own = script_.record_error
                                     ? script_.record_error(offset)
                                     : absl::OkStatus();
        if (!own.ok()) {
          v1::UnsettledRecord* record = result->add_unsettled();
          record->set_offset(offset);
          *record->mutable_error() = ToProto(own);
        }
        script_.settled.push_back(
            absl::StrCat(offset, " ",
                         v1::SettleAction_Name(one.action())
                             .substr(sizeof("SETTLE_ACTION"))));
      }
    }
    return grpc::Status::OK;
  }

 private:
  // Names no broker, so clients use their first addresses.
  class EmptyDiscovery final : public v1::Discovery::Service {
    grpc::Status DescribeCluster(grpc::ServerContext*,
                                 const v1::DescribeClusterRequest*,
                                 v1::DescribeClusterResponse*) override {
      return grpc::Status::OK;
    }
  };

  grpc::Status Hang() ABSL_EXCLUSIVE_LOCKS_REQUIRED(script_.mutex) {
    script_.mutex.Await(absl::Condition(&script_.ended));
    return grpc::Status::CANCELLED;
  }

  QueueScript& script_;
  EmptyDiscovery discovery_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

class QueueTest : public testing::Test {
 protected:
  static constexpr absl::Duration kPatience = absl::Seconds(30);

  QueueTest() {
    client_.bootstrap = {first_.endpoint(), second_.endpoint()};
    client_.backoff_first = absl::Milliseconds(1);
  }
  ~QueueTest() override {
    Change([this] { script_.ended = true; });
  }

  // Both call their function with the lock of the script.
  void Change(const std::function<void()>& change) {
    const absl::MutexLock lock(&script_.mutex);
    change();
  }
  bool Eventually(const std::function<bool()>& condition) {
    const absl::MutexLock lock(&script_.mutex);
    return script_.mutex.AwaitWithTimeout(absl::Condition(&condition),
                                          kPatience);
  }

  QueueScript script_;
  QueueScriptBroker first_{&script_};
  QueueScriptBroker second_{&script_};
  ClientOptions client_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_TESTS_CLIENT_QUEUE_QUEUE_FIXTURE_H_
