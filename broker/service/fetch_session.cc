#include "broker/service/fetch_session.h"

#include <algorithm>

#include "broker/requests/topic_lookup.h"
#include "client/rpc/frame_codec.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// Returns the batches as a slice, which returns the buffer to its pool when it
// is released.
grpc::Slice ToSlice(ReadResult read) {
  return grpc::Slice(
      const_cast<char*>(read.encoded.data()), read.encoded.size(),
      [](void* buffer) { delete static_cast<BufferPool::Buffer*>(buffer); },
      read.buffer.release());
}

}  // namespace

ReadStatusOr<std::unique_ptr<FetchSession>> FetchSession::Open(
    const ServiceContext& context, const access::Caller& caller,
    const v1::AddSession& add) {
  const image::ClusterImage image = context.table->image();
  ASSIGN_OR_RETURN(const image::TopicState* topic,
                   FindTopic(caller, v1::OPERATION_READ, image, add.topic()));
  ASSIGN_OR_RETURN(
      std::shared_ptr<Partition> partition,
      FindPartition(*context.table, image, *topic, add.partition()));
  std::optional<LeaderEpoch> epoch;
  if (add.has_leader_epoch()) epoch = LeaderEpoch(add.leader_epoch());
  const ReadFrom source =
      add.any_replica() ? ReadFrom::kAnyReplica : ReadFrom::kLeader;
  const auto for_reader = [&](const absl::Status& status) {
    return context.fallback->ForReader(partition, status);
  };
  RETURN_IF_ERROR(for_reader(partition->Serve(epoch, source).status()));
  if (add.has_last_epoch() && add.begin().has_offset()) {
    RETURN_IF_ERROR(CheckNotTruncated(*partition, LeaderEpoch(add.last_epoch()),
                                      Offset(add.begin().offset())));
  }
  const ReadStatusOr<Offset> from =
      ResolvePosition(*partition, add.begin(), v1::Position(), source,
                      IsolationOf(add.isolation()));
  if (from.download() != nullptr) return from.status();
  RETURN_IF_ERROR(for_reader(from.WithoutWaiting().status()));
  const ReadStatusOr<std::optional<Offset>> until =
      ResolveStop(*partition, add.until(), IsolationOf(add.isolation()));
  if (until.download() != nullptr) return until.status();
  RETURN_IF_ERROR(for_reader(until.WithoutWaiting().status()));
  RETURN_IF_ERROR(context.fallback->CheckStart(partition, from.value()));
  PartitionReader reader(std::move(partition), from.value(), until.value(),
                         source, IsolationOf(add.isolation()));
  if (add.client_checks()) reader.SkipChecksums();
  reader.UseCache();
  return std::make_unique<FetchSession>(add.session(), std::move(reader));
}

v1::SessionAdded FetchSession::Describe() const {
  const Partition& partition = *reader.partition();
  v1::SessionAdded added;
  added.set_session(id);
  added.set_topic_id(partition.key().topic.ToString());
  added.set_topic(partition.topic());
  added.set_partition(partition.key().partition.value());
  added.set_next_offset(reader.next().value());
  const absl::StatusOr<Partition::Positions> now = reader.Positions();
  if (!now.ok()) return added;
  added.set_log_start(now->log_start.value());
  added.set_high_watermark(now->high_watermark.value());
  added.set_last_stable_offset(now->stable_end.value());
  added.set_leader_epoch(now->epoch.value());
  if (const auto epoch = partition.EpochAt(reader.next().Plus(-1)))
    added.set_last_epoch(epoch->value());
  return added;
}

absl::Status FetchSession::ReadOn(const ServiceContext& context, v1::Lane lane,
                                  int64_t bytes_min, int64_t bytes_max) {
  const absl::Duration begin = context.clock->Monotonic();
  v1::FetchFrame* frame = response_.mutable_fetch();
  while (frame_bytes_ < bytes_min) {
    if (has_frame_ && frame_bytes_ >= bytes_max) {
      frame_full_ = true;
      break;
    }
    const Offset from = reader.next();
    ASSIGN_OR_RETURN(
        ReadResult read,
        FillAnswer(lane,
                   {.bytes = bytes_max - frame_bytes_, .oversize = !has_frame_},
                   context.buffers, &reader, frame));
    if (reader.next() == from) {
      frame_full_ =
          has_frame_ && !reader.AtEnd() &&
          reader.next().value() < (reader.isolation() == Isolation::kCommitted
                                       ? frame->last_stable_offset()
                                       : frame->high_watermark());
      break;
    }
    if (!std::exchange(has_frame_, true)) frame_begin_ = from;
    frame_bytes_ += read.bytes;
    for (auto& [bytes, keeper] : read.cached.pieces) {
      encoded_.push_back(rpc::SliceOf(bytes, std::move(keeper)));
    }
    // A frame goes out also if all its batches are aborted, so that a long run
    // of them does not occupy the loop.
    if (read.bytes == 0) {
      frame_full_ = true;
      break;
    }
    if (!read.encoded.empty()) encoded_.push_back(ToSlice(std::move(read)));
  }
  if (!has_frame_) return absl::OkStatus();
  context.metrics->fetch_requests()->Increment();
  context.metrics->fetch_latency()->Record(
      absl::ToInt64Nanoseconds(context.clock->Monotonic() - begin));
  return absl::OkStatus();
}

grpc::ByteBuffer FetchSession::TakeFrame(v1::Lane lane) {
  v1::FetchFrame* frame = response_.mutable_fetch();
  frame->set_session(id);
  frame->set_generation(generation);
  frame->set_credit_bytes(frame_bytes_);
  grpc::ByteBuffer message = lane == v1::LANE_STRUCTURED
                                 ? rpc::WriteMessage(response_)
                                 : rpc::WriteFetchResponse(*frame, encoded_);
  ClearFrame();
  return message;
}

void FetchSession::DropFrame() {
  if (has_frame_) reader.Seek(frame_begin_);
  ClearFrame();
}

void FetchSession::ClearFrame() {
  response_.Clear();
  encoded_.clear();
  frame_bytes_ = 0;
  has_frame_ = false;
  frame_full_ = false;
}

}  // namespace barnabas::broker
