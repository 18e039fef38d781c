// The fixture of the tests of connections: one client of broker 1, and requests
// for the topic "t".
#ifndef BARNABAS_TESTS_BROKER_KAFKA_LISTENER_FIXTURE_H_
#define BARNABAS_TESTS_BROKER_KAFKA_LISTENER_FIXTURE_H_

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

#include "broker/kafka/api/record_apis.h"
#include "metadata/image/features.h"
#include "tests/broker/kafka/simulated_listener.h"
#include "tests/support/batches.h"

namespace barnabas::broker {

class ListenerTest : public testing::Test {
 protected:
  // The last versions that name topics.
  static constexpr kafka::Version kVersion = 12;

  explicit ListenerTest(int32_t brokers = 1, const std::string& flush = "os",
                        int32_t level = image::kKafkaLevel,
                        bool anonymous = true)
      : cluster_(/*seed=*/1, brokers,
                 {{"flush", flush}, {"max.message.bytes", "33554432"}}, level),
        listener_(&cluster_, 1, anonymous) {}

  template <typename Request>
  void Send(const Request& request, kafka::Version version = kVersion) {
    peer_->requests += FrameOf(request, version, ++sent_);
    listener_.Poll();
  }

  // Returns the next response, which must be that of the next request.
  template <typename Response, typename Request>
  Response Take(kafka::Version version = kVersion) {
    const std::string& bytes =
        kept_.emplace_back(peer_->TakeResponse().value_or(""));
    EXPECT_EQ(kafka::Reader(bytes).Int<int32_t>(), ++taken_);
    // An exception ends the test if there is no valid response.
    return ResponseOf<Response>(Request::kApi, version, bytes).value();
  }
  kafka::FetchResponse TakeFetch() {
    return Take<kafka::FetchResponse, kafka::FetchRequest>();
  }
  kafka::ProduceResponse::Partition TakeProduce() {
    return Take<kafka::ProduceResponse, kafka::ProduceRequest>()
        .responses.at(0)
        .partition_responses.at(0);
  }

  // `batch` must outlive the result.
  static kafka::ProduceRequest ProduceOf(const std::string& batch,
                                         const std::string& topic = "t",
                                         int32_t partition = 0) {
    return {.acks = -1,
            .timeout_ms = 5000,
            .topic_data = {
                {.name = topic,
                 .partition_data = {{partition, kafka::Records{batch}}}}}};
  }
  static kafka::FetchRequest FetchOf(int64_t offset, int32_t wait_ms = 0) {
    return {.max_wait_ms = wait_ms,
            .min_bytes = 1,
            .topics = {{.topic = "t",
                        .partitions = {{.fetch_offset = offset,
                                        .partition_max_bytes = kMiB}}}}};
  }
  static std::string BatchWith(size_t value_bytes) {
    return support::BatchOf(
        {{1000, std::nullopt, std::string(value_bytes, 'v'), {}}});
  }

  // Appends a batch through another connection.
  void Append(const std::string& batch, const std::string& topic = "t",
              int32_t partition = 0) {
    SimulatedPeer& producer = listener_.Connect();
    producer.requests =
        FrameOf(ProduceOf(batch, topic, partition), kVersion, 1);
    listener_.RunFor(absl::Milliseconds(20));
  }
  void Tick(int seconds) {
    listener_.OnLoop([&] {
      for (int i = 0; i < seconds; ++i) peer_->connection->Tick();
    });
  }

  CopyingCluster cluster_;
  SimulatedListener listener_;
  SimulatedPeer* peer_ = &listener_.Connect();
  int32_t sent_ = 0;
  int32_t taken_ = 0;
  std::deque<std::string> kept_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_TESTS_BROKER_KAFKA_LISTENER_FIXTURE_H_
