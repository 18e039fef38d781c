#include "broker/service/produce_stream.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/requests/listener_addresses.h"
#include "broker/requests/topic_lookup.h"
#include "broker/service/grpc_call.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// A ticket identifies a batch: the frame sequence, then the index of the batch.
constexpr int kIndexBits = 12;
static_assert(kBatchesPerFrameMax <= 1 << kIndexBits,
              "a ticket must hold every batch index");

uint64_t TicketOf(uint64_t sequence, int32_t index) {
  return sequence << kIndexBits | static_cast<uint64_t>(index);
}
uint64_t SequenceOf(uint64_t ticket) { return ticket >> kIndexBits; }
int32_t IndexOf(uint64_t ticket) {
  return static_cast<int32_t>(ticket & ((1 << kIndexBits) - 1));
}

// A message lies in gRPC's read buffers, and keeps all of them. Their size is
// not known, so this estimate limits the number of cached messages too.
constexpr int64_t kSurroundingBytes = 256 * kKiB;

v1::Acks AcksOr(v1::Acks acks, v1::Acks otherwise) {
  return acks == v1::ACKS_UNSPECIFIED ? otherwise : acks;
}

absl::Status ProduceProtocolError(std::string_view what,
                                  std::string_view hint) {
  return MakeError(ErrorCode::kProtocolError, what, hint);
}

}  // namespace

ProduceStream::ProduceStream(const ServiceContext* context,
                             grpc::CallbackServerContext* call)
    : RawStream(context->streams, context->held,
                context->metrics->produce_streams(), call,
                context->reading->At(0)),
      context_(context),
      caller_(rpc::CallerOf(*call)),
      id_(context->streams->NewId()),
      timers_(context->reading->At(id_)),
      ledger_(kProduceCreditBytes) {}

void ProduceStream::OnMessage(const grpc::ByteBuffer& message) {
  absl::StatusOr<Received> read = rpc::ReadProduceRequest(message);
  if (!read.ok()) {
    Fail(read.status());
    return;
  }
  auto received = std::make_shared<Received>(*std::move(read));
  const auto bytes = static_cast<int64_t>(message.Length());
  if (!Throttle(received, bytes)) TakeAndRead(std::move(received), bytes);
}

void ProduceStream::OnRefused(const absl::Status& why) {
  // The client gets the results of earlier frames, and repeats only the others.
  if (CodeOf(why) == ErrorCode::kOverloaded) return Drain(why);
  Fail(why);
}

bool ProduceStream::Throttle(const std::shared_ptr<Received>& received,
                             int64_t bytes) {
  if (!opened_ || !received->view.message.has_produce()) return false;
  const absl::Duration wait = std::max(
      Charge(*context_, caller_, access::QuotaKind::kProducerBytes, bytes),
      Charge(*context_, caller_, access::QuotaKind::kRequests, 1));
  if (wait == absl::ZeroDuration()) return false;
  Hold(bytes);
  absl::MutexLock lock(&mutex_);
  throttled_ = {
      received, bytes, context_->clock->Monotonic(),
      timers_->After(gone_ ? absl::ZeroDuration() : wait,
                     [this, self = shared_from_this()] { EndThrottle(); })};
  return true;
}

void ProduceStream::EndThrottle() {
  absl::ReleasableMutexLock lock(&mutex_);
  const std::optional<ThrottledFrame> frame =
      std::exchange(throttled_, std::nullopt);
  if (!frame.has_value()) return;
  throttled_time_ += context_->clock->Monotonic() - frame->since;
  const bool dropped = closing_;
  lock.Release();
  timers_->Cancel(frame->timer);
  Hold(-frame->bytes);
  if (!dropped) return TakeAndRead(frame->received, frame->bytes);
  // The client sends it again.
  Charge(*context_, caller_, access::QuotaKind::kProducerBytes, -frame->bytes);
}

void ProduceStream::OnRulesChanged() {
  timers_->PostAlways([this, self = shared_from_this()] {
    {
      absl::MutexLock lock(&mutex_);
      if (!throttled_.has_value()) return;
    }
    if (AllowanceOf(*context_, caller_, access::QuotaKind::kProducerBytes)
            .wait <= kQuotaPatience)
      EndThrottle();
  });
}

