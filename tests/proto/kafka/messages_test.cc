// Compares every message, in every version, with the bytes that Kafka's own
// classes have written. tests/golden/README.md describes the file.

#include <gtest/gtest.h>

#include <cstddef>
#include <fstream>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/kafka/classic_group_messages.h"
#include "proto/kafka/cluster_messages.h"
#include "proto/kafka/codec.h"
#include "proto/kafka/config_messages.h"
#include "proto/kafka/consumer_group_messages.h"
#include "proto/kafka/discovery_messages.h"
#include "proto/kafka/offset_messages.h"
#include "proto/kafka/record_messages.h"
#include "proto/kafka/security_messages.h"
#include "proto/kafka/share_messages.h"
#include "proto/kafka/topic_messages.h"
#include "proto/kafka/transaction_messages.h"

namespace barnabas::kafka {
namespace {

template <typename T>
concept Structure = requires(T value, Encoder encoder) {
  value.Fields(encoder);
};

// Lists the names and values of the fields that a version has.
struct FieldPrinter {
  template <typename T>
  static std::string Print(T& value, Version version) {
    if constexpr (kIsOptional<T>) {
      return value.has_value() ? Print(*value, version) : "null";
    } else if constexpr (kIsVector<T>) {
      std::vector<std::string> elements;
      elements.reserve(value.size());
      for (auto& element : value) elements.push_back(Print(element, version));
      return absl::StrCat("[", absl::StrJoin(elements, ","), "]");
    } else if constexpr (Structure<T>) {
      FieldPrinter printer{version};
      value.Fields(printer);
      printer.plain.insert(printer.plain.end(), printer.tagged.begin(),
                           printer.tagged.end());
      return absl::StrCat("{", absl::StrJoin(printer.plain, ","), "}");
    } else if constexpr (std::is_same_v<T, bool>) {
      return value ? "true" : "false";
    } else if constexpr (std::is_same_v<T, Uuid>) {
      return value.ToString();
    } else if constexpr (std::is_same_v<T, Records>) {
      return std::string(value.bytes);
    } else if constexpr (std::is_same_v<T, std::string>) {
      return value;
    } else if constexpr (std::is_same_v<T, double>) {
      return absl::StrCat(value);
    } else {
      return absl::StrCat(static_cast<int64_t>(value));
    }
  }

  template <typename T>
  void operator()(const char* name, T& value, const FieldRule& rule) {
    if (!rule.Covers(version)) return;
    (rule.tag < 0 ? plain : tagged)
        .push_back(absl::StrCat(name, "=", Print(value, version)));
  }

  Version version = 0;
  std::vector<std::string> plain = {};
  std::vector<std::string> tagged = {};
};

enum class Nulls { kByDefault, kValues, kValuesAndArrays };

// Sets `nulls` where the version permits them, and adds a default element to
// each array of structures.
struct DefaultFiller {
  template <typename T>
  void operator()(const char* name, T& value, const FieldRule& rule) {
    if constexpr (kIsOptional<T>) {
      const Nulls needed = kIsVector<typename T::value_type>
                               ? Nulls::kValuesAndArrays
                               : Nulls::kValues;
      if (nulls >= needed && version >= rule.null_since) value.reset();
      if (value.has_value()) (*this)(name, *value, rule);
    } else if constexpr (kIsVector<T>) {
      if constexpr (Structure<typename T::value_type>) {
        if (rule.Covers(version)) value.emplace_back().Fields(*this);
      }
    }
  }

