// RemoteContext: what the parts of RemoteAgent share: the store, the calls to
// other nodes, and the problems for `cluster health`.
//
// All methods but AddFindings must be called on the loop, and callbacks run
// there.
#ifndef BARNABAS_BROKER_REMOTE_REMOTE_CONTEXT_H_
#define BARNABAS_BROKER_REMOTE_REMOTE_CONTEXT_H_

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "broker/archive/archive.h"
#include "broker/partition/partition_table.h"
#include "broker/peer/peer_router.h"
#include "broker/remote/known_damage.h"
#include "proto/types/split_mix.h"
#include "storage/env/callbacks.h"
#include "storage/remote/uploads.h"

namespace barnabas::broker {

using RemoteCall = internal::v1::RemoteCall;
using RemoteAnswer = internal::v1::RemoteAnswer;
using RemoteReply = archive::Result<RemoteAnswer>;

struct RemoteDeps {
  BrokerId self;
  std::shared_ptr<env::EventLoop> loop;
  // They read logs and write small files.
  env::WorkerPool* workers = nullptr;
  // They build chunks, which must not wait behind the syncs of small files.
  env::WorkerPool* chunk_workers = nullptr;
  object::ObjectStore* store = nullptr;
  std::string url;
  // Replicated topics may keep records only in the store.
  bool durable = true;
  PartitionTable* table = nullptr;
  PartitionReporter* reporter = nullptr;
  PeerRouter* peers = nullptr;
  // See Coordinator::PauseTransactions.
  std::function<void(absl::Duration, std::function<void()>)> pause;
  // The metadata that is on this broker's disk.
  std::function<image::ClusterImage()> saved;
  ClockWatch* clock = nullptr;
  // May be null.
  const DiskGuard* disk = nullptr;
  // See SavedMetadata::PermitSpareSpace.
  std::function<void()> save_with_spare_space = [] {};
  env::FileSystem* files = nullptr;
  std::string data_dir;
  env::Registry* registry = nullptr;
  uint64_t seed = 0;
  remote::ChunkSizes sizes = {};
};

// The topics that a point of `image` contains.
std::set<TopicId> BackedUpTopics(const image::ClusterImage& image);
// Whether a partition has a manifest, or a restore still reads its point.
bool HasObjects(const image::ClusterImage& image);
// Whether the cluster may take an empty store, because it relies on no other.
inline bool MayClaim(const image::ClusterImage& image) {
  return image.remote_store().complete_ms() == 0 && !HasObjects(image);
}
// The point of a restore counts until the cluster has one of its own.
std::optional<archive::PointName> NewestPointOf(
    const image::ClusterImage& image);
// In the order of their ids.
std::vector<BrokerId> UnfencedBrokers(const image::ClusterImage& image);
// An error for a step that is repeated soon.
absl::Status NotYet(const std::string& why);
// An error for a call to the store that takes too long.
absl::Status SilentStore();
// Returns the time within which even a slow link transfers `bytes`.
absl::Duration TransferTimeout(int64_t bytes);

// Spreads transfers over time. A rate that is not positive is no limit.
class ByteRate {
 public:
  // A changed rate also applies to the bytes that still cause a delay.
  void Charge(int64_t bytes, int64_t rate, absl::Duration now);
  absl::Duration Delay(absl::Duration now) const { return paid_ - now; }

 private:
  // The earliest time at which `rate_` permits the next transfer.
  absl::Duration paid_;
  int64_t rate_ = 0;
};

class RemoteContext : public RemoteDeps {
 public:
  // A problem is reported when it has lasted so long.
  static constexpr absl::Duration kPatience = absl::Seconds(5);
  static constexpr int kFindingsMax = 10;
  static constexpr absl::Duration kCallTimeout = absl::Seconds(3);
  static constexpr absl::Duration kCheckIntervalMax = absl::Seconds(10);

