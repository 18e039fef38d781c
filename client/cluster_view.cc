#include "client/cluster_view.h"

#include <algorithm>
#include <utility>

#include "barnabas/v1/discovery.grpc.pb.h"
#include "client/rpc/unary_call.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::client {
namespace {

// The delay before rounds that are requested immediately after each other; it
// increases.
constexpr BackoffRange kRoundGap{absl::Milliseconds(10),
                                 absl::Milliseconds(500)};
// After this time without rounds, the delay is short again.
constexpr absl::Duration kRefreshMemory = absl::Seconds(1);
// Timeout of a call.
constexpr absl::Duration kCallTimeout = absl::Seconds(3);
// The first delay if a leader does not know yet that it leads.
constexpr absl::Duration kLeaderDelay = absl::Milliseconds(10);
// The most nodes that are asked at the same time.
constexpr size_t kInquiriesMax = 2;

}  // namespace

ClusterView::ClusterView(Deps deps)
    : deps_(std::move(deps)),
      alive_(std::make_shared<LifetimeToken>()),
      watch_({deps_.channels, deps_.loop, [this] { Refresh(); },
              [this] {
                suspect_ = watch_.endpoint();
                ++turn_;
                Refresh();
              }}),
      turn_(deps_.seed) {
  alive_->view = this;
}

ClusterView::~ClusterView() {
  alive_->view = nullptr;
  deps_.loop->Cancel(timer_);
}

void ClusterView::Watch(const std::string& topic) {
  if (watched_.insert(topic).second || table_.Find(topic) == nullptr) {
    Refresh();
  }
}

void ClusterView::Unwatch(const std::string& topic) { watched_.erase(topic); }

void ClusterView::Refresh() {
  if (std::exchange(wanted_, true) || !inquiries_.empty()) return;
  const absl::Duration since = deps_.loop->clock().Monotonic() - began_;
  if (since > kRefreshMemory) recent_refreshes_ = 0;
  const BackoffRange after_failure{deps_.options.backoff_first,
                                   deps_.options.backoff_max};
  const absl::Duration gap =
      failures_ == 0 ? BackoffDelay(kRoundGap, recent_refreshes_++, deps_.seed)
                     : BackoffDelay(after_failure, failures_ - 1, deps_.seed);
  if (since >= gap) {
    Begin();
  } else {
    ArmTimer(gap - since);
  }
}

void ClusterView::ArmTimer(absl::Duration delay) {
  deps_.loop->Cancel(timer_);
  timer_ = deps_.loop->After(delay, [alive = alive_] {
    if (alive->view != nullptr) alive->view->OnTimer();
  });
}

void ClusterView::OnTimer() {
  if (inquiries_.empty()) return Begin();
  if (inquiries_.size() < kInquiriesMax) AskNext();
  ArmTimer(kPatience);
}

std::vector<std::string> ClusterView::Endpoints() const {
  // Running brokers first, then the initial addresses, because all brokers may
  // have moved.
  std::vector<std::string> endpoints = table_.LiveEndpoints();
  for (std::string& bootstrap : BootstrapOf(deps_.options)) {
    if (std::find(endpoints.begin(), endpoints.end(), bootstrap) ==
        endpoints.end()) {
      endpoints.push_back(std::move(bootstrap));
    }
  }
  std::rotate(
      endpoints.begin(),
      endpoints.begin() + static_cast<std::ptrdiff_t>(turn_ % endpoints.size()),
      endpoints.end());
  if (deps_.is_silent != nullptr) {
    std::stable_partition(endpoints.begin(), endpoints.end(),
                          [this](const std::string& endpoint) {
                            return !deps_.is_silent(endpoint);
                          });
  }
  std::stable_partition(
      endpoints.begin(), endpoints.end(),
      [this](const std::string& endpoint) { return endpoint != suspect_; });
  return endpoints;
}

std::string ClusterView::AnyEndpoint(int failures) const {
  const std::vector<std::string> endpoints = Endpoints();
  return endpoints[static_cast<size_t>(failures) % endpoints.size()];
}

std::optional<BackoffRange> ClusterView::OnRefused(
    const std::string& topic, int32_t partition, const std::string& endpoint,
    const absl::Status& refusal) {
  BackoffRange delay{deps_.options.backoff_first, deps_.options.backoff_max};
  const std::optional<LeaderHint> hint = LeaderOf(refusal);
  if (!hint.has_value()) {
    if (CodeOf(refusal) == ErrorCode::kLeaderNotAvailable) suspect_ = endpoint;
    return delay;
  }
  if (!table_.ApplyHint(topic, partition, *hint)) {
    delay.first = std::min(delay.first, kLeaderDelay);
  }
  const std::string* leader = table_.EndpointOf(topic, partition);
  if (leader != nullptr && *leader != endpoint) return std::nullopt;
  return delay;
}

