// ClusterView: keeps a ClusterTable up to date.
//
// It requests brokers and watched topics when Refresh is called, when a broker
// reports a change, and when the data is old. Several requests to refresh are
// combined, and at most one round is in progress. A round calls one node, and a
// second one if the first has not responded within kPatience; the first
// complete response is used. After a failed round it retries with backoff on
// another node. All methods and callbacks run on the loop. last_status() is the
// error of the last round.
#ifndef BARNABAS_CLIENT_CLUSTER_VIEW_H_
#define BARNABAS_CLIENT_CLUSTER_VIEW_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client_options.h"
#include "client/cluster_table.h"
#include "client/metadata_watch.h"
#include "client/rpc/channel_pool.h"
#include "proto/types/backoff.h"
#include "storage/env/event_loop.h"

namespace barnabas::client {

class ClusterView {
 public:
  static constexpr absl::Duration kPatience = absl::Milliseconds(500);

  struct Deps {
    ClientOptions options;
    std::shared_ptr<rpc::ChannelPool> channels;
    std::shared_ptr<env::EventLoop> loop;
    uint64_t seed = 0;
    // Called after every round, also a failed one. Must not destroy the view.
    std::function<void()> on_round;
    // Whether the node at this address has not answered other requests for some
    // time. Such nodes are called last. May be empty.
    std::function<bool(const std::string&)> is_silent;
  };

  explicit ClusterView(Deps deps);
  ~ClusterView();

  // Adds `topic` and requests it soon.
  void Watch(const std::string& topic);
  void Unwatch(const std::string& topic);
  // Refreshes soon.
  void Refresh();

  const ClusterTable& table() const { return table_; }
  // Applies what a refusal by the broker at `endpoint` says about the leader of
  // a partition. Returns the limits of the delay before the next attempt, or
  // nullopt if another broker leads, which can be called at once.
  std::optional<BackoffRange> OnRefused(const std::string& topic,
                                        int32_t partition,
                                        const std::string& endpoint,
                                        const absl::Status& refusal);
  const absl::Status& last_status() const { return last_status_; }
  // Returns the error if a node has refused, in the last round, the client's
  // identity, or the right to describe `topic`. Otherwise OK.
  absl::Status AccessRefusalOf(const std::string& topic) const;
  // Returns a node for other calls, a different one after each failed round and
  // for each number of `failures`.
  std::string AnyEndpoint(int failures = 0) const;

 private:
  // Outlives the view, for late responses.
  struct LifetimeToken {
    ClusterView* view = nullptr;
  };

  // Returns all known nodes, beginning with the one to call next.
  std::vector<std::string> Endpoints() const;
  void Begin();
  // Calls another node for the present round, unless all of them are asked.
  void AskNext();
  // `version` is the metadata version at the beginning of the inquiry.
  void AskTopics(uint64_t inquiry, int64_t version,
                 std::vector<std::string> names, size_t begin);
  // The node of `inquiry` has answered everything, or failed.
  void End(uint64_t inquiry, const absl::Status& status);
  void ArmTimer(absl::Duration delay);
  void OnTimer();

  const Deps deps_;
  const std::shared_ptr<LifetimeToken> alive_;

  ClusterTable table_;
  MetadataWatch watch_;
  std::set<std::string> watched_;
  absl::Status last_status_;
  // The nodes that are asked in the present round, by number of the inquiry.
  // Empty if there is no round.
  std::map<uint64_t, std::string> inquiries_;
  uint64_t last_inquiry_ = 0;
  // A round asks each node once, so that two nodes that hang cannot take turns.
  std::set<std::string> asked_;
  // Selects the first node of a round. Changes when a node fails or is slow.
  uint64_t turn_;
  // The last node that knew no leader, or whose watch became silent. It is
  // called last until a round fails, because a broker that is cut off answers
  // with old metadata.
  std::string suspect_;
  // A refresh was requested since the present round began.
  bool wanted_ = false;
  // Consecutive failed rounds.
  int failures_ = 0;
  // Consecutive successful rounds requested immediately after each other.
  int recent_refreshes_ = 0;
  // Start of the last round.
  absl::Duration began_ = -absl::InfiniteDuration();
  env::TimerId timer_ = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CLUSTER_VIEW_H_