  Version version = 0;
  Nulls nulls = Nulls::kByDefault;
};

// What the codec makes of some bytes.
struct RoundTrip {
  std::string values;
  std::string encoded_again;
};

// One kind of message, without its type.
struct Subject {
  Api api;
  std::optional<RoundTrip> (*decode)(std::string_view bytes, Format format);
  std::string (*encode_defaults)(Nulls nulls, Format format);
};

template <typename Message>
std::string BytesOf(const Message& message, Format format) {
  Encoder encoder(format);
  EXPECT_TRUE(encoder.Encode(message)) << encoder.field();
  return encoder.out().Take();
}

template <typename Message>
Subject SubjectOf(const Api& api) {
  return {
      api,
      [](std::string_view bytes, Format format) -> std::optional<RoundTrip> {
        Message message;
        if (!Decoder(bytes, format).Decode(message)) return std::nullopt;
        return RoundTrip{FieldPrinter::Print(message, format.version),
                         BytesOf(message, format)};
      },
      [](Nulls nulls, Format format) {
        Message message;
        DefaultFiller filler{format.version, nulls};
        message.Fields(filler);
        return BytesOf(message, format);
      }};
}

std::map<std::string, Subject> Subjects() {
  std::map<std::string, Subject> subjects;
  const auto add = [&]<typename Request, typename Response>(Request, Response) {
    const Api& api = Request::kApi;
    subjects[absl::StrCat(std::string(api.name), "Request")] =
        SubjectOf<Request>(api);
    subjects[absl::StrCat(std::string(api.name), "Response")] =
        SubjectOf<Response>(api);
  };
  add(ApiVersionsRequest(), ApiVersionsResponse());
  add(MetadataRequest(), MetadataResponse());
  add(DescribeClusterRequest(), DescribeClusterResponse());
  add(FindCoordinatorRequest(), FindCoordinatorResponse());
  add(ProduceRequest(), ProduceResponse());
  add(FetchRequest(), FetchResponse());
  add(ListOffsetsRequest(), ListOffsetsResponse());
  add(OffsetForLeaderEpochRequest(), OffsetForLeaderEpochResponse());
  add(InitProducerIdRequest(), InitProducerIdResponse());
  add(DeleteRecordsRequest(), DeleteRecordsResponse());
  add(OffsetCommitRequest(), OffsetCommitResponse());
  add(OffsetFetchRequest(), OffsetFetchResponse());
  add(OffsetDeleteRequest(), OffsetDeleteResponse());
  add(AddPartitionsToTxnRequest(), AddPartitionsToTxnResponse());
  add(AddOffsetsToTxnRequest(), AddOffsetsToTxnResponse());
  add(EndTxnRequest(), EndTxnResponse());
  add(WriteTxnMarkersRequest(), WriteTxnMarkersResponse());
  add(TxnOffsetCommitRequest(), TxnOffsetCommitResponse());
  add(DescribeProducersRequest(), DescribeProducersResponse());
  add(DescribeTransactionsRequest(), DescribeTransactionsResponse());
  add(ListTransactionsRequest(), ListTransactionsResponse());
  add(JoinGroupRequest(), JoinGroupResponse());
  add(SyncGroupRequest(), SyncGroupResponse());
  add(HeartbeatRequest(), HeartbeatResponse());
  add(LeaveGroupRequest(), LeaveGroupResponse());
  add(DescribeGroupsRequest(), DescribeGroupsResponse());
  add(ListGroupsRequest(), ListGroupsResponse());
  add(DeleteGroupsRequest(), DeleteGroupsResponse());
  add(ConsumerGroupHeartbeatRequest(), ConsumerGroupHeartbeatResponse());
  add(ConsumerGroupDescribeRequest(), ConsumerGroupDescribeResponse());
  add(CreateTopicsRequest(), CreateTopicsResponse());
  add(DeleteTopicsRequest(), DeleteTopicsResponse());
  add(CreatePartitionsRequest(), CreatePartitionsResponse());
  add(DescribeConfigsRequest(), DescribeConfigsResponse());
  add(AlterConfigsRequest(), AlterConfigsResponse());
  add(IncrementalAlterConfigsRequest(), IncrementalAlterConfigsResponse());
  add(DescribeLogDirsRequest(), DescribeLogDirsResponse());
  add(ElectLeadersRequest(), ElectLeadersResponse());
  add(AlterPartitionReassignmentsRequest(),
      AlterPartitionReassignmentsResponse());
  add(ListPartitionReassignmentsRequest(),
      ListPartitionReassignmentsResponse());
  add(AlterReplicaLogDirsRequest(), AlterReplicaLogDirsResponse());
  add(DescribeQuorumRequest(), DescribeQuorumResponse());
  add(ListConfigResourcesRequest(), ListConfigResourcesResponse());
  add(DescribeTopicPartitionsRequest(), DescribeTopicPartitionsResponse());
  add(SaslHandshakeRequest(), SaslHandshakeResponse());
  add(DescribeAclsRequest(), DescribeAclsResponse());
  add(CreateAclsRequest(), CreateAclsResponse());
  add(DeleteAclsRequest(), DeleteAclsResponse());
  add(SaslAuthenticateRequest(), SaslAuthenticateResponse());
  add(DescribeClientQuotasRequest(), DescribeClientQuotasResponse());
  add(AlterClientQuotasRequest(), AlterClientQuotasResponse());
  add(DescribeUserScramCredentialsRequest(),
      DescribeUserScramCredentialsResponse());
  add(AlterUserScramCredentialsRequest(), AlterUserScramCredentialsResponse());
  add(ShareGroupHeartbeatRequest(), ShareGroupHeartbeatResponse());
  add(ShareGroupDescribeRequest(), ShareGroupDescribeResponse());
  add(ShareFetchRequest(), ShareFetchResponse());
  add(ShareAcknowledgeRequest(), ShareAcknowledgeResponse());
  add(DescribeShareGroupOffsetsRequest(), DescribeShareGroupOffsetsResponse());
  add(AlterShareGroupOffsetsRequest(), AlterShareGroupOffsetsResponse());
  add(DeleteShareGroupOffsetsRequest(), DeleteShareGroupOffsetsResponse());
  return subjects;
}

// A line of the golden file.
struct Golden {
  std::string message;
  int key = 0;
  Version version = 0;
  std::string distinct, unknown_tags, defaults, null_values, null_arrays;
  std::string values;
};

std::vector<Golden> ReadGolden() {
  std::ifstream file("tests/golden/kafka/protocol/messages.txt");
  std::vector<Golden> lines;
  for (Golden line; file >> line.message >> line.key >> line.version;) {
    for (std::string* bytes :
         {&line.distinct, &line.unknown_tags, &line.defaults, &line.null_values,
          &line.null_arrays}) {
      file >> *bytes;
      *bytes = absl::HexStringToBytes(bytes->substr(1));
    }
    file >> line.values;
    lines.push_back(line);
  }
  return lines;
}

class KafkaMessages : public testing::Test {
 protected:
  // Calls `check(golden, subject, format)` for each message and version.
  template <typename Check>
  void ForEach(Check check) {
    ASSERT_FALSE(lines_.empty());
    for (const Golden& golden : lines_) {
      SCOPED_TRACE(absl::StrCat(golden.message, " ", golden.version));
      ASSERT_TRUE(subjects_.contains(golden.message));
      const Subject& subject = subjects_.at(golden.message);
      check(golden, subject, subject.api.FormatOf(golden.version));
    }
  }

