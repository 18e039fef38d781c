// SchemaRegistry: carries out the calls of schemas.proto, for both protocols.
//
// A known id is answered at once. Other calls first catch up with the active
// controller, so they see every earlier change. Without controllers, the broker
// answers what it can find in its own image, but never says that something does
// not exist. Schemas are parsed on two workers, so that a long check delays no
// read.
//
// Thread-safe, and only Stop blocks. `done` runs once, on any thread.
#ifndef BARNABAS_BROKER_REGISTRY_SCHEMA_REGISTRY_H_
#define BARNABAS_BROKER_REGISTRY_SCHEMA_REGISTRY_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/v1/schemas.pb.h"
#include "broker/authentication/fair_worker.h"
#include "broker/cluster/admin_forwarder.h"
#include "broker/cluster/metadata_catch_up.h"
#include "broker/registry/version_matcher.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/units.h"

namespace barnabas::broker {

inline constexpr char kSchemasListener[] = "schemas";

class SchemaRegistry {
 public:
  template <typename Response>
  using Done = std::function<void(absl::StatusOr<Response>)>;

  static constexpr absl::Duration kCheckTimeMax = absl::Seconds(5);
  // For a call with all its repetitions.
  static constexpr absl::Duration kCallTimeMax = absl::Seconds(20);
  // The size of all unfinished requests, beyond which calls get OVERLOADED.
  static constexpr int64_t kPendingBytesMax = 64 * kMiB;

  // All must exist until Stop has returned.
  struct Deps {
    const env::Clock* clock = nullptr;
    // Returns a retriable error until the broker has its metadata.
    std::function<absl::StatusOr<image::ClusterImage>()> image;
    AdminForwarder* forwarder = nullptr;
    MetadataCatchUp* catch_up = nullptr;
  };

  explicit SchemaRegistry(Deps deps) : deps_(std::move(deps)) {}

  void Call(const access::Caller& caller,
            const v1::RegisterSchemaRequest& request,
            const Done<v1::RegisterSchemaResponse>& done);
  void Call(const access::Caller& caller, const v1::CheckSchemaRequest& request,
            const Done<v1::CheckSchemaResponse>& done);
  void Call(const access::Caller& caller, const v1::GetSchemaRequest& request,
            const Done<v1::GetSchemaResponse>& done);
  void Call(const access::Caller& caller, const v1::ListSchemasRequest& request,
            const Done<v1::ListSchemasResponse>& done);
  void Call(const access::Caller& caller,
            const v1::DeleteSchemasRequest& request,
            const Done<v1::DeleteSchemasResponse>& done);
  void Call(const access::Caller& caller,
            const v1::GetSchemaSettingsRequest& request,
            const Done<v1::GetSchemaSettingsResponse>& done);
  void Call(const access::Caller& caller,
            const v1::AlterSchemaSettingsRequest& request,
            const Done<v1::AlterSchemaSettingsResponse>& done);

  // No schema in the broker's image has or had a higher id than this one.
  absl::StatusOr<int64_t> HighestId() const;

  // Ends waiting and later calls with SHUTTING_DOWN, and waits for the others.
  void Stop();

 private:
  class Job;

  const Deps deps_;

  VersionMatcher matcher_;
  std::atomic<bool> stopping_ = false;
  absl::Mutex mutex_;
  int64_t pending_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  FairWorker reads_{"schema reads", FairWorker::Priority::kNormal};
  FairWorker checks_{"schema checks", FairWorker::Priority::kNormal};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REGISTRY_SCHEMA_REGISTRY_H_
