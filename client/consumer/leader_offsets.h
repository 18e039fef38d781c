// LeaderOffsets: asks partition leaders for their high watermarks.
//
// The fetcher needs them where received frames do not show whether there are
// more records: after a change of the leader, and while another replica serves
// a partition. A new leader answers only when it knows everything that the old
// one acknowledged. Partitions of one topic with the same leader share a call.
//
// Everything runs on the loop, and answers are never delivered from within Ask.
// Each partition of a request gets one answer: the high watermark or an error.
#ifndef BARNABAS_CLIENT_CONSUMER_LEADER_OFFSETS_H_
#define BARNABAS_CLIENT_CONSUMER_LEADER_OFFSETS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "barnabas/v1/consumer.pb.h"
#include "client/cluster_table.h"
#include "client/consumer/consumer_options.h"
#include "client/rpc/channel_pool.h"
#include "storage/env/event_loop.h"
#include "storage/env/lifetime_token.h"

namespace barnabas::client {

struct LeaderOffset {
  int64_t high_watermark = 0;
  int32_t leader_epoch = -1;
  int64_t stable_end = high_watermark;
};

class LeaderOffsets {
 public:
  struct Deps {
    std::shared_ptr<rpc::ChannelPool> channels;
    std::shared_ptr<env::EventLoop> loop;
    const ClusterTable* cluster = nullptr;
    std::function<void(const ConsumerPartition&,
                       const absl::StatusOr<LeaderOffset>&)>
        on_answer;
  };

  explicit LeaderOffsets(Deps deps);

  void Ask(absl::Span<const ConsumerPartition> partitions);

 private:
  void AskLeader(const std::string& endpoint, const std::string& topic,
                 std::vector<int32_t> partitions);
  void OnResponse(
      const std::string& topic, const std::vector<int32_t>& partitions,
      const absl::StatusOr<v1::ListOffsetsResponse>& response) const;

  const Deps deps_;
  env::LifetimeToken lifetime_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_LEADER_OFFSETS_H_
