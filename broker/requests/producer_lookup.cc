#include "broker/requests/producer_lookup.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/requests/read_wait.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kCommitWaitMax = absl::Seconds(5);

struct Lookup {
  std::shared_ptr<Partition> partition;
  std::function<void(const FoundProducer&)> done;
  // The epoch in which the log had `last`.
  LeaderEpoch epoch;
  std::optional<log::PartitionLog::LastProduced> last;
  env::TimerId timer = 0;
};

void Confirm(const std::shared_ptr<Lookup>& lookup) {
  Partition& partition = *lookup->partition;
  const auto now = partition.Serve(lookup->epoch);
  if (!now.ok()) return lookup->done(now.status());
  if (lookup->last.has_value() && now->high_watermark <= lookup->last->offset) {
    return lookup->done(MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat("the producer's last record, at offset ",
                     lookup->last->offset.value(), ", is not committed yet"),
        absl::StrCat("try again; barnabas topic describe ", partition.topic(),
                     " -p shows the in-sync replicas")));
  }
  partition.ConfirmLeadership(
      lookup->epoch, [lookup](const absl::Status& status) {
        lookup->done(status.ok() ? FoundProducer(lookup->last) : status);
      });
}

}  // namespace

void FindCommittedProducer(std::shared_ptr<Partition> partition, ProducerId id,
                           std::function<void(const FoundProducer&)> done) {
  const auto now = partition->Serve(std::nullopt);
  if (!now.ok()) return done(now.status());
  const auto lookup =
      std::make_shared<Lookup>(Lookup{.partition = std::move(partition),
                                      .done = std::move(done),
                                      .epoch = now->epoch});
  // Unlike RunOnLog, this refuses while a worker truncates the log.
  const absl::Status found = lookup->partition->RunOnReplica(
      [&](const PartitionSettings&, Offset, log::PartitionLog* log) {
        lookup->last = log->FindProducer(id);
        return absl::OkStatus();
      });
  if (!found.ok()) return lookup->done(found);
  if (!lookup->last.has_value()) return Confirm(lookup);
  env::EventLoop* const loop = lookup->partition->loop();
  // Only the timer owns the lookup, so a loop that stops releases `done`.
  const auto wait =
      ReadWait::Begin(loop, {{lookup->partition, lookup->last->offset}},
                      [loop, weak = std::weak_ptr(lookup)] {
                        const std::shared_ptr<Lookup> woken = weak.lock();
                        if (woken == nullptr) return;
                        loop->Cancel(woken->timer);
                        Confirm(woken);
                      });
  lookup->timer = loop->After(kCommitWaitMax, [lookup, wait] {
    wait->Cancel();
    Confirm(lookup);
  });
}

absl::StatusOr<std::vector<log::ProducerEntry>> ProducersOf(
    Partition& partition) {
  RETURN_IF_ERROR(partition.Serve(std::nullopt).status());
  std::vector<log::ProducerEntry> entries;
  RETURN_IF_ERROR(partition.RunOnReplica(
      [&](const PartitionSettings&, Offset, log::PartitionLog* log) {
        entries = log->producers().Entries();
        return absl::OkStatus();
      }));
  return entries;
}

}  // namespace barnabas::broker
