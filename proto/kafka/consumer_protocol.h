// The subscriptions and assignments that the members of a classic group with
// the protocol type "consumer" exchange as bytes.
//
// Both begin with a version. Later versions only append fields, so the structs
// have the fields of version 0 and decode every version.
#ifndef BARNABAS_PROTO_KAFKA_CONSUMER_PROTOCOL_H_
#define BARNABAS_PROTO_KAFKA_CONSUMER_PROTOCOL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "proto/kafka/codec.h"

namespace barnabas::kafka {

inline constexpr char kConsumerProtocolType[] = "consumer";

struct ConsumerSubscription {
  Version version = 0;
  std::vector<std::string> topics = {};
  std::optional<std::string> user_data = {};

  void Fields(auto& f) {
    WIRE_FIELD(version);
    WIRE_FIELD(topics);
    WIRE_FIELD(user_data, AsBytes());
  }
};

struct ConsumerAssignment {
  struct Topic {
    std::string topic = {};
    std::vector<int32_t> partitions = {};

    void Fields(auto& f) {
      WIRE_FIELD(topic);
      WIRE_FIELD(partitions);
    }
  };

  Version version = 0;
  std::vector<Topic> assigned_partitions = {};
  std::optional<std::string> user_data = {};

  void Fields(auto& f) {
    WIRE_FIELD(version);
    WIRE_FIELD(assigned_partitions);
    WIRE_FIELD(user_data, AsBytes());
  }
};

// A subscription from version 1 on (KIP-429). Some clients name that version
// without sending its field, so this is a separate struct.
struct CooperativeSubscription : ConsumerSubscription {
  // The partitions that the member still reads.
  std::vector<ConsumerAssignment::Topic> owned_partitions = {};

  void Fields(auto& f) {
    ConsumerSubscription::Fields(f);
    WIRE_FIELD(owned_partitions);
  }
};

// Returns nullopt for malformed bytes.
template <typename Message>
std::optional<Message> DecodeConsumerBytes(std::string_view bytes) {
  Message message;
  if (!Decoder(bytes, Format()).Decode(message) || message.version < 0)
    return std::nullopt;
  return message;
}

// Returns no bytes if the name of a topic has 32 KiB or more.
template <typename Message>
std::string EncodeConsumerBytes(const Message& message) {
  Encoder encoder((Format()));
  return encoder.Encode(message) ? encoder.out().Take() : "";
}

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_CONSUMER_PROTOCOL_H_
