#include "broker/kafka/connection.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/kafka/call.h"
#include "broker/kafka/errors.h"
#include "broker/kafka/fetch_state.h"
#include "broker/kafka/share_session.h"
#include "proto/kafka/discovery_messages.h"
#include "proto/kafka/wire.h"
#include "proto/types/error.h"
#include "proto/types/text.h"

namespace barnabas::broker {
namespace {

// No request begins while the client has more than this to read.
constexpr int64_t kUnsentBytesMax = kMiB;
// After this much work, the other connections of the loop have their turn.
constexpr int kRequestsPerTurn = 64;
constexpr int kReceivesPerTurn = 4;

// The fields that the header of a request has in all versions.
struct RequestHeader {
  explicit RequestHeader(kafka::Reader& in)
      : key(in.Int<int16_t>()),
        version(in.Int<kafka::Version>()),
        correlation_id(in.Int<int32_t>()),
        client_id(in.Bytes(std::max<int16_t>(in.Int<int16_t>(), 0))) {}

  int16_t key;
  kafka::Version version;
  int32_t correlation_id;
  std::string_view client_id;
};

}  // namespace

KafkaConnection::KafkaConnection(KafkaServer* server, env::EventLoop* loop,
                                 std::unique_ptr<env::Socket> socket,
                                 std::string peer,
                                 std::function<void()> on_closed)
    : server_(server),
      loop_(loop),
      peer_(std::move(peer)),
      socket_(std::move(socket)),
      on_closed_(std::move(on_closed)),
      reader_(server->context().buffers),
      login_(&server->context(), peer_) {}

KafkaConnection::~KafkaConnection() = default;

void KafkaConnection::Start() {
  const absl::Status started = socket_->Start(this);
  if (!started.ok()) Close(AsStd(started.message()));
}

void KafkaConnection::OnReady(env::Readiness readiness) {
  const std::shared_ptr<KafkaConnection> self = shared_from_this();
  if (!WantsInput()) {
    if (readiness.broken) return Close();
    // Most clients send nothing meanwhile, so this usually saves two system
    // calls.
    if (readiness.read) interest_.read = false;
  }
  Advance(readiness.read || readiness.broken);
}

void KafkaConnection::PostAdvance() {
  if (std::exchange(advance_posted_, true)) return;
  loop_->PostAlways([self = shared_from_this()] {
    self->advance_posted_ = false;
    self->Advance(/*readable=*/false);
  });
}

void KafkaConnection::Advance(bool readable) {
  if (socket_ == nullptr) return;
  {
    absl::MutexLock lock(&mutex_);
    collecting_ = true;
  }
  int requests = 0;
  int receives = 0;
  while (socket_ != nullptr) {
    if (requests < kRequestsPerTurn && TryBegin()) {
      ++requests;
    } else if (WantsInput() && receives < kReceivesPerTurn &&
               (readable || socket_->HasBuffered())) {
      ++receives;
      readable = Receive();
    } else if (!Collect() && socket_ != nullptr) {
      const bool was_full = writer_.unsent_bytes() > kUnsentBytesMax;
      Send();
      if (was_full && writer_.unsent_bytes() <= kUnsentBytesMax) continue;
      if (EndCollecting()) break;
    }
  }
  if (socket_ == nullptr) return;
  if ((requests == kRequestsPerTurn && reader_.Peek().has_value()) ||
      (WantsInput() && socket_->HasBuffered()))
    PostAdvance();
  Settle();
}

bool KafkaConnection::TryBegin() {
  if (draining_ || deferred_ || sasl_reply_ != nullptr || quota_timer_ != 0)
    return false;
  Identify();
  using Input = RequestReader::Input;
  const bool bare = login_.ExpectsBareMessage();
  reader_.Expect(bare                  ? Input::kBareSaslMessage
                 : login_.IsAccepted() ? Input::kRequest
                                       : Input::kLoginRequest);
  const std::optional<std::string_view> request = reader_.Peek();
  if (!request.has_value()) {
    const absl::Status size = reader_.CheckSize();
    if (!size.ok()) {
      EndAfterResponses(std::string(size.message()));
    } else if (const int64_t bytes = reader_.NeededReservation();
               bytes > 0 && !reserving_) {
      // A request that waits for a quota must not keep memory from others.
      if (TryAdmit(reader_.PeekLarge(), bytes)) Reserve(bytes);
    }
    return false;
  }
  if (writer_.unsent_bytes() > kUnsentBytesMax) return false;
  const KafkaServer::Row* const row =
      bare ? nullptr : server_->Find(kafka::Reader(*request).Int<int16_t>());
  if (!slots_.empty()) {
    if (row != last_row_) Interrupt();
    if (row == nullptr || last_row_ == nullptr ||
        row->traits.overlap == Overlap::kNone ||
        row->traits.overlap != last_row_->traits.overlap ||
        slots_.size() >= kOpenRequestsMax ||
        open_bytes_ + std::ssize(*request) > kOpenRequestBytesMax)
      return false;
  }
  if (bare) {
    BeginBareSasl(*request);
  } else {
    if (!TryAdmit(*request, std::ssize(*request))) return false;
    Begin(row, *request);
  }
  reader_.Pop();
  return true;
}

void KafkaConnection::Identify() {
  if (identified_) return;
  // A request proves that the first handshake is over, also if the socket
  // reports another one, such as an update of its keys.
  if (socket_->InHandshake() && !reader_.Peek().has_value() &&
      reader_.NeededReservation() == 0)
    return;
  identified_ = true;
  login_.SetCertificate(socket_->Peer(server_->context().common_name));
}

bool KafkaConnection::TryAdmit(std::string_view head, int64_t bytes) {
  if (!charge_.has_value()) {
    kafka::Reader in(head);
    const RequestHeader header(in);
    const KafkaServer::Row* const row = server_->Find(header.key);
    // Begin refuses it, unless the rest of the header arrives before.
    if (row == nullptr || !in.valid()) return true;
    CHECK(identified_) << "a client is identified before its request";
    const image::ClusterImage image = server_->context().table->image();
    const absl::Status admitted = login_.Admit(*row, image.rules());
    if (!admitted.ok()) {
      EndAfterResponses(absl::StrCat(AsAbsl(row->api->name), " of ",
                                     DescribeClient(header.client_id), ": ",
                                     *KafkaMessageOf(admitted)));
      return false;
    }
    charge_.emplace(
        &server_->context(), login_.CallerOf(*row, header.client_id),
        image.rules().quotas.empty() ? QuotaUse::kNone : row->traits.quota_use,
        bytes);
  }
  const absl::Duration wait = charge_->Wait();
  if (wait == absl::ZeroDuration()) return true;
  quota_timer_ = loop_->After(absl::Ceil(wait, absl::Microseconds(1)),
                              [self = shared_from_this()] {
                                self->quota_timer_ = 0;
                                self->Advance(/*readable=*/false);
                              });
  return false;
}

uint64_t KafkaConnection::AddSlot(const KafkaServer::Row* row, int64_t bytes) {
  slots_.push_back(
      {.request_bytes = bytes,
       .produces = row != nullptr && row->traits.overlap == Overlap::kProduce});
  open_bytes_ += bytes;
  last_row_ = row;
  idle_seconds_ = arrival_seconds_ = 0;
  return first_slot_ + slots_.size() - 1;
}

void KafkaConnection::Begin(const KafkaServer::Row* row,
                            std::string_view request) {
  const uint64_t number = AddSlot(row, std::ssize(request));
  kafka::Reader in(request);
  const auto [key, version, correlation_id, client_id] = RequestHeader(in);
  KafkaCall::Header header{.api = row == nullptr ? nullptr : row->api,
                           .version = version,
                           .correlation_id = correlation_id,
                           .client_id = ToUtf8(client_id)};
  if (charge_.has_value()) {
    header.caller = charge_->caller();
    header.quota_use = charge_->use();
    charge_.reset();
  }
  const bool served = row != nullptr && version >= row->api->oldest &&
                      version <= row->api->newest;
  if (!served && key == kafka::ApiVersionsRequest::kApi.key) {
    // Every client can read version 0, and then asks again.
    header.version = 0;
    KafkaCall call(shared_from_this(), number, std::move(header), nullptr);
    return call.Reply(kafka::ApiVersionsResponse{
        .error_code = call.Count(kafka::Error::kUnsupportedVersion),
        .api_keys = {{key, call.api().oldest, call.api().newest}}});
  }
  const kafka::Format format =
      served ? row->api->FormatOf(version) : kafka::Format();
  if (format.flexible) in.EndStructure([](size_t, kafka::Reader&) {});
  if (!served || !in.valid()) {
    draining_ = true;
    const std::string what =
        served ? "a malformed header"
        : row == nullptr
            ? absl::StrCat("the API key ", key, ", which is not served")
            : absl::StrCat("version ", version, " of ", AsAbsl(row->api->name),
                           "; the versions ", row->api->oldest, " to ",
                           row->api->newest, " are served");
    return Complete({.number = number,
                     .close = absl::StrCat(DescribeClient(header.client_id),
                                           " sent ", what)});
  }
  row->requests->Increment();
  kafka::Decoder body(request.substr(request.size() - in.bytes_left()), format);
  row->serve(
      std::make_shared<KafkaCall>(
          shared_from_this(), number, std::move(header),
          row->traits.overlap == Overlap::kProduce ? reader_.keeper() : nullptr,
          reader_.keeper_bytes()),
      body);
}

void KafkaConnection::BeginBareSasl(std::string_view message) {
  const uint64_t number = AddSlot(nullptr, std::ssize(message));
  ContinueLogin(std::string(message),
                [this, number](const absl::StatusOr<std::string>& reply) {
                  // This form has no place for an error.
                  if (!reply.ok())
                    return Complete({.number = number,
                                     .close = KafkaMessageOf(reply.status())});
                  kafka::Writer out;
                  out.Int(static_cast<int32_t>(reply->size()));
                  out.Bytes(*reply);
                  Complete({number, {out.Take()}});
                });
}

void KafkaConnection::ContinueLogin(const std::string& message,
                                    SaslReply reply) {
  sasl_reply_ = std::move(reply);
  login_.exchange()->Continue(
      message,
      [weak = weak_from_this()](absl::StatusOr<SaslExchange::Step> step) {
        const std::shared_ptr<KafkaConnection> self = weak.lock();
        if (self == nullptr) return;
        self->loop_->PostAlways([self, step = std::move(step)]() mutable {
          self->OnSaslStep(std::move(step));
        });
      });
}

void KafkaConnection::OnSaslStep(absl::StatusOr<SaslExchange::Step> step) {
  const access::Identity before = login_.identity();
  // A login is recorded also if its client has not waited for the result.
  const absl::StatusOr<std::string> reply = login_.OnStep(std::move(step));
  if (socket_ == nullptr) return;
  if (!reply.ok()) EndAfterResponses();
  if (login_.IsAccepted()) login_seconds_ = 0;
  // A fetch session keeps the partitions that the previous groups could read.
  if (fetch_state_ != nullptr && login_.identity() != before)
    std::exchange(fetch_state_, nullptr)->Close();
  std::exchange(sasl_reply_, nullptr)(reply);
  Advance(/*readable=*/false);
}

void KafkaConnection::EndAfterResponses(std::string reason) {
  draining_ = true;
  slots_.push_back({0, Completion{.close = std::move(reason)}});
  Interrupt();
}

bool KafkaConnection::WantsInput() const {
  return !draining_ && !reserving_ && !reader_.Peek().has_value() &&
         reader_.NeededReservation() == 0 && reader_.CheckSize().ok();
}

bool KafkaConnection::Receive() {
  const absl::StatusOr<bool> full = reader_.Receive(*socket_);
  if (full.ok()) return *full;
  // The client may have closed only its direction, and still read responses.
  draining_ = true;
  Interrupt();
  return false;
}

void KafkaConnection::Reserve(int64_t bytes) {
  const auto granted = [weak = weak_from_this(),
                        loop = loop_](BufferBudget::Reservation reservation) {
    loop->PostAlways([weak, reservation = std::move(reservation)]() mutable {
      const std::shared_ptr<KafkaConnection> self = weak.lock();
      if (self == nullptr || self->socket_ == nullptr) return;
      self->reserving_ = false;
      self->reader_.SetReservation(std::move(reservation));
      self->Advance(/*readable=*/true);
    });
  };
  BufferBudget::Reservation reservation =
      server_->budget().Reserve(bytes, weak_from_this(), granted);
  reserving_ = reservation == nullptr;
  if (!reserving_) reader_.SetReservation(std::move(reservation));
}

void KafkaConnection::Complete(Completion completion) {
  completion.time = loop_->clock().Monotonic();
  {
    absl::MutexLock lock(&mutex_);
    completed_.push_back(std::move(completion));
    if (std::exchange(collecting_, true)) return;
  }
  const std::shared_ptr<KafkaConnection> self = shared_from_this();
  if (loop_->IsOnLoop()) return OnCompleted();
  loop_->RunOrPost([self] { self->OnCompleted(); });
}

void KafkaConnection::OnCompleted() {
  do {
    Collect();
    if (socket_ != nullptr) Send();
  } while (!EndCollecting());
  if (socket_ == nullptr) return;
  // This may be the thread of a partition, which must not run handlers.
  if (reader_.Peek().has_value()) PostAdvance();
  Settle();
}

bool KafkaConnection::EndCollecting() {
  absl::MutexLock lock(&mutex_);
  collecting_ = !completed_.empty();
  return !collecting_;
}

bool KafkaConnection::Collect() {
  std::vector<Completion> completed;
  {
    absl::MutexLock lock(&mutex_);
    completed.swap(completed_);
  }
  if (socket_ == nullptr) return false;
  for (Completion& each : completed)
    slots_[each.number - first_slot_].completion = std::move(each);
  bool any = false;
  for (; !slots_.empty() && slots_.front().completion.has_value();
       slots_.pop_front(), ++first_slot_) {
    Completion& first = *slots_.front().completion;
    if (first.close.has_value()) {
      const std::string reason = *std::move(first.close);
      Send();
      Close(reason);
      return false;
    }
    if (slots_.front().produces) {
      server_->stages().Record(ProduceStage::kAnswer,
                               loop_->clock().Monotonic() - first.time);
    }
    writer_.Add(std::move(first.response));
    open_bytes_ -= slots_.front().request_bytes;
    interrupt_ = nullptr;
    any = true;
  }
  return any;
}

void KafkaConnection::Send() {
  const int64_t before = writer_.unsent_bytes();
  if (before == 0) return;
  const absl::Status sent = writer_.Send(*socket_);
  if (writer_.unsent_bytes() < before) unread_seconds_ = 0;
  // Clients leave whenever they like, so errors of the socket are not logged.
  if (!sent.ok())
    Close(CodeOf(sent) == ErrorCode::kLogTruncated ? AsStd(sent.message())
                                                   : "");
}

void KafkaConnection::Settle() {
  if (draining_ && slots_.empty() && writer_.unsent_bytes() == 0)
    return Close();
  reader_.Trim(/*more_expected=*/!slots_.empty());
  interest_ = {.read = interest_.read || WantsInput(),
               .write = writer_.unsent_bytes() > 0,
               .read_bytes = reader_.AwaitedBytes()};
  socket_->SetInterest(interest_);
  const int64_t held =
      reader_.held_bytes() + open_bytes_ + writer_.held_bytes() +
      (fetch_state_ == nullptr ? 0 : fetch_state_->held_bytes()) +
      (share_session_ == nullptr ? 0 : share_session_->held_bytes());
  server_->budget().Hold(std::exchange(held_bytes_, held), held);
}

void KafkaConnection::OnInterrupt(uint64_t number,
                                  absl::AnyInvocable<void()> end) {
  if (socket_ == nullptr) return end();
  if (number >= first_slot_) interrupt_ = std::move(end);
  if (draining_) Interrupt();
}

void KafkaConnection::Resume(env::Task rest) {
  loop_->PostAlways(
      [self = shared_from_this(), rest = std::move(rest)]() mutable {
        self->deferred_ = false;
        if (self->socket_ != nullptr) rest();
        self->Advance(/*readable=*/false);
      });
}

void KafkaConnection::Interrupt() {
  if (interrupt_ != nullptr) std::exchange(interrupt_, nullptr)();
}

FetchState& KafkaConnection::fetch_state() {
  if (fetch_state_ == nullptr)
    fetch_state_ = std::make_shared<FetchState>(loop_, socket_->sends_files());
  return *fetch_state_;
}

ShareSession& KafkaConnection::share_session() {
  if (share_session_ == nullptr)
    share_session_ = std::make_unique<ShareSession>(&server_->context());
  return *share_session_;
}

void KafkaConnection::Tick() {
  if (socket_ == nullptr) return;
  const bool unread = writer_.unsent_bytes() > 0;
  idle_seconds_ =
      slots_.empty() && !unread && quota_timer_ == 0 ? idle_seconds_ + 1 : 0;
  arrival_seconds_ = reader_.IsReadingLarge() ? arrival_seconds_ + 1 : 0;
  unread_seconds_ = unread ? unread_seconds_ + 1 : 0;
  Identify();
  login_seconds_ = login_.IsAccepted() ? 0 : login_seconds_ + 1;
  if (const absl::Status valid = login_.CheckNotRevoked(); !valid.ok()) {
    Close(absl::StrCat(login_.identity().principal, ": ", valid.message()));
  } else if (login_seconds_ > kLoginSecondsMax) {
    Close(absl::StrCat("it did not log in within ", kLoginSecondsMax, " s"));
  } else if (arrival_seconds_ > kArrivalSecondsMax) {
    Close(absl::StrCat("a large request did not arrive within ",
                       kArrivalSecondsMax, " s"));
  } else if (unread_seconds_ > kUnreadSecondsMax) {
    Close(absl::StrCat("it read nothing of a response for ", kUnreadSecondsMax,
                       " s"));
  } else if (idle_seconds_ > (socket_->InHandshake() ? kHandshakeSecondsMax
                                                     : kIdleSecondsMax)) {
    Close();
  }
}

void KafkaConnection::Drain() {
  if (socket_ == nullptr) return;
  // Complete requests that were read begin first, as far as they may.
  Advance(/*readable=*/false);
  draining_ = true;
  Interrupt();
  if (socket_ != nullptr) Settle();
}

void KafkaConnection::Close(std::string_view reason) {
  if (socket_ == nullptr) return;
  const std::shared_ptr<KafkaConnection> self = shared_from_this();
  if (!reason.empty()) server_->closed_log().Add(peer_, std::string(reason));
  socket_ = nullptr;
  if (fetch_state_ != nullptr) std::exchange(fetch_state_, nullptr)->Close();
  Interrupt();
  if (share_session_ != nullptr) share_session_->Close();
  sasl_reply_ = nullptr;
  if (quota_timer_ != 0) loop_->Cancel(quota_timer_);
  if (charge_.has_value()) charge_->Refund();
  slots_.clear();
  reader_.Clear();
  writer_.Clear();
  server_->budget().Hold(std::exchange(held_bytes_, 0), 0);
  std::exchange(on_closed_, nullptr)();
}

}  // namespace barnabas::broker
