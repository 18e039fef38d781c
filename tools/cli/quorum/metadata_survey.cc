#include "tools/cli/quorum/metadata_survey.h"

#include <algorithm>
#include <future>
#include <utility>

#include "absl/strings/str_cat.h"
#include "barnabas/internal/v1/recovery.grpc.pb.h"
#include "barnabas/v1/quorum_admin.grpc.pb.h"
#include "client/credentials.h"
#include "client/rpc/unary_call.h"
#include "metadata/image/features.h"
#include "metadata/image/recovery.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

using Described = absl::StatusOr<internal::v1::DescribeMetadataResponse>;

constexpr absl::Duration kSurveyTimeoutMax = absl::Seconds(5);
// Each round asks the nodes that the previous one has named.
constexpr int kSurveyRoundsMax = 8;

std::future<Described> StartDescribing(rpc::ChannelPool* channels,
                                       const std::string& endpoint,
                                       absl::Duration timeout,
                                       bool with_snapshot, size_t offset = 0) {
  internal::v1::DescribeMetadataRequest request;
  request.set_with_snapshot(with_snapshot);
  request.set_snapshot_offset(offset);
  std::promise<Described> promise;
  std::future<Described> future = promise.get_future();
  // The service needs no header, and a client listener would refuse that of a
  // node.
  rpc::CallUnary<internal::v1::DescribeMetadataResponse>(
      {.timeout = timeout}, request,
      [channel = channels->Get(endpoint)](auto... arguments) {
        internal::v1::Recovery::NewStub(channel)->async()->DescribeMetadata(
            arguments...);
      },
      [promise = std::move(promise)](Described answer) mutable {
        promise.set_value(std::move(answer));
      });
  return future;
}

// Returns the peer listener that a broker's refusal names, or an empty string.
std::string PeerListenerIn(const absl::Status& status) {
  return client::IsAccessRefusal(status)
             ? LeaderOf(status).value_or(LeaderHint()).endpoint
             : "";
}

}  // namespace

absl::StatusOr<v1::DescribeQuorumResponse> DescribeLocalQuorum(
    rpc::ChannelPool& channels, NodeId id, const std::string& endpoint,
    absl::Duration timeout) {
  v1::DescribeQuorumRequest request;
  request.set_local(true);
  v1::QuorumAdmin::Stub stub(channels.Get(endpoint));
  const auto ask = [&](absl::StatusOr<rpc::CallHeader> header) {
    return rpc::CallAndWait<v1::DescribeQuorumResponse>(
        {.timeout = timeout, .header = std::move(header)}, request,
        [&](auto... arguments) { return stub.DescribeQuorum(arguments...); });
  };
  auto answer = ask(channels.HeaderFor(endpoint));
  if (!client::IsAccessRefusal(answer.status())) return answer;
  const auto as_node = ask(client::NodeHeader(id.value()));
  return as_node.ok() ? as_node : answer;
}

MetadataSurvey::MetadataSurvey(rpc::ChannelPool* channels,
                               absl::Duration timeout, std::string cluster_id)
    : channels_(channels),
      timeout_(timeout),
      cluster_id_(std::move(cluster_id)) {}

absl::Status MetadataSurvey::Add(
    const std::string& endpoint,
    const internal::v1::DescribeMetadataResponse& answer) {
  if (cluster_id_.empty()) cluster_id_ = answer.cluster_id();
  if (answer.cluster_id() != cluster_id_) {
    return MakeError(
        ErrorCode::kInconsistentClusterId,
        absl::StrCat("the node at ", endpoint, " belongs to cluster ",
                     answer.cluster_id(), ", not ", cluster_id_),
        "correct its address");
  }
  nodes_.try_emplace(answer.node_id(), NodeMetadata{endpoint, answer})
      .first->second.answer = answer;
  return absl::OkStatus();
}

std::vector<std::string> MetadataSurvey::Ask(
    const std::vector<std::string>& endpoints) {
  std::vector<std::future<Described>> calls;
  calls.reserve(endpoints.size());
  for (const std::string& endpoint : endpoints) {
    calls.push_back(StartDescribing(channels_, endpoint,
                                    std::min(timeout_, kSurveyTimeoutMax),
                                    /*with_snapshot=*/false));
  }
  std::vector<std::string> named;
  for (size_t i = 0; i < calls.size(); ++i) {
    const Described answer = calls[i].get();
    absl::Status result =
        answer.ok() ? Add(endpoints[i], *answer) : answer.status();
    if (absl::IsUnimplemented(result)) {
      result = MakeError(ErrorCode::kUnsupportedFeature,
                         absl::StrCat("the node at ", endpoints[i],
                                      " runs a version without quorum recover"),
                         "start it with this version");
    }
    if (!result.ok()) {
      asked_[endpoints[i]] = result;
      std::string peer = PeerListenerIn(result);
      if (!peer.empty()) named.push_back(std::move(peer));
      continue;
    }
    asked_[endpoints[i]] = answer->node_id();
    for (const internal::v1::Voter& voter : answer->voters()) {
      named.push_back(JoinHostPort(voter.host(), voter.port()));
    }
    for (const internal::v1::BrokerAddress& broker : answer->brokers()) {
      named.push_back(broker.endpoint());
    }
  }
  return named;
}

