#include "client/group/group_link.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/rpc/frame_codec.h"
#include "proto/types/offsets_topic.h"

namespace barnabas::client {

GroupLink::GroupLink(const GroupConsumerOptions& options, Deps deps)
    : deps_(std::move(deps)),
      offsets_partition_(OffsetsPartitionOf(options.group).value()),
      membership_(options, deps_.seed) {
  deps_.view->Watch(kOffsetsTopic);
}

GroupLink::~GroupLink() { deps_.loop->Cancel(timer_); }

void GroupLink::Flush() {
  if (flush_posted_.exchange(true)) return;
  deps_.loop->PostAlways([weak = weak_from_this()] {
    const std::shared_ptr<GroupLink> self = weak.lock();
    if (self == nullptr) return;
    self->flush_posted_ = false;
    self->Advance();
  });
}

void GroupLink::OnViewRound() {
  // The fetcher ends the watch if the member stops reading this topic.
  deps_.view->Watch(kOffsetsTopic);
  const std::string* leader =
      deps_.view->table().EndpointOf(kOffsetsTopic, offsets_partition_);
  if (leader == nullptr || *leader == elected_) return;
  const bool moved = !std::exchange(elected_, *leader).empty();
  if (!moved || stream_ == nullptr || endpoint_ == elected_) return;
  OnClosed(MakeError(ErrorCode::kNotCoordinator,
                     absl::StrCat("the coordinator has moved to ", elected_)));
}

void GroupLink::OnMessage(grpc::ByteBuffer message) {
  v1::JoinSessionResponse response;
  const absl::Status read = rpc::ReadMessage(message, &response);
  if (!read.ok()) return OnClosed(read);
  Access()->OnResponse(response, Now());
  Advance();
}

void GroupLink::OnClosed(const absl::Status& status) {
  Access()->OnStreamEnded(deps_.view->table().Unreached(endpoint_, status),
                          Now());
  Advance();
}

void GroupLink::Advance() {
  const MembershipEffects effects = Access()->Advance(Now());
  if (effects.close_stream) {
    VLOG(1) << "The group session with " << endpoint_
            << " ended: " << Access()->status().message();
    stream_.reset();
    // The watch of the view reports most changes. A refresh for each attempt
    // would burden brokers that are slow already.
    if (Now() >= refresh_at_) {
      refresh_at_ = Now() + absl::Seconds(5);
      deps_.view->Refresh();
    }
  }
  if (effects.open_stream) {
    endpoint_ = ChooseEndpoint(effects.coordinator);
    stream_ = rpc::ByteStream::Open(*deps_.channels, endpoint_,
                                    "/barnabas.v1.Groups/JoinSession",
                                    deps_.loop, this);
  }
  for (const v1::JoinSessionRequest& request : effects.requests) {
    stream_->Write(rpc::WriteMessage(request));
  }
  deps_.loop->Cancel(std::exchange(timer_, 0));
  if (effects.wake_at != absl::InfiniteDuration()) {
    timer_ = deps_.loop->After(effects.wake_at - Now(), [this] { Advance(); });
  }
  deps_.on_news();
}

std::string GroupLink::ChooseEndpoint(const std::optional<LeaderHint>& hint) {
  const ClusterTable& table = deps_.view->table();
  if (hint.has_value()) {
    // A broker with old metadata may name a former coordinator that is silent.
    const KnownTopic* topic = table.Find(kOffsetsTopic);
    if (!elected_.empty() && hint->epoch != kNoLeaderEpoch &&
        topic != nullptr && offsets_partition_ < topic->partitions.size() &&
        hint->epoch.value() < topic->partitions[offsets_partition_].epoch) {
      return elected_;
    }
    if (!hint->endpoint.empty()) return hint->endpoint;
    const std::string* known = table.EndpointOfBroker(hint->broker.value());
    if (known != nullptr) return *known;
  }
  if (!elected_.empty() && elected_ != endpoint_) return elected_;
  const std::string next = deps_.view->AnyEndpoint(turn_++);
  return next != endpoint_ ? next : deps_.view->AnyEndpoint(turn_++);
}

}  // namespace barnabas::client
