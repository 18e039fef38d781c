// Uploads: writes the next manifest of a partition as its leader, or checks it
// as its witness.
//
// The witness is another replica. It builds the same objects from its own log,
// and compares every byte with the store. Only then may the manifest be
// committed, so one wrong node cannot damage or drop a remote record (O4).
//
// Any thread may call it. Logs are read on `workers`, and callbacks run there
// or on a thread of the store. Both must stop before this object is destroyed.
// A call holds one chunk in memory, and the caller limits their number. Each
// Write needs a new `attempt`, but a proposal may be checked many times.
#ifndef BARNABAS_STORAGE_REMOTE_UPLOADS_H_
#define BARNABAS_STORAGE_REMOTE_UPLOADS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/env/clock.h"
#include "storage/env/event_loop.h"
#include "storage/object/object_store.h"
#include "storage/remote/extension.h"

namespace barnabas::remote {

// What a replica knows when a call begins.
struct ReplicaView {
  std::shared_ptr<const log::PartitionLog> log;
  // The start that clients see. A replica accepts it only with a cause (W1).
  Offset start;
  Offset high_watermark;
  int64_t producer_expiration_ms = kDayMs;

  // The committed manifest. Before the first commit, it has only its key, and
  // no reference.
  std::shared_ptr<const Manifest> manifest;
  std::optional<ObjectRef> manifest_ref;
  // The metadata versions of that commit, and of the replica.
  LogIndex committed_at;
  LogIndex version;
};

// The leader sends it to the witness. The commit must compare `previous` again.
struct Proposal {
  std::optional<ObjectRef> previous;
  // It has the start and the end of the new manifest.
  ExtensionPlan plan;
  ObjectRef manifest;
};

// Returns true if Uploads::Check has failed with `status` because an object is
// missing or has wrong bytes.
bool IsWrongUpload(const absl::Status& status);

class Uploads {
 public:
  static constexpr int64_t kComparedBytesMax = 8 * kMiB;
  // The witness refuses a proposal whose time differs more from its clock.
  static constexpr int64_t kTimeDifferenceMaxMs = kHourMs;

  struct Options {
    object::ObjectStore* store = nullptr;
    env::WorkerPool* workers = nullptr;
    const env::Clock* clock = nullptr;
    ChunkSizes sizes = {};
  };
  struct Outcome {
    Proposal proposal;
    std::shared_ptr<const Manifest> manifest;
    // The size of the new objects.
    int64_t bytes = 0;
  };
  using Done = std::function<void(const absl::StatusOr<Outcome>&)>;
  using Named = std::function<void(std::vector<std::string>)>;

  explicit Uploads(const Options& options) : options_(options) {}

  // Returns NOTHING_TO_CHANGE if neither the start nor the last stable offset
  // has passed the manifest. `named` gets the names of the objects before the
  // first one is sent.
  void Write(const ReplicaView& leader, uint64_t attempt, Done done,
             Named named = nullptr);
  // Returns VERSION_MISMATCH if the witness cannot confirm the proposal at
  // present, CORRUPT_LOG if the two logs differ, and REMOTE_UNAVAILABLE if the
  // store does not have the right bytes.
  void Check(const ReplicaView& witness, const Proposal& proposal, Done done);

 private:
  struct Job {
    Done done;
    Named named = nullptr;
    Outcome outcome = {};
    std::vector<NewObject> objects = {};
  };

  // Runs `step` on a worker. Its error ends the job.
  void Run(const std::shared_ptr<Job>& job,
           absl::AnyInvocable<absl::Status()> step);
  absl::Status Build(const ReplicaView& view, const ExtensionPlan& plan,
                     Job* job) const;
  void PutAll(const std::shared_ptr<Job>& job) const;
  void CompareFrom(const std::shared_ptr<Job>& job, size_t index,
                   int64_t position);

  const Options options_;
};

}  // namespace barnabas::remote

#endif  // BARNABAS_STORAGE_REMOTE_UPLOADS_H_
