#include "controller/service/metadata_feeds.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/rpc/status_bridge.h"
#include "client/rpc/transfer_time.h"
#include "controller/service/stream_writer.h"
#include "metadata/image/data_origin.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::controller {
namespace {

using Response = internal::v1::FollowMetadataResponse;

// A follower connects to another controller after five of these intervals
// without a message.
constexpr absl::Duration kTick = absl::Milliseconds(250);
// Ticks for which a controller without a leader continues to serve, which is
// enough for an election.
constexpr int kLeaderlessMax = 12;

absl::Status FeedsStopping() {
  return MakeError(ErrorCode::kShuttingDown, "this controller is stopping",
                   "follow another controller");
}

absl::Status NoActiveController() {
  return MakeError(ErrorCode::kControllerNotAvailable,
                   "this controller knows no active controller, so its "
                   "metadata may be outdated",
                   "follow another controller");
}

absl::StatusOr<Response> ReadChunk(const quorum::MetadataQuorum& quorum,
                                   LogIndex from) {
  ASSIGN_OR_RETURN(const std::vector<quorum::QuorumEntry> entries,
                   quorum.Read(from, MetadataFeeds::kChunkBytes));
  Response response;
  for (const quorum::QuorumEntry& entry : entries) {
    internal::v1::CommittedEntry* each = response.add_entries();
    each->set_offset(entry.offset.value());
    each->set_term(entry.term.value());
    if (!each->mutable_entry()->ParseFromString(entry.value)) {
      return MakeError(ErrorCode::kCorruptLog,
                       absl::StrCat("metadata entry ", entry.offset.value(),
                                    " is not a message"));
    }
  }
  response.set_committed_end(quorum.committed_end().value());
  return response;
}

}  // namespace

class MetadataFeeds::Feed final : public Reactor,
                                  public std::enable_shared_from_this<Feed> {
 public:
  Feed(MetadataFeeds* owner, internal::v1::FollowMetadataRequest request)
      : owner_(owner),
        request_(std::move(request)),
        writer_(this),
        next_(request_.begin()) {}

  // Ends the stream if `allowed` is an error.
  void Begin(const absl::Status& allowed) {
    self_ = shared_from_this();
    Post([this] { Admit(); }, allowed);
  }

  void OnWriteDone(bool ok) override {
    writer_.OnWriteDone(ok);
    Post([this] { Written(); });
  }
  void OnCancel() override { writer_.Finish(grpc::Status::CANCELLED); }
  void OnDone() override {
    Post([this] { owner_->feeds_.erase(shared_from_this()); });
    // May destroy this object.
    const std::shared_ptr<Feed> self = std::move(self_);
  }

  // Runs on the loop.
  void Wake() {
    if (busy_ || next_ >= owner_->deps_.quorum->committed_end()) return;
    busy_ = true;
    reading_ = true;
    auto work = [self = shared_from_this(), this] {
      auto chunk = std::make_shared<absl::StatusOr<Response>>(NextChunk());
      Post([this, chunk] { ChunkRead(*std::move(*chunk)); }, chunk->status());
    };
    // The next commit or tick tries again.
    if (owner_->deps_.workers->Run(std::move(work))) return;
    busy_ = false;
    reading_ = false;
  }

  void Tick() {
    if (!busy_) Wake();
    // While a large snapshot is being read, send heartbeats, so that the
    // follower does not time out. None are needed while messages wait for a
    // slow follower.
    if (writer_.queued() > 0 || (busy_ && !reading_)) return;
    WriteHeartbeat(/*next_bytes=*/0);
  }

  void End(const absl::Status& status) { writer_.Finish(rpc::ToGrpc(status)); }

 private:
  // Runs `work` on the loop. Ends the stream if `status` is an error.
  template <typename Work>
  void Post(Work work, const absl::Status& status = absl::OkStatus()) {
    owner_->deps_.loop->PostAlways(
        [self = shared_from_this(), this, work, status] {
          if (!status.ok()) return End(status);
          work();
        });
  }

  void WriteHeartbeat(size_t next_bytes) {
    ++heartbeats_;
    Response response;
    response.set_committed_end(owner_->deps_.quorum->committed_end().value());
    response.set_next_bytes(next_bytes);
    writer_.Write(std::move(response));
  }

  void Admit() {
    const absl::Status status = owner_->Check(request_);
    if (!status.ok()) return End(status);
    owner_->feeds_.insert(shared_from_this());
    // Immediately, so that the follower knows that it was accepted.
    Tick();
  }

  // Runs on a worker.
  absl::StatusOr<Response> NextChunk() {
    const Deps& deps = owner_->deps_;
    if (snapshot_.empty() && next_ < deps.quorum->log_start()) {
      const image::ClusterImage image = deps.driver->image();
      snapshot_ = image::SnapshotBytes(image);
      snapshot_sent_ = 0;
      snapshot_version_ = image.version();
    }
    if (snapshot_.empty()) return ReadChunk(*deps.quorum, next_);
    Response response;
    response.mutable_snapshot()->set_piece(
        snapshot_.substr(snapshot_sent_, kChunkBytes));
    snapshot_sent_ += response.snapshot().piece().size();
    response.mutable_snapshot()->set_last(snapshot_sent_ == snapshot_.size());
    response.set_committed_end(deps.quorum->committed_end().value());
    return response;
  }

  void ChunkRead(Response chunk) {
    reading_ = false;
    next_ = next_.Plus(chunk.entries_size());
    if (chunk.snapshot().last()) {
      next_ = snapshot_version_.Next();
      snapshot_.clear();
    }
    const size_t bytes = chunk.ByteSizeLong();
    if (rpc::NeedsAnnouncement(bytes)) WriteHeartbeat(bytes);
    writer_.Write(std::move(chunk));
  }

  void Written() {
    // Messages are written in order, so heartbeats from before the chunk come
    // first.
    if (heartbeats_ > 0) {
      --heartbeats_;
    } else {
      busy_ = false;
    }
    Wake();
  }

  MetadataFeeds* const owner_;
  const internal::v1::FollowMetadataRequest request_;
  StreamWriter<Reactor, Response> writer_;
  // Keeps this object alive until gRPC has finished.
  std::shared_ptr<Feed> self_;

  // The next offset to send, and whether a chunk is being prepared. Accessed on
  // the loop, or by the worker while it prepares a chunk.
  LogIndex next_;
  // The snapshot that is sent if the log begins later.
  std::string snapshot_;
  size_t snapshot_sent_ = 0;
  LogIndex snapshot_version_;
  bool busy_ = false;
  // The worker is still reading its chunk.
  bool reading_ = false;
  // Number of heartbeats in the write queue.
  int heartbeats_ = 0;
};