void ProduceStream::TakeAndRead(std::shared_ptr<Received> received,
                                int64_t bytes) {
  const absl::Status taken = Take(std::move(received), bytes);
  if (!taken.ok()) {
    Fail(taken);
    return;
  }
  {
    absl::MutexLock lock(&mutex_);
    reading_paused_ = true;
    idle_.silences = 0;
  }
  ContinueReading();
}

absl::Status ProduceStream::Take(std::shared_ptr<Received> received,
                                 int64_t bytes) {
  const v1::ProduceStreamRequest& message = received->view.message;
  const bool is_open = message.frame_case() == v1::ProduceStreamRequest::kOpen;
  if (!opened_ && !is_open) {
    return ProduceProtocolError("the first frame of a stream is not Open",
                                "send Open first, then wait for Ready");
  }
  switch (message.frame_case()) {
    case v1::ProduceStreamRequest::kOpen:
      if (opened_)
        return ProduceProtocolError("the stream has sent Open twice",
                                    "send Open once");
      return TakeOpen(message.open());
    case v1::ProduceStreamRequest::kProduce:
      return TakeFrame(std::move(received), bytes);
    case v1::ProduceStreamRequest::kHeartbeat:
      return absl::OkStatus();
    case v1::ProduceStreamRequest::kClose: {
      absl::MutexLock lock(&mutex_);
      closing_ = true;
      return absl::OkStatus();
    }
    case v1::ProduceStreamRequest::FRAME_NOT_SET:
      break;
  }
  absl::MutexLock lock(&mutex_);
  *control_.emplace_back().mutable_unsupported() = ToProto(
      MakeError(ErrorCode::kUnsupportedFrame,
                "this broker does not support this type of frame",
                "send only frames of the version that GetServerInfo returns"));
  return absl::OkStatus();
}

absl::Status ProduceStream::TakeOpen(const v1::ProduceOpen& open) {
  opened_ = true;
  open_ = open;
  if (!open.client_name().empty()) caller_.client_name = open.client_name();
  const int64_t credit = std::min(
      kProduceCreditBytes,
      AllowanceOf(*context_, caller_, access::QuotaKind::kProducerBytes)
          .per_second);
  transaction_ = TransactionOf(open.transactional_id());
  open_.set_acks(AcksOr(open.acks(), v1::ACKS_ALL));
  {
    absl::MutexLock lock(&mutex_);
    heartbeat_ = HeartbeatFor(open.heartbeat_ms());
    v1::ProduceReady* ready = control_.emplace_back().mutable_ready();
    ready->set_session_id(absl::StrCat(context_->incarnation, "-", id_));
    ready->set_heartbeat_ms(absl::ToInt64Milliseconds(heartbeat_));
    ready->set_credit_bytes(credit);
    ready->set_message_bytes_max(kMessageBytesMax);
    ready->set_broker_id(context_->self.value());
    ready->set_metadata_version(context_->table->image().version().value());
  }
  WriteNext();
  ArmHeartbeat();
  return absl::OkStatus();
}

absl::Status ProduceStream::TakeFrame(std::shared_ptr<Received> received,
                                      int64_t bytes) {
  v1::ProduceFrame* frame = received->view.message.mutable_produce();
  const auto count = static_cast<int32_t>(received->view.batches.size());
  frame->set_acks(AcksOr(frame->acks(), open_.acks()));
  {
    absl::MutexLock lock(&mutex_);
    RETURN_IF_ERROR(
        ledger_.Open(frame->sequence(), bytes, count, reservation()));
    scarce_ = reservation() != nullptr && reservation()->scarce;
    ++posting_;
  }
  const absl::Status allowed = AuthorizeTransaction(
      caller_, context_->table->image(), open_.transactional_id());
  std::vector<RoutedBatch> routed;
  routed.reserve(count);
  for (int32_t i = 0; i < count; ++i) TakeBatch(received, i, allowed, &routed);
  for (RoutedBatch& each : routed) {
    if (each.batch.keeper != received) continue;
    each.batch.keeper_bytes = bytes + kSurroundingBytes;
  }
  if (context_->validator->TryValidate(&routed)) {
    PostFrame(std::move(routed));
    return absl::OkStatus();
  }
  {
    absl::MutexLock lock(&mutex_);
    validating_ = true;
    // The responses to earlier frames do not wait for the worker.
    --posting_;
  }
  Hold(bytes);
  context_->validator->ValidateOnWorker(
      std::move(routed), [this, self = shared_from_this(),
                          bytes](std::vector<RoutedBatch> checked) {
        Hold(-bytes);
        OnValidated(std::move(checked));
      });
  return absl::OkStatus();
}