absl::Status ClusterView::AccessRefusalOf(const std::string& topic) const {
  const KnownTopic* known = table_.Find(topic);
  const absl::Status& status =
      last_status_.ok() && known != nullptr ? known->status : last_status_;
  return IsAccessRefusal(status) ? status : absl::OkStatus();
}

void ClusterView::Begin() {
  wanted_ = false;
  asked_.clear();
  began_ = deps_.loop->clock().Monotonic();
  AskNext();
  ArmTimer(kPatience);
}

void ClusterView::AskNext() {
  const std::vector<std::string> endpoints = Endpoints();
  const auto next = std::find_if_not(
      endpoints.begin(), endpoints.end(),
      [this](const std::string& each) { return asked_.contains(each); });
  if (next == endpoints.end()) return;
  const std::string& endpoint = *next;
  asked_.insert(endpoint);
  const uint64_t inquiry = ++last_inquiry_;
  inquiries_[inquiry] = endpoint;
  auto stub =
      std::make_shared<v1::Discovery::Stub>(deps_.channels->Get(endpoint));
  rpc::CallUnary<v1::DescribeClusterResponse>(
      {std::min(kCallTimeout, deps_.options.request_timeout), false,
       deps_.channels->HeaderFor(endpoint)},
      v1::DescribeClusterRequest(),
      [stub](auto... arguments) {
        stub->async()->DescribeCluster(arguments...);
      },
      [alive = alive_, loop = deps_.loop, inquiry,
       stub](absl::StatusOr<v1::DescribeClusterResponse> answer) {
        loop->PostAlways([alive, inquiry, answer = std::move(answer)] {
          ClusterView* view = alive->view;
          if (view == nullptr || !view->inquiries_.contains(inquiry)) return;
          if (!answer.ok()) return view->End(inquiry, answer.status());
          view->table_.Update(*answer);
          view->AskTopics(inquiry, answer->metadata_version(),
                          std::vector<std::string>(view->watched_.begin(),
                                                   view->watched_.end()),
                          0);
        });
      });
}

void ClusterView::AskTopics(uint64_t inquiry, int64_t version,
                            std::vector<std::string> names, size_t begin) {
  const std::string& endpoint = inquiries_.at(inquiry);
  if (begin >= names.size()) {
    // The watch reports changes that occurred during the round.
    watch_.Follow(endpoint, {names.begin(), names.end()}, version);
    return End(inquiry, absl::OkStatus());
  }
  const size_t end = std::min<size_t>(names.size(), begin + kItemsPerCallMax);
  v1::DescribeTopicsRequest request;
  request.set_include_internal(true);
  for (size_t i = begin; i < end; ++i) {
    request.add_topics()->set_name(names[i]);
  }
  auto stub =
      std::make_shared<v1::Discovery::Stub>(deps_.channels->Get(endpoint));
  rpc::CallUnary<v1::DescribeTopicsResponse>(
      {std::min(kCallTimeout, deps_.options.request_timeout), false,
       deps_.channels->HeaderFor(endpoint)},
      std::move(request),
      [stub](auto... arguments) {
        stub->async()->DescribeTopics(arguments...);
      },
      [alive = alive_, loop = deps_.loop, stub, inquiry, version,
       names = std::move(names),
       end](absl::StatusOr<v1::DescribeTopicsResponse> answer) mutable {
        loop->PostAlways([alive, inquiry, version, names = std::move(names),
                          end, answer = std::move(answer)]() mutable {
          ClusterView* view = alive->view;
          if (view == nullptr || !view->inquiries_.contains(inquiry)) return;
          if (!answer.ok()) return view->End(inquiry, answer.status());
          view->table_.Update(*answer);
          view->AskTopics(inquiry, version, std::move(names), end);
        });
      });
}

void ClusterView::End(uint64_t inquiry, const absl::Status& status) {
  const auto ended = inquiries_.find(inquiry);
  const absl::Status outcome = table_.Unreached(ended->second, status);
  // A node that was asked earlier is slow or silent.
  const bool overtook = ended != inquiries_.begin();
  inquiries_.erase(ended);
  // The other node may still answer.
  if (!status.ok() && !inquiries_.empty()) return;
  inquiries_.clear();
  last_status_ = outcome;
  if (status.ok()) {
    if (overtook) ++turn_;
    failures_ = 0;
    ArmTimer(deps_.options.metadata_age_max);
  } else {
    // The other nodes may all be down.
    suspect_.clear();
    ++turn_;
    ++failures_;
    wanted_ = true;
  }
  if (std::exchange(wanted_, false)) Refresh();
  if (deps_.on_round != nullptr) deps_.on_round();
}

}  // namespace barnabas::client
