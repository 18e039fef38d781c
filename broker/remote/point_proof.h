// PointProof: verifies the newest point on the keeper, and has damage repaired.
//
// Each run compares all objects with a listing. It reads the suspects and the
// known damage, and as much of the other content as one chunk an hour permits.
// It sets the verdict (known_damage.h) and the finding REMOTE_DAMAGED. It runs
// on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_POINT_PROOF_H_
#define BARNABAS_BROKER_REMOTE_POINT_PROOF_H_

#include <functional>
#include <set>
#include <string>
#include <utility>

#include "broker/remote/remote_context.h"

namespace barnabas::broker {

class PointProof {
 public:
  using OnMissing = std::function<void(const archive::Objects&)>;

  // `on_missing` gets the result of each run before the repairs.
  PointProof(RemoteContext* context, OnMissing on_missing)
      : context_(context), on_missing_(std::move(on_missing)) {}

  // `done` gets the damaged objects after the replicas have tried to repair
  // them. Only one run may be in progress.
  void Run(const std::string& point,
           const archive::Result<archive::Objects>& done);
  // The longest pause after the last run that the present suspects permit.
  absl::Duration PauseMax(const std::string& point) const;
  // Reports a run that does not end.
  void NoteDelay(absl::Duration running_for);
  // Removes the findings, because another broker is the keeper.
  void Reset();

  // Adds the verdict to the answer, and takes over the caller's suspects.
  void Serve(const RemoteCall& call, RemoteAnswer* answer);
  // Whether the last run has read all that it has chosen.
  bool has_read_all() const { return unread_.empty(); }
  int64_t missing() const { return std::ssize(missing_); }

 private:
  // Makes this broker the source of the verdict, if it is not yet.
  void TakeOver();
  void Publish(const archive::Verified& verified);
  // Asks the replicas of the damaged partitions.
  void Repair(const std::function<void()>& done);

  RemoteContext* const context_;
  const OnMissing on_missing_;

  // It is 0 unless this broker is the keeper.
  uint64_t source_ = 0;
  // The bytes that the next run may read, as of the time `allowed_at_`.
  int64_t allowance_ = context_->sizes.chunk_bytes;
  absl::Duration allowed_at_ = context_->Now();
  std::string cursor_;

  // The last run.
  std::string point_;
  std::set<std::string> examined_;
  std::set<std::string> newer_;
  std::set<std::string> unread_;
  archive::Objects missing_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_POINT_PROOF_H_