void ProduceStream::OnValidated(std::vector<RoutedBatch> batches) {
  {
    absl::MutexLock lock(&mutex_);
    // The client may have sent later batches on a new stream by now.
    if (gone_) return;
    ++posting_;
  }
  PostFrame(std::move(batches));
  {
    absl::MutexLock lock(&mutex_);
    validating_ = false;
  }
  ContinueReading();
}

void ProduceStream::PostFrame(std::vector<RoutedBatch> batches) {
  // Answer would not name the topic.
  std::erase_if(batches, [this](const RoutedBatch& routed) {
    if (routed.refusal.ok()) return false;
    const TopicPartition& key = routed.partition->key();
    FailBatch(routed.batch.ticket,
              {routed.partition->topic(), key.topic.ToString(),
               key.partition.value(), key},
              routed.refusal);
    return true;
  });
  PostBatches(std::move(batches),
              [self = std::static_pointer_cast<ProduceStream>(
                   shared_from_this())] { self->OnPosted(); });
}

void ProduceStream::TakeBatch(const std::shared_ptr<Received>& received,
                              int32_t index, const absl::Status& allowed,
                              std::vector<RoutedBatch>* routed) {
  rpc::ProduceBatchView& view = received->view.batches[index];
  const v1::ProduceFrame& frame = received->view.message.produce();
  const uint64_t ticket = TicketOf(frame.sequence(), index);
  if (!view.envelope.has_topic()) {
    *view.envelope.mutable_topic() = open_.default_topic();
  }
  Destination destination;
  absl::StatusOr<RoutedBatch> result = context_->intake->Route(
      caller_, IncomingBatch{&view.envelope, view.encoded, received},
      &destination);
  if (destination.key.has_value()) {
    absl::MutexLock lock(&mutex_);
    ledger_.SetDestination(frame.sequence(), index, *destination.key);
  }
  if (!allowed.ok()) result = allowed;
  if (!result.ok()) {
    FailBatch(ticket, destination, result.status());
    return;
  }
  result->batch.sink =
      std::static_pointer_cast<ProduceStream>(shared_from_this());
  result->batch.ticket = ticket;
  result->batch.acks = frame.acks();
  result->batch.transaction = transaction_;
  routed->push_back(*std::move(result));
}

void ProduceStream::FailBatch(uint64_t ticket, const Destination& destination,
                              const absl::Status& why) {
  v1::ProduceFailure failure;
  failure.set_topic(destination.topic);
  failure.set_topic_id(destination.topic_id);
  failure.set_partition(destination.partition);
  *failure.mutable_error() = ToProto(ForCaller(*context_, why));
  absl::MutexLock lock(&mutex_);
  ledger_.Fail(SequenceOf(ticket), std::move(failure));
}

void ProduceStream::Answer(uint64_t ticket,
                           const absl::StatusOr<ProduceReceipt>& receipt) {
  absl::MutexLock lock(&mutex_);
  if (receipt.ok()) {
    ledger_.Store(SequenceOf(ticket), IndexOf(ticket), *receipt);
    if (!unsent_since_.has_value() && ledger_.answers() > 0)
      unsent_since_ = context_->clock->Monotonic();
    return;
  }
  const TopicPartition key =
      ledger_.DestinationOf(SequenceOf(ticket), IndexOf(ticket));
  v1::ProduceFailure failure;
  failure.set_topic_id(key.topic.ToString());
  failure.set_partition(key.partition.value());
  *failure.mutable_error() = ToProto(ForCaller(*context_, receipt.status()));
  ledger_.Fail(SequenceOf(ticket), std::move(failure));
}

void ProduceStream::OnResponsesEnd() {
  {
    absl::MutexLock lock(&mutex_);
    if (posting_ > 0) return;
  }
  ContinueReading();
}

void ProduceStream::OnPosted() {
  {
    absl::MutexLock lock(&mutex_);
    --posting_;
  }
  ContinueReading();
}