absl::Status MetadataSurvey::Run(const std::vector<std::string>& given) {
  std::vector<std::string> named = given;
  for (int round = 0; round < kSurveyRoundsMax && !named.empty(); ++round) {
    std::erase_if(named, [this](const std::string& endpoint) {
      return !asked_.try_emplace(endpoint).second;
    });
    named = Ask(named);
  }
  // Such a node is not absent, and it may have the newest metadata.
  for (const auto& [endpoint, result] : asked_) {
    const absl::Status failure = FailureOf(endpoint);
    if (!client::IsAccessRefusal(failure)) continue;
    return WithHint(WithPrefix(failure, "nothing was changed: " + endpoint),
                    "run it as a node: barnabas quorum recover --config FILE");
  }
  for (const std::string& endpoint : given) {
    const absl::Status failure = FailureOf(endpoint);
    if (nodes_.empty() ||
        CodeOf(failure) == ErrorCode::kInconsistentClusterId) {
      return failure;
    }
  }
  // Controllers are asked last. In a working cluster they then have everything
  // that the brokers have reported.
  std::vector<std::string> controllers;
  for (const auto& [id, node] : nodes_) {
    if (node.answer.controller()) controllers.push_back(node.endpoint);
  }
  Ask(controllers);
  for (const std::string& endpoint : controllers) {
    RETURN_IF_ERROR(FailureOf(endpoint));
  }
  return absl::OkStatus();
}

const absl::StatusOr<int32_t>* MetadataSurvey::ResultAt(
    const std::string& endpoint) const {
  const auto first = asked_.find(endpoint);
  if (first == asked_.end()) return nullptr;
  const std::string named = PeerListenerIn(first->second.status());
  const auto peer = named.empty() ? asked_.end() : asked_.find(named);
  return peer == asked_.end() ? &first->second : &peer->second;
}

absl::Status MetadataSurvey::FailureOf(const std::string& endpoint) const {
  const auto* result = ResultAt(endpoint);
  return result == nullptr ? absl::OkStatus() : result->status();
}

std::optional<int32_t> MetadataSurvey::NodeAt(
    const std::string& endpoint) const {
  const auto* result = ResultAt(endpoint);
  if (result == nullptr || !result->ok()) return std::nullopt;
  return **result;
}

bool MetadataSurvey::HasReached(const NodeMetadata& node, LogIndex version) {
  const Described answer =
      StartDescribing(channels_, node.endpoint,
                      std::min(timeout_, kSurveyTimeoutMax),
                      /*with_snapshot=*/false)
          .get();
  return answer.ok() && answer->history().version() >= version.value();
}

absl::StatusOr<image::ClusterImage> MetadataSurvey::FetchImage(
    const NodeMetadata& node) {
  std::string bytes;
  std::string history;
  for (bool more = true; more;) {
    Described answer = StartDescribing(channels_, node.endpoint, timeout_,
                                       /*with_snapshot=*/true, bytes.size())
                           .get();
    if (answer.ok() && !bytes.empty() &&
        answer->history().SerializeAsString() != history) {
      answer = MakeError(ErrorCode::kVersionMismatch,
                         "it has changed meanwhile", "run the command again");
    }
    if (!answer.ok()) {
      return WithPrefix(
          answer.status(),
          absl::StrCat("nothing was changed: the metadata of node ",
                       node.answer.node_id(), " cannot be read"));
    }
    history = answer->history().SerializeAsString();
    bytes += answer->snapshot();
    more = answer->more();
  }
  return image::ReadSnapshot(bytes);
}

absl::Status InstallImage(rpc::ChannelPool& channels, absl::Duration timeout,
                          const image::ClusterImage& recovered,
                          const std::vector<image::VoterState>& voters) {
  internal::v1::InstallMetadataRequest request;
  request.set_transfer_id(env::RandomSeed());
  const std::string bytes = image::SnapshotBytes(recovered);
  // Controllers of earlier levels may not know pieces.
  const size_t piece =
      image::LevelOf(recovered, image::kMetadataFeature) < image::kSchemasLevel
          ? bytes.size()
          : image::kRecoveryPieceBytes;
  // In the order of the ids, so that the first controller decides between
  // concurrent runs.
  for (const image::VoterState& voter : voters) {
    internal::v1::Recovery::Stub stub(
        channels.Get(JoinHostPort(voter.host, voter.port)));
    absl::Status installed;
    for (size_t at = 0; at < bytes.size() && installed.ok(); at += piece) {
      request.set_snapshot(bytes.substr(at, piece));
      request.set_snapshot_offset(at);
      request.set_more(at + piece < bytes.size());
      installed = rpc::CallAndWait<internal::v1::InstallMetadataResponse>(
                      {.timeout = timeout}, request,
                      [&](auto... arguments) {
                        return stub.InstallMetadata(arguments...);
                      })
                      .status();
    }
    if (installed.ok()) continue;
    return WithPrefix(
        installed,
        absl::StrCat("the recovery has stopped at controller ",
                     voter.id.value(), ", and the command can be repeated"));
  }
  return absl::OkStatus();
}

}  // namespace barnabas::cli
