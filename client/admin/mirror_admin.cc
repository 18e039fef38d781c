#include "client/admin/mirror_admin.h"

#include <future>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/mirrors.grpc.pb.h"
#include "client/admin/node_ask.h"
#include "client/rpc/transfer_time.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"

namespace barnabas::client {

MirrorAdmin::MirrorAdmin(const ClientOptions& options)
    : caller_(options, BootstrapOf(options)) {}

absl::StatusOr<v1::AlterMirrorResponse> MirrorAdmin::AlterMirror(
    const v1::AlterMirrorRequest& request) {
  return Ask<v1::Mirrors, v1::AlterMirrorResponse>(
      &caller_, CallKind::kWrite, request, &v1::Mirrors::Stub::AlterMirror);
}

absl::StatusOr<v1::DescribeMirrorsResponse> MirrorAdmin::DescribeMirrors(
    const v1::DescribeMirrorsRequest& request) {
  return Ask<v1::Mirrors, v1::DescribeMirrorsResponse>(
      &caller_, CallKind::kRead, request, &v1::Mirrors::Stub::DescribeMirrors);
}

absl::StatusOr<v1::MirrorHeartbeatResponse> MirrorAdmin::MirrorHeartbeat(
    const v1::MirrorHeartbeatRequest& request) {
  return Ask<v1::Mirrors, v1::MirrorHeartbeatResponse>(
      &caller_, CallKind::kRead, request, &v1::Mirrors::Stub::MirrorHeartbeat);
}

std::vector<v1::MirrorEnd> MirrorAdmin::AppendAt(
    const std::string& endpoint, const v1::MirrorAppendRequest& request) {
  absl::StatusOr<v1::MirrorAppendResponse> response =
      v1::MirrorAppendResponse();
  const gpr_timespec transfer = gpr_time_from_millis(
      absl::ToInt64Milliseconds(rpc::TransferTimeMax(request.ByteSizeLong())),
      GPR_TIMESPAN);
  const auto attempt = [&](const std::shared_ptr<grpc::Channel>& channel,
                           grpc::ClientContext* context) {
    context->set_deadline(gpr_time_add(context->raw_deadline(), transfer));
    response->Clear();
    return v1::Mirrors::Stub(channel).MirrorAppend(context, request,
                                                   &*response);
  };
  // The expected ends make it safe to repeat the call, like a read.
  const absl::Status status =
      endpoint.empty()
          ? caller_.Call(CallKind::kRead, attempt, NodeCaller::kSilenceMax)
          : caller_.CallAt(endpoint, CallKind::kRead, attempt, kAppendTimeout);
  if (!status.ok()) response = status;
  if (response.ok() && response->partitions_size() != request.partitions_size())
    response = MakeError(ErrorCode::kProtocolError,
                         "the broker did not answer for each partition",
                         "report this");
  std::vector<v1::MirrorEnd> ends(request.partitions_size());
  std::vector<v1::MirrorBatches> redirected;
  std::vector<int> positions;
  absl::ReleasableMutexLock lock(&mutex_);
  // Entries of deleted topics remain until then.
  if (leaders_.size() > kPartitionsPerClusterMax) leaders_.clear();
  for (int i = 0; i < request.partitions_size(); ++i) {
    if (response.ok()) {
      ends[i].Swap(response->mutable_partitions(i));
    } else {
      *ends[i].mutable_error() = ToProto(response.status());
    }
    if (!ends[i].has_error() ||
        ends[i].error().code() == v1::ERROR_CODE_VERSION_MISMATCH)
      continue;
    const v1::MirrorBatches& entry = request.partitions(i);
    const std::string& leader =
        leaders_[{entry.topic_id(), entry.partition()}] =
            ends[i].error().leader().endpoint();
    if (!endpoint.empty() || leader.empty()) continue;
    redirected.push_back(entry);
    positions.push_back(i);
  }
  lock.Release();
  std::vector<v1::MirrorEnd> second = StartAppend(std::move(redirected))();
  for (size_t i = 0; i < second.size(); ++i)
    ends[positions[i]] = std::move(second[i]);
  return ends;
}

std::function<std::vector<v1::MirrorEnd>()> MirrorAdmin::StartAppend(
    std::vector<v1::MirrorBatches> entries) {
  struct Call {
    v1::MirrorAppendRequest request;
    std::vector<size_t> positions;
    // Its destructor waits for the thread, so it is the last member.
    std::future<std::vector<v1::MirrorEnd>> ends;
  };
  const auto calls = std::make_shared<std::map<std::string, Call>>();
  {
    const absl::MutexLock lock(&mutex_);
    for (size_t i = 0; i < entries.size(); ++i) {
      Call& call =
          (*calls)[leaders_[{entries[i].topic_id(), entries[i].partition()}]];
      *call.request.add_partitions() = std::move(entries[i]);
      call.positions.push_back(i);
    }
  }
  for (auto& [endpoint, call] : *calls)
    call.ends = std::async(std::launch::async, &MirrorAdmin::AppendAt, this,
                           endpoint, std::cref(call.request));
  return [calls, count = entries.size()] {
    std::vector<v1::MirrorEnd> all(count);
    for (auto& [endpoint, call] : *calls) {
      std::vector<v1::MirrorEnd> ends = call.ends.get();
      for (size_t i = 0; i < ends.size(); ++i)
        all[call.positions[i]] = std::move(ends[i]);
    }
    return all;
  };
}

}  // namespace barnabas::client