  explicit RemoteContext(RemoteDeps deps) : RemoteDeps(std::move(deps)) {}

  archive::Archive& archive() { return archive_; }
  remote::Uploads& uploads() { return uploads_; }
  KnownDamage& damage() { return damage_; }
  // Call it for each object that a read has found missing or damaged.
  void Suspect(const std::string& name);
  image::ClusterImage image() const { return table->image(); }
  absl::Duration Now() const { return loop->clock().Monotonic(); }
  int64_t WallMs() const { return loop->clock().WallMs(); }
  uint64_t Draw() { return SplitMix64(seed += kSplitMixStep); }
  template <typename Function>
  auto On(Function function) const {
    return env::On(loop, std::move(function));
  }
  void RunOnWorker(env::Task work) const;

  // OK if the last check has reached the store, and found that this cluster
  // owns it.
  const absl::Status& access() const { return access_; }
  void set_access(const absl::Status& access);
  // Returns true if the checks have failed for kPatience, so that other brokers
  // should take over the work with the store.
  bool LacksStore() const { return Now() >= failing_since_ + kPatience; }
  // It is infinite while the last check has succeeded.
  absl::Duration failing_since() const { return failing_since_; }
  // The time between two checks of the store.
  absl::Duration CheckInterval() const;
  bool MayWrite() const {
    return access_.ok() && !image().remote_store().read_only();
  }

  // Makes one attempt. Its timeout leaves time to transfer `bytes`.
  void Call(BrokerId broker, RemoteCall call, int64_t bytes,
            const RemoteReply& done) const {
    CallWithin(broker, std::move(call),
               bytes == 0 ? kCallTimeout : TransferTimeout(bytes), done);
  }
  void CallWithin(BrokerId broker, RemoteCall call, absl::Duration timeout,
                  const RemoteReply& done) const;
  void Propose(internal::v1::PartitionProposal proposal,
               const archive::Done& done) const;
  // Replaces the record of the store, and returns an image that has the new
  // one.
  void ProposeStore(image::RemoteStore next,
                    const archive::Result<image::ClusterImage>& done);
  // Calls `done` when `condition` holds, or after two seconds.
  void Await(std::function<bool()> condition, std::function<void()> done,
             int polls = 0);

  // A verification has ended, so the next sweep should update the health now.
  bool sweep_wanted = false;

  // For remote.upload.max.bytes.per.second.
  void ChargeUpload(int64_t bytes);
  absl::Duration UploadDelay() const { return upload_rate_.Delay(Now()); }
  // Returns false if an upload may begin now. Otherwise it calls `again` within
  // a second.
  bool PostponeUpload(env::Task again) const;

  // A bundle is full at this size.
  int64_t BundleBytes() const { return std::min(sizes.chunk_bytes, 8 * kMiB); }
  // Names a new bundle of the point `stamp`, and charges its upload.
  internal::v1::Bundle BeginBundle(int64_t stamp, int64_t size);

  // Sets or, with OK, removes a problem. `what` identifies it and begins its
  // message.
  void Note(const std::string& what, const absl::Status& status,
            v1::HealthKind kind = v1::HEALTH_KIND_REMOTE_BEHIND);
  void AddFindings(internal::v1::BrokerFaults* faults);

 private:
  struct Problem {
    absl::Duration since;
    v1::HealthKind kind = {};
    absl::Status status = {};
    bool logged = false;
  };

  KnownDamage damage_;
  archive::Archive archive_{
      store, loop,
      env::On(loop, [this](const std::string& name) { Suspect(name); })};
  remote::Uploads uploads_{{store, chunk_workers, &loop->clock(), sizes}};
  absl::Status access_ = NotYet("the broker has not reached the store yet");
  absl::Duration failing_since_ = absl::InfiniteDuration();
  ByteRate upload_rate_;

  absl::Mutex mutex_;
  std::map<std::string, Problem> problems_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_REMOTE_CONTEXT_H_
