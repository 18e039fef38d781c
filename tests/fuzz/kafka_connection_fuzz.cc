// Fuzzes whole connections of Kafka's protocol, up to the logs and the groups.
//
// The input chooses the steps of two clients: a request of any API and version
// with values from the input, the same with a changed byte, arbitrary bytes,
// waiting, and the sizes of transfers. As long as a client has sent only
// well-formed requests, it stays connected and gets one valid response to each,
// in order. In the end no memory is held.
#include <glog/logging.h>

#include <array>
#include <bit>
#include <deque>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/group_apis.h"
#include "broker/kafka/api/record_apis.h"
#include "metadata/image/features.h"
#include "proto/kafka/security_messages.h"
#include "proto/kafka/share_messages.h"
#include "proto/kafka/transaction_messages.h"
#include "proto/types/offsets_topic.h"
#include "tests/broker/kafka/simulated_listener.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/support/batches.h"

namespace barnabas::fuzz {
namespace {

constexpr int kStepsMax = 40;
constexpr std::string_view kKnownTexts[] = {"t",
                                            "g",
                                            "",
                                            "consumer",
                                            "range",
                                            "__consumer_offsets",
                                            "retention.ms",
                                            "cleanup.policy",
                                            "1",
                                            "\xff"};

// What the broker has last given to a client.
struct Known {
  std::string member;
  int64_t producer_id = 0;
  int16_t epoch = 0;
};

// Gives every field a value from the input. Small numbers and known names are
// the most likely ones.
class Filler {
 public:
  Filler(FuzzInput* input, kafka::Version version, Known known)
      : input_(input), version_(version), known_(std::move(known)) {}

  template <typename T>
  void operator()(std::string_view name, T& value,
                  const kafka::FieldRule& rule) {
    if (!rule.Covers(version_)) return;
    // Otherwise no request would get past the coordinator of a transaction.
    if constexpr (std::is_integral_v<T>) {
      const bool id = name.ends_with("producer_id");
      if (IsTransactional() && (id || name.ends_with("producer_epoch")) &&
          Byte() % 4 != 3) {
        value = static_cast<T>(id ? known_.producer_id : known_.epoch);
        return;
      }
    }
    if constexpr (kafka::kIsOptional<T>) {
      value.reset();
      if (Byte() % 2 == 0 || version_ < rule.null_since) Fill(value.emplace());
    } else {
      Fill(value);
    }
  }

 private:
  uint8_t Byte() { return input_->Number<uint8_t>(); }
  bool IsTransactional() const {
    return IsTransactionalProducer(ProducerId(known_.producer_id));
  }

  template <typename T>
  void Fill(T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      value = Byte() % 2 == 1;
    } else if constexpr (std::is_integral_v<T>) {
      constexpr int64_t kUsual[] = {0, 1, -1, 2, -2, 5000, 100'000};
      const size_t choice = Byte() % (std::size(kUsual) + 1);
      value = choice < std::size(kUsual) ? static_cast<T>(kUsual[choice])
                                         : input_->Number<T>();
    } else if constexpr (std::is_same_v<T, double>) {
      value = std::bit_cast<double>(input_->Number<uint64_t>());
    } else if constexpr (std::is_same_v<T, Uuid>) {
      value = Byte() % 2 == 0 ? image::TestId(1 + Byte() % 3) : Uuid();
    } else if constexpr (std::is_same_v<T, std::string>) {
      value = Text();
    } else if constexpr (std::is_same_v<T, kafka::Records>) {
      value.bytes = batches_.emplace_back(Batch());
    } else if constexpr (kafka::kIsVector<T>) {
      value.resize((Byte() + 1) % 4);
      for (auto& element : value) Fill(element);
    } else {
      value.Fields(*this);
    }
  }

  std::string Text() {
    const size_t choice = Byte() % (std::size(kKnownTexts) + 3);
    if (choice < std::size(kKnownTexts))
      return std::string(kKnownTexts[choice]);
    if (choice == std::size(kKnownTexts)) return known_.member;
    if (choice == std::size(kKnownTexts) + 1)
      return std::string(INT16_MAX, static_cast<char>('a' + Byte()));
    return std::string(input_->Text(40));
  }

  // A valid batch, perhaps with a changed byte under a valid checksum.
  std::string Batch() {
    record::BatchProducer producer;
    if (Byte() % 2 == 1)
      producer = {ProducerId(Byte() % 2),
                  ProducerEpoch(static_cast<int16_t>(Byte() % 2)), Byte() % 4};
    if (IsTransactional() && Byte() % 4 != 3)
      producer = {ProducerId(known_.producer_id), ProducerEpoch(known_.epoch),
                  Byte() % 2};
    std::string batch = support::SimpleBatch(1 + Byte() % 3, 1000, producer);
    if (const size_t at = Byte(); at > 0 && at < batch.size()) {
      batch[at] = static_cast<char>(Byte());
      support::Reseal(support::HeaderOf(batch), &batch);
    }
    return batch;
  }

