// The program that tests/bench/relay measures with.
//
//   relay_client ENDPOINT TOPIC RECORDS CALLS SECONDS
//
// It keeps CALLS structured Produce calls in progress, each with RECORDS
// records of 100 bytes for partition 0. It prints the records per second, and
// whether the calls were relayed.
#include <atomic>
#include <cstdint>
#include <iostream>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/synchronization/blocking_counter.h"
#include "barnabas/v1/producer.grpc.pb.h"
#include "client/rpc/channel_pool.h"
#include "client/rpc/unary_call.h"
#include "glog/logging.h"
#include "storage/env/lock_checks.h"
#include "storage/env/system_clock.h"

namespace barnabas {
namespace {

class ProduceLoad {
 public:
  ProduceLoad(const std::string& endpoint, const std::string& topic,
              int records, int calls)
      : stub_(channels_.Get(endpoint)), calls_(calls), running_(calls) {
    v1::ProduceBatch* batch = request_.add_batches();
    batch->mutable_topic()->set_name(topic);
    batch->set_partition(0);
    for (int i = 0; i < records; ++i)
      batch->mutable_structured()->add_records()->set_value(
          std::string(100, 'x'));
  }

  void Run(absl::Duration time) {
    const absl::Duration begin = clock_.Monotonic();
    until_ = begin + time;
    for (int i = 0; i < calls_; ++i) Call();
    running_.Wait();
    std::cout << static_cast<double>(records_) /
                     absl::ToDoubleSeconds(clock_.Monotonic() - begin)
              << (relayed_ ? " relayed\n" : " direct\n");
  }

 private:
  void Call() {
    rpc::CallUnary<v1::ProduceResponse>(
        {.wait_for_ready = true}, request_,
        [this](auto... arguments) { stub_.async()->Produce(arguments...); },
        [this](absl::StatusOr<v1::ProduceResponse> response) {
          CHECK(response.ok()) << response.status();
          const v1::ProduceResult& result = response->results(0);
          CHECK(!result.has_error()) << result.error().message();
          records_ += result.last_offset() - result.base_offset() + 1;
          relayed_ = result.relayed();
          if (clock_.Monotonic() < until_) return Call();
          running_.DecrementCount();
        });
  }

  const env::SystemClock clock_;
  rpc::ChannelPool channels_{"relay-client"};
  v1::Producer::Stub stub_;
  const int calls_;
  v1::ProduceRequest request_;

  absl::Duration until_;
  absl::BlockingCounter running_;
  std::atomic<int64_t> records_ = 0;
  std::atomic<bool> relayed_ = false;
};

}  // namespace
}  // namespace barnabas

int main(int count, char** words) {
  int records = 0;
  int calls = 0;
  double seconds = 0;
  if (count != 6 || !absl::SimpleAtoi(words[3], &records) ||
      !absl::SimpleAtoi(words[4], &calls) ||
      !absl::SimpleAtod(words[5], &seconds) || records < 1 || calls < 1) {
    std::cerr << "usage: relay_client ENDPOINT TOPIC RECORDS CALLS SECONDS\n";
    return 2;
  }
  barnabas::env::StopLockChecks();
  barnabas::ProduceLoad(words[1], words[2], records, calls)
      .Run(absl::Seconds(seconds));
  return 0;
}
