#include "tools/cli/frame/broker_wait.h"

#include <grpcpp/completion_queue.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "barnabas/v1/discovery.grpc.pb.h"
#include "client/admin/merged_responses.h"
#include "client/admin/node_caller.h"
#include "client/channels.h"
#include "client/rpc/unary_call.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/system_clock.h"

namespace barnabas::cli {
namespace {

constexpr BackoffRange kBrokerWaitPauses = {absl::Milliseconds(5),
                                            absl::Milliseconds(100)};

struct DescribeClusterCall {
  std::string endpoint;
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientAsyncResponseReader<v1::DescribeClusterResponse>>
      reader;
  v1::DescribeClusterResponse response;
  grpc::Status status;
};

// Calls all `endpoints` at once, and returns the answers by endpoint. It
// cancels the remaining calls when it has `enough` answers.
std::map<std::string, v1::DescribeClusterResponse> DescribeClusterAt(
    rpc::ChannelPool& channels, const std::set<std::string>& endpoints,
    absl::Duration timeout, size_t enough) {
  grpc::CompletionQueue queue;
  std::deque<DescribeClusterCall> calls;
  for (const std::string& endpoint : endpoints) {
    const absl::StatusOr<rpc::CallHeader> header = channels.HeaderFor(endpoint);
    if (!header.ok()) continue;
    DescribeClusterCall& call = calls.emplace_back();
    call.endpoint = endpoint;
    rpc::SetUp({.timeout = timeout, .header = header}, &call.context);
    call.reader = v1::Discovery::Stub(channels.Get(endpoint))
                      .AsyncDescribeCluster(&call.context, {}, &queue);
    call.reader->Finish(&call.response, &call.status, &call);
  }
  // The queue still delivers the results of the calls that have begun.
  queue.Shutdown();
  std::map<std::string, v1::DescribeClusterResponse> answers;
  void* tag = nullptr;
  for (bool ok = false; queue.Next(&tag, &ok);) {
    DescribeClusterCall& call = *static_cast<DescribeClusterCall*>(tag);
    if (!call.status.ok()) continue;
    answers[call.endpoint] = std::move(call.response);
    if (answers.size() != enough) continue;
    for (DescribeClusterCall& other : calls) other.context.TryCancel();
  }
  return answers;
}

absl::Status ChangeUnconfirmed(const std::set<std::string>& endpoints) {
  return MakeError(ErrorCode::kRequestTimedOut,
                   absl::StrCat("the change may not have reached ",
                                absl::StrJoin(endpoints, ","), " yet"),
                   "barnabas cluster health");
}

}  // namespace

absl::Status AwaitMetadataVersion(const client::ClientOptions& options,
                                  int64_t version,
                                  const BrokerWaitTimeouts& timeouts) {
  const env::SystemClock clock;
  const absl::Duration until =
      clock.Monotonic() + std::min(timeouts.total, options.request_timeout);
  const auto left = [&] { return until - clock.Monotonic(); };
  ASSIGN_OR_RETURN(const auto channels, client::OpenChannels(options));
  const std::set<std::string> bootstrap(options.bootstrap.begin(),
                                        options.bootstrap.end());
  const auto first = DescribeClusterAt(*channels, bootstrap, left(), 1);
  if (first.empty()) return ChangeUnconfirmed(bootstrap);
  const v1::DescribeClusterResponse& cluster = first.begin()->second;

  std::set<std::string> unconfirmed;
  for (const auto& [id, endpoint] : client::RunningBrokers(cluster))
    unconfirmed.insert(endpoint);
  std::set<std::string> asked = unconfirmed;
  for (int round = 0; !asked.empty() && left() > absl::ZeroDuration();
       ++round) {
    if (round > 0)
      client::NodeCaller::Pause(DoubledDelay(kBrokerWaitPauses, round - 1));
    auto answers = DescribeClusterAt(
        *channels, asked, std::min(timeouts.answer, left()), asked.size());
    // Behind a tunnel, an advertised address may lead to another cluster.
    std::erase_if(answers, [&](const auto& each) {
      return each.second.cluster_id() != cluster.cluster_id();
    });
    if (version == 0) {
      for (const auto& [endpoint, answer] : answers)
        version = std::max(version, answer.metadata_version());
    }
    asked.clear();
    for (const auto& [endpoint, answer] : answers) {
      if (answer.metadata_version() < version) {
        asked.insert(endpoint);
      } else {
        unconfirmed.erase(endpoint);
      }
    }
  }
  return unconfirmed.empty() ? absl::OkStatus()
                             : ChangeUnconfirmed(unconfirmed);
}

}  // namespace barnabas::cli
