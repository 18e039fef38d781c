// CutServer: the part that each broker has in a point.
//
// It reports the positions of the partitions that the broker leads, and then
// *holds* them: their records up to the cut are neither evicted nor compacted
// against later ones, until the bundles are written. It runs on the loop of the
// context.
#ifndef BARNABAS_BROKER_REMOTE_CUT_SERVER_H_
#define BARNABAS_BROKER_REMOTE_CUT_SERVER_H_

#include <map>
#include <memory>

#include "broker/remote/remote_context.h"

namespace barnabas::broker {

class CutServer {
 public:
  static constexpr absl::Duration kPauseMax = absl::Milliseconds(250);
  // A hold ends after this time without a call, unless bundles are being
  // written.
  static constexpr absl::Duration kHoldMax = absl::Seconds(20);

  explicit CutServer(RemoteContext* context) : context_(context) {}

  void Serve(const internal::v1::CutCall& call, const RemoteReply& reply);
  void Serve(const internal::v1::BundleCall& call, const RemoteReply& reply);
  void Tick();
  // The offset from which the partition must keep its records on the disk.
  Offset NeededOf(const TopicPartition& key) const;

 private:
  struct Hold {
    std::shared_ptr<Partition> partition;
    Offset needed;
  };

  RemoteAnswer Report(const internal::v1::CutCall& call);
  void Release();

  RemoteContext* const context_;

  uint64_t attempt_ = 0;
  absl::Duration until_;
  std::map<TopicPartition, Hold> holds_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_CUT_SERVER_H_