MetadataFeeds::MetadataFeeds(const Deps& deps) : deps_(deps) {}

void MetadataFeeds::Start() {
  deps_.driver->Subscribe([this](const CommittedStep&) { WakeAll(); });
  deps_.loop->After(kTick, [this] { Tick(); });
}

void MetadataFeeds::Stop() {
  stopped_ = true;
  EndAll(FeedsStopping());
}

void MetadataFeeds::EndAll(const absl::Status& status) {
  for (const std::shared_ptr<Feed>& feed : feeds_) feed->End(status);
}

MetadataFeeds::Reactor* MetadataFeeds::Open(
    const internal::v1::FollowMetadataRequest& request,
    const rpc::CallerIdentity& caller) {
  auto feed = std::make_shared<Feed>(this, request);
  feed->Begin(caller.CheckIsNode(request.node_id()));
  return feed.get();
}

absl::Status MetadataFeeds::Check(
    const internal::v1::FollowMetadataRequest& request) const {
  if (stopped_) return FeedsStopping();
  if (feeds_.size() >= static_cast<size_t>(kFeedsMax)) {
    return MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat(kFeedsMax, " followers are already connected"),
        "check which nodes reconnect all the time");
  }
  const image::ClusterImage image = deps_.driver->image();
  if (image.version() < LogIndex(0)) {
    return MakeError(ErrorCode::kControllerNotAvailable,
                     "this controller is still replaying its log", "try again");
  }
  if (request.cluster_id() != image.cluster_id().ToString()) {
    return MakeError(
        ErrorCode::kInconsistentClusterId,
        absl::StrCat("this is cluster ", image.cluster_id().ToString(),
                     ", not ", request.cluster_id()),
        "correct cluster.id or cluster.controllers in the node "
        "file");
  }
  RETURN_IF_ERROR(image::CheckFirstStartId(image, request.origin()));
  // This image may be outdated, so only the registration refuses finally.
  if (!image::CheckDataOrigin(image, BrokerId(request.node_id()),
                              request.origin())
           .ok()) {
    return MakeError(
        ErrorCode::kControllerNotAvailable,
        absl::StrCat(
            "this controller does not know the data directory of broker ",
            request.node_id()),
        "register first, or follow another controller");
  }
  RETURN_IF_ERROR(
      deps_.guard->CheckBroker(BrokerId(request.node_id()), request.origin()));
  const int64_t end = deps_.quorum->committed_end().value();
  if (request.begin() > end && !deps_.driver->leading()) {
    return MakeError(ErrorCode::kControllerNotAvailable,
                     absl::StrCat("this controller does not know yet that "
                                  "metadata offset ",
                                  request.begin() - 1, " is committed"),
                     "follow another controller, or try again");
  }
  if (request.begin() < 0 || request.begin() > end) {
    return WithOffsetRange(
        MakeError(
            ErrorCode::kOffsetOutOfRange,
            absl::StrCat("the metadata log ends at offset ", end, ", but node ",
                         request.node_id(), " requests offset ",
                         request.begin()),
            "the controllers were restored; do not restart that node, and "
            "run barnabas quorum recover"),
        {Offset(0), Offset(end)});
  }
  return absl::OkStatus();
}

void MetadataFeeds::WakeAll() {
  for (const std::shared_ptr<Feed>& feed : feeds_) feed->Wake();
}

void MetadataFeeds::Tick() {
  if (stopped_) return;
  leaderless_ = deps_.driver->ready() ? 0 : leaderless_ + 1;
  if (leaderless_ > kLeaderlessMax) EndAll(NoActiveController());
  for (const std::shared_ptr<Feed>& feed : feeds_) feed->Tick();
  deps_.loop->After(kTick, [this] { Tick(); });
}

}  // namespace barnabas::controller
