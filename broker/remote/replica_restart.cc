#include "broker/remote/replica_restart.h"

#include <algorithm>
#include <set>
#include <string>

#include "metadata/config/tiering.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/producer_restore.h"
#include "storage/log/producer_snapshot_codec.h"

namespace barnabas::broker {
namespace {

// Finds the first offset in `range` whose producers the log knows, after
// `skipped` such offsets. The answer is empty if there is none.
absl::StatusOr<RemoteAnswer> FindLocalBeginning(env::FileSystem* files,
                                                const std::string& directory,
                                                OffsetRange range,
                                                int skipped) {
  ASSIGN_OR_RETURN(const auto names, files->List(directory));
  std::set<Offset> offsets = {range.begin};
  for (const std::string& name : names) {
    if (const auto offset = log::ParseFileName(name, log::kSnapshotSuffix))
      offsets.insert(*offset);
  }
  RemoteAnswer answer;
  for (const Offset offset : offsets) {
    if (offset < range.begin || offset >= range.end) continue;
    const auto producers = log::FindProducersAt(files, directory, offset);
    if (!producers.has_value() || skipped-- > 0) continue;
    answer.set_local_start(offset.value());
    answer.set_producers(log::EncodeProducers(*producers, offset));
    break;
  }
  return answer;
}

}  // namespace

bool MustReadStore(const image::PartitionState& state, BrokerId broker) {
  if (std::count(state.adding.begin(), state.adding.end(), broker) == 0)
    return false;
  const bool removes_in_sync =
      std::find_first_of(state.isr.begin(), state.isr.end(),
                         state.removing.begin(),
                         state.removing.end()) != state.isr.end();
  return removes_in_sync ||
         state.isr.size() + state.adding.size() >= state.replicas.size();
}

void ReplicaRestart::Tick(const image::ClusterImage& image) {
  const auto request =
      partition_->tier().restart_permit().FindRequest(context_->Now());
  if (std::exchange(waits_, request.has_value()) != request.has_value()) {
    unreadable_ = absl::OkStatus();
    replica_->Note("copy", absl::OkStatus());
  }
  if (!request.has_value()) return;
  const TopicPartition& key = partition_->key();
  const auto manifest =
      remote::ObjectRef::Decode(image.RemoteOf(key).manifest());
  if (!manifest.has_value()) return;
  if (read_.TryBegin()) ReadStore(*manifest);
  if (read_.RunningFor() > kReadTimeout) unreadable_.Update(SilentStore());
  if (unreadable_.ok()) return;
  replica_->Note(
      "copy",
      WithContext(unreadable_, "this broker cannot read the evicted records"));
  const image::PartitionState& state = *image.FindPartition(key);
  // Below the minimum, producers would wait for the store too (O7). The end
  // of tiering waits for this replica, and its backfill then holds the move.
  if (MustReadStore(state, context_->self) &&
      !replica_->IsBelowMinimum(state) &&
      config::IsTiered(image, *image.FindTopic(key.topic)))
    return;
  if (state.HasLeader() && ask_.TryBegin()) AskLeader(state, *request);
}

// The check of the claim is not enough: it needs no right to read, and also
// succeeds in an old copy of the store. This read bypasses the cache.
void ReplicaRestart::ReadStore(const remote::ObjectRef& manifest) {
  const std::string name = manifest.NameIn(partition_->key());
  const auto end = [this, self = shared_from_this(), manifest,
                    name](const object::Download& found) {
    unreadable_ = found.status();
    if (found.ok() && !manifest.HasIndex(found->value_or("")))
      unreadable_ =
          MakeError(ErrorCode::kRemoteUnavailable,
                    name + " is missing or damaged in " + context_->url,
                    "give all brokers the same remote.url, and run barnabas "
                    "remote verify");
    read_.End(unreadable_);
    if (unreadable_.ok()) Grant({});
  };
  context_->store->Get(name, manifest.IndexRange(), context_->On(end));
}

void ReplicaRestart::AskLeader(const image::PartitionState& state,
                               const RestartPermit::Request& request) {
  RemoteCall call = replica_->CallFor(state.leader_epoch);
  call.set_positions(true);
  call.mutable_beginning()->set_least(request.least.value());
  call.mutable_beginning()->set_skipped(request.overtaken);
  // Many producers may need the longer timeout of a transfer.
  context_->Call(state.leader, call, ask_.failures() > 1 ? kMiB : 0,
                 [self = shared_from_this()](const auto& answer) {
                   self->ask_.End(self->OnLeaderAnswer(answer));
                 });
}

absl::Status ReplicaRestart::OnLeaderAnswer(
    const absl::StatusOr<RemoteAnswer>& answer) {
  RETURN_IF_ERROR(answer.status());
  RestartPermit::Beginning beginning;
  if (!answer->producers().empty()) {
    auto producers = log::DecodeProducers(answer->producers());
    if (!producers.has_value()) return MalformedPeerMessage();
    beginning = {Offset(answer->local_start()), *std::move(producers)};
  }
  Grant(std::move(beginning));
  return absl::OkStatus();
}

void ReplicaRestart::Grant(RestartPermit::Beginning beginning) {
  partition_->tier().restart_permit().Grant(std::move(beginning),
                                            context_->Now() + kGrantLife);
}

void ReplicaRestart::Serve(const internal::v1::BeginningCall& call,
                           const Partition::Positions& now,
                           const RemoteReply& reply) {
  const OffsetRange range{std::max(now.local_start, Offset(call.least())),
                          now.remote.end};
  context_->RunOnWorker([files = context_->files,
                         directory = replica_->copy().Directory(), range,
                         skipped = call.skipped(), end = context_->On(reply)] {
    end(FindLocalBeginning(files, directory, range, skipped));
  });
}

}  // namespace barnabas::broker