void ProduceStream::ContinueReading() {
  bool read = false;
  bool end = false;
  absl::Status status;
  {
    absl::MutexLock lock(&mutex_);
    read = ClaimNextRead();
    end = closing_ && ledger_.frames() == 0;
    status = end_;
  }
  if (read) ReadNext();
  if (end) {
    End(status);
  } else {
    WriteNext();
  }
}

bool ProduceStream::ClaimNextRead() {
  if (!reading_paused_ || closing_ || validating_) return false;
  if (ledger_.frames() >= (scarce_ ? 1 : kFramesOpenMax)) return false;
  // If a client does not read responses, its messages are not read either.
  // Otherwise a few bytes of garbage would cause many bytes of responses.
  if (ledger_.answers() + control_.size() >= kAnswersMax) return false;
  reading_paused_ = false;
  return true;
}

bool ProduceStream::NextMessage(grpc::ByteBuffer* message) {
  v1::ProduceStreamResponse response;
  bool read = false;
  {
    absl::MutexLock lock(&mutex_);
    if (!control_.empty()) {
      response = std::move(control_.front());
      control_.pop_front();
    } else if (!ledger_.TakeMessage(&response)) {
      return false;
    }
    if (response.has_ack())
      response.mutable_ack()->set_throttled_ms(
          absl::ToInt64Milliseconds(std::exchange(throttled_time_, {})));
    if (unsent_since_.has_value() && ledger_.answers() == 0) {
      context_->metrics->stages().Record(
          ProduceStage::kAnswer, context_->clock->Monotonic() - *unsent_since_);
      unsent_since_.reset();
    }
    idle_.wrote = true;
    read = ClaimNextRead();
  }
  *message = rpc::WriteMessage(response);
  if (read) ReadNext();
  return true;
}

void ProduceStream::ArmHeartbeat() {
  absl::MutexLock lock(&mutex_);
  if (gone_) return;
  timer_ = timers_->After(heartbeat_, [weak = weak_from_this()] {
    const std::shared_ptr<RawStream> stream = weak.lock();
    if (stream != nullptr)
      static_cast<ProduceStream*>(stream.get())->WriteHeartbeat();
  });
}

void ProduceStream::WriteHeartbeat() {
  bool failed = false;
  absl::Status silent;
  {
    absl::MutexLock lock(&mutex_);
    failed = failed_;
    if (!closing_ && !reading_paused_ && !throttled_.has_value() &&
        !awaits_memory() && ++idle_.silences > kHeartbeatsMissed) {
      silent = SilentFor(heartbeat_);
    }
    const bool idle = !std::exchange(idle_.wrote, false) && control_.empty();
    if (!failed && silent.ok() && idle) {
      control_.emplace_back().mutable_heartbeat()->set_time_ms(
          context_->clock->WallMs());
    }
  }
  // The client was notified of the end an interval ago, but the call still
  // exists.
  if (failed) return Abort();
  ArmHeartbeat();
  if (!silent.ok()) return Fail(silent);
  WriteNext();
}

void ProduceStream::Fail(const absl::Status& why) {
  {
    absl::MutexLock lock(&mutex_);
    closing_ = true;
    failed_ = true;
    *control_.emplace_back().mutable_failed() = ToProto(why);
    end_ = why;
  }
  // Earlier batches are still processed, but this stream is not notified any
  // more.
  End(why);
}

void ProduceStream::OnHalfClose() {
  {
    absl::MutexLock lock(&mutex_);
    closing_ = true;
  }
  ContinueReading();
}

void ProduceStream::OnStreamClosed() {
  env::TimerId timer = 0;
  {
    absl::MutexLock lock(&mutex_);
    closing_ = true;
    gone_ = true;
    timer = timer_;
    if (throttled_.has_value())
      timers_->PostAlways([this, self = shared_from_this()] { EndThrottle(); });
  }
  timers_->Cancel(timer);
}

void ProduceStream::GoAway() {
  Drain(MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                  "open a new stream to another broker"));
}

void ProduceStream::Drain(const absl::Status& why) {
  {
    absl::MutexLock lock(&mutex_);
    if (std::exchange(going_away_, true)) return;
    closing_ = true;
    end_ = why;
    v1::GoAway* away = control_.emplace_back().mutable_go_away();
    away->set_reason(std::string(why.message()));
    away->set_deadline_ms(0);
  }
  ContinueReading();
}

}  // namespace barnabas::broker