  FuzzInput* const input_;
  const kafka::Version version_;
  const Known known_;
  std::deque<std::string> batches_;
};

struct Client;

// A request that has no response yet.
struct Expected {
  const kafka::Api* api = nullptr;
  kafka::Version version = 0;
  int32_t correlation_id = 0;
  bool (*decode)(Client& client, kafka::Version version,
                 std::string_view bytes) = nullptr;
};

struct Client {
  broker::SimulatedPeer* peer = nullptr;
  std::deque<Expected> expected = {};
  int32_t sent = 0;
  // It has sent nothing that permits the broker to close the connection.
  bool well_behaved = true;
  Known known = {};
};

template <typename Request, typename Response>
void SendRequest(FuzzInput& input, Client& client) {
  constexpr const kafka::Api& kApi = Request::kApi;
  const auto version = static_cast<kafka::Version>(
      kApi.oldest + input.Number<uint8_t>() % (kApi.newest - kApi.oldest + 1));
  Filler filler(&input, version, client.known);
  Request request;
  request.Fields(filler);
  const std::string frame = broker::FrameOf(request, version, ++client.sent);
  if (frame.empty()) Die("every generated request can be encoded");
  client.peer->requests += frame;
  if constexpr (std::is_same_v<Request, kafka::ProduceRequest>) {
    if (request.acks == 0) client.well_behaved = false;
  }
  client.expected.push_back(
      {&kApi, version, client.sent,
       [](Client& receiver, kafka::Version format, std::string_view bytes) {
         const auto response =
             broker::ResponseOf<Response>(Request::kApi, format, bytes);
         if constexpr (std::is_same_v<Response, kafka::JoinGroupResponse>) {
           if (response.has_value())
             receiver.known.member = response->member_id;
         }
         if constexpr (requires { response->producer_epoch; }) {
           if (response.has_value() && response->producer_id >= 0)
             receiver.known = {receiver.known.member, response->producer_id,
                               response->producer_epoch};
         }
         return response.has_value();
       }});
}

#define SENDER(name) SendRequest<kafka::name##Request, kafka::name##Response>
constexpr void (*kSenders[])(FuzzInput&, Client&) = {
    SENDER(AlterConfigs),
    SENDER(AlterPartitionReassignments),
    SENDER(ApiVersions),
    SENDER(ConsumerGroupDescribe),
    SENDER(ConsumerGroupHeartbeat),
    SENDER(CreateAcls),
    SENDER(CreatePartitions),
    SENDER(CreateTopics),
    SENDER(DeleteAcls),
    SENDER(DeleteGroups),
    SENDER(DeleteRecords),
    SENDER(DeleteTopics),
    SENDER(DescribeAcls),
    SENDER(DescribeCluster),
    SENDER(DescribeConfigs),
    SENDER(DescribeGroups),
    SENDER(DescribeLogDirs),
    SENDER(ElectLeaders),
    SENDER(Fetch),
    SENDER(FindCoordinator),
    SENDER(Heartbeat),
    SENDER(IncrementalAlterConfigs),
    SENDER(InitProducerId),
    SENDER(JoinGroup),
    SENDER(LeaveGroup),
    SENDER(ListGroups),
    SENDER(ListOffsets),
    SENDER(ListPartitionReassignments),
    SENDER(Metadata),
    SENDER(OffsetCommit),
    SENDER(OffsetDelete),
    SENDER(OffsetFetch),
    SENDER(OffsetForLeaderEpoch),
    SENDER(Produce),
    SENDER(SaslHandshake),
    SENDER(SyncGroup),
    SENDER(AlterReplicaLogDirs),
    SENDER(DescribeQuorum),
    SENDER(DescribeTopicPartitions),
    SENDER(ListConfigResources),
};
// Their actions follow all others, so that the corpus keeps its meaning.
constexpr void (*kLaterSenders[])(FuzzInput&, Client&) = {
    SENDER(AddPartitionsToTxn),
    SENDER(AddOffsetsToTxn),
    SENDER(EndTxn),
    SENDER(WriteTxnMarkers),
    SENDER(TxnOffsetCommit),
    SENDER(DescribeProducers),
    SENDER(DescribeTransactions),
    SENDER(ListTransactions),
    SENDER(SaslAuthenticate),
    SENDER(DescribeClientQuotas),
    SENDER(AlterClientQuotas),
    SENDER(DescribeUserScramCredentials),
    SENDER(AlterUserScramCredentials),
    SENDER(ShareGroupHeartbeat),
    SENDER(ShareGroupDescribe),
    SENDER(ShareFetch),
    SENDER(ShareAcknowledge),
    SENDER(DescribeShareGroupOffsets),
    SENDER(AlterShareGroupOffsets),
    SENDER(DeleteShareGroupOffsets),
};
#undef SENDER

void CheckResponses(Client& client) {
  if (!client.well_behaved) return;
  if (client.peer->closed)
    Die("well-formed requests do not close a connection");
  while (const std::optional<std::string> bytes = client.peer->TakeResponse()) {
    if (client.expected.empty()) Die("every response has a request");
    const Expected expected = client.expected.front();
    client.expected.pop_front();
    if (kafka::Reader(*bytes).Int<int32_t>() != expected.correlation_id)
      Die("responses have the order of the requests");
    if (!expected.decode(client, expected.version, *bytes))
      Die("a response is well-formed");
  }
}

// Kafka's handlers rely on the number of partitions of an internal topic, but
// opening all logs would take most of the time of an input. Broker 1 therefore
// has only the partitions of three known names. Broker 2 does not run.
std::vector<std::vector<int32_t>> InternalReplicas(int32_t partitions) {
  std::vector<std::vector<int32_t>> replicas(partitions, {2});
  for (const std::string_view name : {"t", "g", ""})
    replicas[OffsetsPartitionOf(name, partitions).value()] = {1};
  return replicas;
}

void RunConnections(FuzzInput input) {
  const auto setup = input.Number<uint8_t>();
  broker::CopyingCluster cluster(
      /*seed=*/1, /*brokers=*/1, {},
      setup % 32 >= 16  ? image::kQueuesLevel
      : setup % 16 >= 8 ? image::kAccessLevel
      : setup % 8 >= 4  ? image::kTransactionsLevel
                        : image::kKafkaLevel);
  broker::SimulatedListener listener(&cluster, 1);
  if (setup % 2 == 1) {
    cluster.builder().Broker(2);
    if (setup % 8 >= 4) {
      // Unlike "t", its partition knows the coordinator.
      cluster.builder().Topic("g", {{1}});
      cluster.builder().Topic(kTransactionsTopic,
                              InternalReplicas(kTransactionPartitions));
    }
    cluster.builder().Topic(kOffsetsTopic,
                            InternalReplicas(kOffsetsPartitions));
    listener.ApplyMetadata();
  }
  std::array<Client, 2> clients = {Client{&listener.Connect()},
                                   Client{&listener.Connect()}};
  for (int step = 0; step < kStepsMax && !input.Empty(); ++step) {
    const auto choice = input.Number<uint8_t>();
    Client& client = clients[choice / 128];
    broker::SimulatedPeer& peer = *client.peer;
    constexpr size_t kOthers = std::size(kSenders) + 5;
    const size_t action = choice % 128 % (kOthers + std::size(kLaterSenders));
    if (action >= kOthers) {
      kLaterSenders[action - kOthers](input, client);
    } else if (action < std::size(kSenders)) {
      kSenders[action](input, client);
    } else if (action == std::size(kSenders)) {
      kSenders[input.Below(std::size(kSenders))](input, client);
      peer.requests[input.Below(peer.requests.size())] = input.Number<char>();
      client.well_behaved = false;
    } else if (action == std::size(kSenders) + 1) {
      peer.requests += input.Text(200);
      client.well_behaved = false;
    } else if (action == std::size(kSenders) + 2) {
      listener.RunFor(absl::Milliseconds(2 * input.Number<uint8_t>()));
    } else if (action == std::size(kSenders) + 3) {
      peer.receive_max = 50 + input.Number<uint8_t>();
      peer.room = input.Number<uint8_t>();
    } else {
      peer.ended = true;
      client.well_behaved = false;
    }
    listener.Poll();
    for (Client& each : clients) CheckResponses(each);
  }
  for (Client& client : clients) {
    client.peer->room = SIZE_MAX;
    // A request of share groups waits up to 30 s, and no other one for more
    // than the 10 s of WriteTxnMarkers.
    for (int rounds = 0; client.well_behaved && !client.expected.empty();) {
      const std::string_view api = client.expected.front().api->name;
      const size_t open = client.expected.size();
      listener.RunFor(absl::Milliseconds(rounds == 0 ? 20 : 1000));
      CheckResponses(client);
      if (client.expected.size() < open) {
        rounds = 0;
      } else if (api == "Fetch" || api == "JoinGroup" || api == "SyncGroup") {
        break;
      } else if (++rounds > (api.find("Share") != api.npos ? 32 : 12)) {
        Die("every request is answered");
      }
    }
  }
  listener.OnLoop([&] {
    for (Client& client : clients) client.peer->connection->Close();
  });
  if (listener.budget().held_bytes() != 0)
    Die("closed connections hold no memory");
  if (listener.forwarded_invalid())
    Die("a controller can parse every forwarded request");
}

}  // namespace
}  // namespace barnabas::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  FLAGS_minloglevel = google::GLOG_FATAL;
  barnabas::fuzz::RunConnections({data, size});
  return 0;
}
