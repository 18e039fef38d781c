#include "storage/remote/uploads.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::remote {
namespace {

constexpr char kWrongUploadPayload[] = "barnabas/wrong-upload";

Offset StableEndOf(const ReplicaView& view) {
  return view.log->StableEnd(view.high_watermark).end;
}

// Returns why the witness refuses, or null.
const char* FindObjection(const ReplicaView& witness, const Proposal& proposal,
                          int64_t now_ms) {
  const ExtensionPlan& plan = proposal.plan;
  const Manifest& known = *witness.manifest;
  if (proposal.previous != witness.manifest_ref)
    return "knows another manifest";
  if (plan.upload.stamp < witness.committed_at ||
      plan.upload.stamp > witness.version)
    return "has other metadata";
  if (plan.start > std::max(witness.start, known.start))
    return "keeps records that the proposal drops";
  if (plan.end > std::max({StableEndOf(witness), plan.start, known.end}))
    return "does not know that the new records are committed";
  if (plan.producer_expiration_ms != witness.producer_expiration_ms)
    return "has another producer.id.expiration.ms";
  if (plan.time_ms < now_ms - Uploads::kTimeDifferenceMaxMs ||
      plan.time_ms > now_ms + Uploads::kTimeDifferenceMaxMs)
    return "has another time";
  return nullptr;
}

}  // namespace

bool IsWrongUpload(const absl::Status& status) {
  return status.GetPayload(kWrongUploadPayload).has_value();
}

void Uploads::Run(const std::shared_ptr<Job>& job,
                  absl::AnyInvocable<absl::Status()> step) {
  const bool accepted =
      options_.workers->Run([job, step = std::move(step)]() mutable {
        if (const absl::Status status = step(); !status.ok()) job->done(status);
      });
  if (!accepted)
    job->done(MakeError(ErrorCode::kOverloaded,
                        "no worker is free for an upload", "try again"));
}

absl::Status Uploads::Build(const ReplicaView& view, const ExtensionPlan& plan,
                            Job* job) const {
  ASSIGN_OR_RETURN(Extension extension,
                   Extend(*view.manifest, *view.log, plan, options_.sizes));
  Proposal proposal{view.manifest_ref, plan, extension.objects.back().ref};
  proposal.plan.start = extension.manifest.start;
  proposal.plan.end = extension.manifest.end;
  job->outcome = {proposal,
                  std::make_shared<Manifest>(std::move(extension.manifest))};
  job->objects = std::move(extension.objects);
  for (const NewObject& each : job->objects)
    job->outcome.bytes += each.ref.size;
  return absl::OkStatus();
}

void Uploads::Write(const ReplicaView& leader, uint64_t attempt, Done done,
                    Named named) {
  const auto job =
      std::make_shared<Job>(Job{std::move(done), std::move(named)});
  Run(job, [this, job, leader, attempt] {
    const ExtensionPlan plan{{leader.version, attempt},
                             leader.start,
                             StableEndOf(leader),
                             options_.clock->WallMs(),
                             leader.producer_expiration_ms};
    RETURN_IF_ERROR(Build(leader, plan, job.get()));
    const Manifest& next = *job->outcome.manifest;
    if (next.start == leader.manifest->start &&
        next.end == leader.manifest->end)
      return MakeError(ErrorCode::kNothingToChange,
                       "the store has all stable records");
    PutAll(job);
    return absl::OkStatus();
  });
}

// Their order does not matter, because the witness reads all of them before the
// commit.
void Uploads::PutAll(const std::shared_ptr<Job>& job) const {
  struct Results {
    absl::Mutex mutex;
    size_t count ABSL_GUARDED_BY(mutex) = 0;
    absl::Status status ABSL_GUARDED_BY(mutex);
  };
  const auto done =
      [job, results = std::make_shared<Results>()](const absl::Status& put) {
        absl::ReleasableMutexLock lock(&results->mutex);
        results->status.Update(put);
        if (++results->count < job->objects.size()) return;
        const absl::Status status = results->status;
        lock.Release();
        status.ok() ? job->done(job->outcome) : job->done(status);
      };
  std::vector<std::string> names;
  names.reserve(job->objects.size());
  for (const NewObject& each : job->objects)
    names.push_back(each.ref.NameIn(job->outcome.manifest->key));
  if (job->named != nullptr) job->named(names);
  for (size_t i = 0; i < names.size(); ++i)
    options_.store->Put(names[i], std::move(job->objects[i].bytes), done);
}

void Uploads::Check(const ReplicaView& witness, const Proposal& proposal,
                    Done done) {
  const auto job = std::make_shared<Job>(Job{std::move(done)});
  Run(job, [this, job, witness, proposal] {
    const std::string name = witness.manifest->key.ToString();
    if (const char* objection =
            FindObjection(witness, proposal, options_.clock->WallMs()))
      return MakeError(ErrorCode::kVersionMismatch,
                       absl::StrCat("the witness of ", name, " ", objection),
                       "if this lasts, run barnabas cluster health");
    RETURN_IF_ERROR(Build(witness, proposal.plan, job.get()));
    if (job->outcome.proposal.manifest != proposal.manifest) {
      return MakeError(ErrorCode::kCorruptLog,
                       absl::StrCat("the leader and the witness of ", name,
                                    " differ in the offsets [",
                                    witness.manifest->end.value(), ", ",
                                    proposal.plan.end.value(), ")"),
                       "barnabas partition verify --all");
    }
    CompareFrom(job, 0, 0);
    return absl::OkStatus();
  });
}

void Uploads::CompareFrom(const std::shared_ptr<Job>& job, size_t index,
                          int64_t position) {
  if (index == job->objects.size()) return job->done(job->outcome);
  const NewObject& own = job->objects[index];
  if (position >= own.ref.size) return CompareFrom(job, index + 1, 0);
  const std::string name = own.ref.NameIn(job->outcome.manifest->key);
  const auto expected =
      std::string_view(own.bytes).substr(position, kComparedBytesMax);
  options_.store->Get(
      name, {position, std::ssize(expected)},
      [=, this](const object::Download& found) {
        if (!found.ok()) return job->done(found.status());
        if (*found != expected) {
          absl::Status wrong =
              MakeError(ErrorCode::kRemoteUnavailable,
                        absl::StrCat("the new object ", name,
                                     found->has_value() ? " has wrong bytes"
                                                        : " is missing"),
                        "check that all brokers use the same store");
          wrong.SetPayload(kWrongUploadPayload, {});
          return job->done(wrong);
        }
        CompareFrom(job, index, position + kComparedBytesMax);
      });
}

}  // namespace barnabas::remote