  const std::map<std::string, Subject> subjects_ = Subjects();
  const std::vector<Golden> lines_ = ReadGolden();
};

TEST_F(KafkaMessages, HaveKafkasKeysAndVersions) {
  std::map<std::string, std::vector<Version>> kafkas, ours;
  ForEach([&](const Golden& golden, const Subject& subject, Format) {
    EXPECT_EQ(subject.api.key, golden.key);
    kafkas[golden.message].push_back(golden.version);
  });
  for (const auto& [name, subject] : subjects_) {
    for (Version v = subject.api.oldest; v <= subject.api.newest; ++v) {
      ours[name].push_back(v);
    }
  }
  EXPECT_EQ(ours, kafkas);
}

TEST_F(KafkaMessages, EachValueReachesTheFieldOfItsName) {
  ForEach([](const Golden& golden, const Subject& subject, Format format) {
    const auto decoded = subject.decode(golden.distinct, format);
    ASSERT_TRUE(decoded.has_value());
    EXPECT_EQ(decoded->values, golden.values);
  });
}

TEST_F(KafkaMessages, UnknownTaggedFieldsAreSkipped) {
  ForEach([](const Golden& golden, const Subject& subject, Format format) {
    const auto decoded = subject.decode(golden.unknown_tags, format);
    ASSERT_TRUE(decoded.has_value());
    EXPECT_EQ(decoded->encoded_again, golden.distinct);
  });
}

TEST_F(KafkaMessages, AreEncodedAgainToTheSameBytes) {
  ForEach([](const Golden& golden, const Subject& subject, Format format) {
    for (const std::string& bytes : {golden.distinct, golden.defaults,
                                     golden.null_values, golden.null_arrays}) {
      const auto decoded = subject.decode(bytes, format);
      ASSERT_TRUE(decoded.has_value());
      EXPECT_EQ(decoded->encoded_again, bytes);
    }
  });
}

TEST_F(KafkaMessages, HaveKafkasDefaults) {
  ForEach([](const Golden& golden, const Subject& subject, Format format) {
    EXPECT_EQ(subject.encode_defaults(Nulls::kByDefault, format),
              golden.defaults);
  });
}

TEST_F(KafkaMessages, PermitNullExactlyWhereKafkaDoes) {
  ForEach([](const Golden& golden, const Subject& subject, Format format) {
    EXPECT_EQ(subject.encode_defaults(Nulls::kValues, format),
              golden.null_values);
    EXPECT_EQ(subject.encode_defaults(Nulls::kValuesAndArrays, format),
              golden.null_arrays);
  });
}

TEST_F(KafkaMessages, AreRefusedIfTheyEndEarly) {
  ForEach([](const Golden& golden, const Subject& subject, Format format) {
    for (size_t size = 0; size < golden.unknown_tags.size(); ++size) {
      EXPECT_FALSE(subject.decode(golden.unknown_tags.substr(0, size), format))
          << size;
    }
  });
}

}  // namespace
}  // namespace barnabas::kafka
