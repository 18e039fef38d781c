#include "broker/service/poll.h"

#include <grpcpp/server_context.h>

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/requests/listener_addresses.h"
#include "broker/requests/topic_lookup.h"
#include "broker/routing/group_router.h"
#include "broker/routing/routed_poll.h"
#include "broker/service/grpc_call.h"
#include "broker/service/local_poll.h"
#include "client/rpc/status_bridge.h"
#include "metadata/view/topic_access.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::broker {
namespace {

// Smaller responses need no reservation; ConnectionWatch bounds their number.
constexpr int64_t kUnreservedPollBytes = kMiB;
// A structured record in a response: about its least size on the wire, and the
// memory of its objects.
constexpr int64_t kPolledRecordWireBytes = 16;
constexpr int64_t kPolledRecordObjectBytes = 160;

// Reserves memory for a large response, or makes the response smaller.
rpc::Reservation FitResponse(const grpc::CallbackServerContext& call,
                             v1::PollRequest* request) {
  while (request->bytes_max() > kUnreservedPollBytes) {
    const int64_t bytes = std::min(request->bytes_max(), kBatchBytesMax);
    int64_t records = request->lane() == v1::LANE_ENCODED
                          ? 0
                          : bytes / kPolledRecordWireBytes;
    if (request->records_max() > 0)
      records = std::min<int64_t>(records, request->records_max());
    const absl::StatusOr<rpc::Reservation> memory = rpc::ReserveForCall(
        call, 2 * bytes + records * kPolledRecordObjectBytes);
    if (memory.ok() && (*memory == nullptr || !(*memory)->scarce))
      return *memory;
    request->set_bytes_max(std::max(bytes / 2, kUnreservedPollBytes));
  }
  return nullptr;
}

class PollCall : public grpc::ServerUnaryReactor,
                 public DrainableStream,
                 public std::enable_shared_from_this<PollCall> {
 public:
  PollCall(const ServiceContext* context, grpc::CallbackServerContext* call,
           const v1::PollRequest* request, v1::PollResponse* response)
      : context_(context),
        caller_(rpc::CallerOf(*call)),
        held_(context->held->Open(call->peer())),
        deadline_(DeadlineOf(*context, *call, absl::InfiniteDuration())),
        named_topic_(request->topic()),
        request_(*request),
        response_(response),
        memory_(FitResponse(*call, &request_)) {}

  // `deadline` limits the time for reading committed offsets.
  void Begin(absl::Duration deadline) {
    self_ = shared_from_this();
    SetCaller(caller_);
    context_->streams->Add(self_);
    const absl::Status named = NamePartitions();
    if (!named.ok()) return Answer(named);
    if (request_.group().empty()) return Start({});
    v1::GetOffsetsRequest read;
    read.set_group(request_.group());
    read.set_require_stable(true);
    read.add_topics()->set_topic(topic_);
    context_->groups->Call<v1::GetOffsetsResponse>(
        caller_, read, deadline,
        [self = shared_from_this()](const auto& committed) {
          if (!committed.ok()) return self->Answer(committed.status());
          self->Start(*committed);
        });
  }

  void GoAway() override {
    Answer(MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                     "poll another broker"));
  }
  void OnRulesChanged() override {
    const absl::Status allowed = view::CheckTopic(
        context_->table->image(), caller_, v1::OPERATION_READ, named_topic_);
    if (!allowed.ok()) Answer(allowed);
  }

  void OnExpired(const absl::Status& why) override { Answer(why); }

  void OnCancel() override {
    Answer(absl::CancelledError("the client has disconnected"));
  }
  void OnDone() override {
    context_->streams->Remove(this);
    const std::shared_ptr<PollCall> self = std::move(self_);
  }

 private:
  absl::Status NamePartitions() {
    const image::ClusterImage image = context_->table->image();
    const auto topic =
        FindTopic(caller_, v1::OPERATION_READ, image, request_.topic());
    if (!topic.ok()) return topic.status();
    topic_ = (*topic)->name;
    if (request_.partitions_size() > kPartitionsPerTopicMax) {
      return MakeError(
          ErrorCode::kLimitExceeded,
          absl::StrCat("the request names ", request_.partitions_size(),
                       " partitions; the limit is ", kPartitionsPerTopicMax),
          "name each partition once");
    }
    if (!request_.partitions().empty()) return absl::OkStatus();
    for (int32_t i = 0; i < std::ssize((*topic)->partitions); ++i)
      request_.add_partitions()->set_partition(i);
    return absl::OkStatus();
  }

  void Start(const v1::GetOffsetsResponse& committed) {
    std::map<int32_t, int64_t> offsets;
    for (const v1::GroupOffset& offset : committed.offsets())
      offsets[offset.partition()] = offset.offset();
    for (v1::PollPartition& asked : *request_.mutable_partitions()) {
      if (asked.begin().at_case() != v1::Position::AT_NOT_SET) continue;
      *asked.mutable_begin() = request_.begin();
      const auto found = offsets.find(asked.partition());
      if (found != offsets.end())
        asked.mutable_begin()->set_offset(found->second);
    }
    LocalPoll local = MakeLocalPoll(context_, caller_);
    auto done =
        [self = shared_from_this()](absl::StatusOr<v1::PollResponse> response) {
          self->Answer(std::move(response));
        };
    CancelCall cancel =
        IsRelayed(request_.routing(), request_.lane() == v1::LANE_ENCODED)
            ? RoutePoll(context_, caller_, request_, deadline_,
                        std::move(local), std::move(done))
            : local(std::move(request_), std::move(done));
    absl::ReleasableMutexLock lock(&mutex_);
    if (!answered_) cancel_.swap(cancel);
    lock.Release();
    if (cancel != nullptr) cancel();
  }

  void Answer(absl::StatusOr<v1::PollResponse> response) {
    // The call may end before Finish returns.
    const std::shared_ptr<PollCall> self = shared_from_this();
    absl::ReleasableMutexLock lock(&mutex_);
    if (std::exchange(answered_, true)) return;
    const CancelCall cancel = std::move(cancel_);
    lock.Release();
    if (response.ok()) {
      *response_ = std::move(*response);
      // The response and its encoded form.
      held_->Add(2 * static_cast<int64_t>(response_->ByteSizeLong()));
      for (const v1::FetchedPartition& part : response_->partitions())
        held_->Add(part.structured().records_size() * kPolledRecordObjectBytes);
    } else if (cancel != nullptr) {
      cancel();
    }
    Finish(rpc::ToGrpc(ForCaller(*context_, response.status())));
  }

  const ServiceContext* const context_;
  const access::Caller caller_;
  const std::unique_ptr<rpc::PeerMemoryUsage::Share> held_;
  const absl::Duration deadline_;
  const v1::TopicRef named_topic_;
  v1::PollRequest request_;
  v1::PollResponse* const response_;
  const rpc::Reservation memory_;

  std::shared_ptr<PollCall> self_;
  std::string topic_;

  // No other lock is taken while this one is held.
  absl::Mutex mutex_;
  CancelCall cancel_ ABSL_GUARDED_BY(mutex_);
  bool answered_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

grpc::ServerUnaryReactor* StartPoll(const ServiceContext* context,
                                    grpc::CallbackServerContext* call,
                                    const v1::PollRequest* request,
                                    v1::PollResponse* response) {
  auto poll = std::make_shared<PollCall>(context, call, request, response);
  poll->Begin(context->groups->DeadlineAfter(TimeLeft(*call)));
  return poll.get();
}

}  // namespace barnabas::broker
