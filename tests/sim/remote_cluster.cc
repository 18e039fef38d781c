#include "tests/sim/remote_cluster.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/split_mix.h"
#include "storage/record/crc32c.h"

namespace barnabas::sim {

void RemoteOutcome::Add(const RemoteOutcome& other) {
  for (const auto& [event, count] : other.counts) counts[event] += count;
}

std::string RemoteOutcome::Text() const {
  return absl::StrJoin(counts, ", ", absl::PairFormatter(" "));
}

bool RemoteOutcome::IsBusy() const {
  for (const char* event :
       {"page", "gap", "abort", "eviction", "late commit", "check CORRUPT_LOG",
        "check REMOTE_UNAVAILABLE", "check VERSION_MISMATCH",
        "read REMOTE_UNAVAILABLE"}) {
    if (!counts.contains(event)) return false;
  }
  return true;
}

RemoteCluster::RemoteCluster(const SimOptions& options)
    : decisions_(options),
      scheduler_(options.seed),
      sizes_{200 << (scheduler_.Draw() % 5), 50 << (scheduler_.Draw() % 5),
             2 + scheduler_.Draw() % 6},
      cache_bytes_(2000 << (scheduler_.Draw() % 6)) {
  wrong_clock_.JumpWall(absl::Hours(options.seed % 2 == 0 ? 100 : -100));
  metadata_.manifest = std::make_shared<remote::Manifest>();
  for (Replica& replica : replicas_) Replace(replica);
}

void RemoteCluster::Count(const std::string& event) {
  ++outcome_.events;
  ++outcome_.counts[event];
  outcome_.fingerprint =
      SplitMix64(outcome_.fingerprint + record::Crc32c(event));
  if (decisions_.trace() && outcome_.broken.empty())
    outcome_.AddEvent(scheduler_.clock()->Monotonic(), event);
}

void RemoteCluster::Check(const std::string& violation) {
  if (outcome_.broken.empty()) outcome_.broken = violation;
}

void RemoteCluster::Replace(Replica& replica) {
  disks_.push_back(std::make_unique<remote::MemoryLog>(
      scheduler_.clock(), 2000 + scheduler_.Draw() % 20'000));
  replica.disk = disks_.back().get();
  Offset begin = metadata_.manifest->end;
  // A trim may end inside a batch.
  if (begin < history_.end())
    begin = std::min(
        begin, history_.batches()[history_.IndexOf(begin)].header.base_offset);
  CHECK(replica.disk->log->Restart(begin, Offset(0)).ok());
  Follow(replica);
}

void RemoteCluster::Follow(Replica& replica) {
  const Wrong wrong = &replica == replicas_.data() ? wrong_ : Wrong::kNothing;
  for (size_t i = history_.IndexOf(replica.disk->end());
       i < history_.batches().size(); ++i) {
    const RemoteHistory::Batch& batch = history_.batches()[i];
    std::string bytes = batch.bytes;
    if (wrong == Wrong::kRecords && !batch.marker.has_value()) {
      bytes[bytes.size() - 2] ^= 1;
      support::Reseal(batch.header, &bytes);
    }
    replica.disk->Append(bytes);
  }
  remote::ReplicaView& view = replica.view = metadata_;
  view.log = replica.disk->log;
  if (wrong == Wrong::kTail) view.high_watermark = replica.disk->end();
  if (wrong == Wrong::kStart) view.start = view.start.Plus(20);
  if (wrong == Wrong::kVersion)
    view.version = view.version.Plus(epoch_.value() % 2 == 0 ? 1000 : -1000);
}

void RemoteCluster::Disturb() {
  const int64_t number = decisions_.Draw(0, 3);
  Replica& replica = replicas_[number];
  if (decisions_.Chance(0.08) && decisions_.Take("elect", number)) {
    leader_ = number;
    epoch_ = epoch_.Next();
    metadata_.version = metadata_.version.Next();
    ++outcome_.terms;
  }
  if (decisions_.Chance(0.03) && decisions_.Take("replace", number))
    Replace(replica);
  if (decisions_.Chance(0.1) && decisions_.Take("evict", number)) {
    const auto evicted = replica.disk->log->AdvanceStart(
        {.bytes_max = 0}, replica.view.manifest->end);
    if (evicted.value().segments > 0) Count("eviction");
  }
  const Offset start(decisions_.Draw(0, metadata_.high_watermark.value() + 1));
  if (decisions_.Chance(0.02) && decisions_.Take("trim", start.value()))
    metadata_.start = std::max(metadata_.start, start);
  const int64_t kind = decisions_.Draw(0, 6);
  if (decisions_.Chance(0.05) && decisions_.Take("wrong state", kind)) {
    wrong_ = static_cast<Wrong>(kind);
    Replace(replicas_[0]);
  }
  if (decisions_.Chance(0.05) && decisions_.Take("store", kind)) {
    store_.away = kind == 0;
    store_.fault_percent = kind < 3 ? 20 : 0;
  }
}

void RemoteCluster::Upload() {
  const auto uploads_of = [this](int64_t number) {
    return number == 0 && wrong_ == Wrong::kClock ? &mistimed_uploads_
                                                  : &uploads_;
  };
  const int64_t witness = (leader_ + decisions_.Draw(1, 3)) % 3;
  const auto checked = [this, epoch = epoch_](const auto& outcome) {
    if (!outcome.ok())
      return Count("check " + std::string(NameOf(CodeOf(outcome.status()))));
    loop_.After(absl::Milliseconds(scheduler_.Draw() % 400),
                [=, this] { Commit(*outcome, epoch); });
  };
  uploads_of(leader_)->Write(
      replicas_[leader_].view, scheduler_.Draw(),
      [=, this](const auto& written) {
        if (!written.ok())
          return Count("write " +
                       std::string(NameOf(CodeOf(written.status()))));
        uploads_of(witness)->Check(replicas_[witness].view, written->proposal,
                                   checked);
      });
}

void RemoteCluster::Commit(const remote::Uploads::Outcome& checked,
                           LeaderEpoch epoch) {
  const remote::Proposal& proposal = checked.proposal;
  if (epoch != epoch_ || proposal.previous != metadata_.manifest_ref)
    return Count("late commit");
  const auto next =
      remote::DecodeManifest(store_.objects[proposal.manifest.NameIn({})]);
  if (!next.ok()) return Check("O4: the committed manifest cannot be read");
  const remote::Manifest& before = *metadata_.manifest;
  const LogIndex stamp = proposal.manifest.upload.stamp;
  if (next->start < before.start || next->end < before.end)
    Check("O2: the start or the end has fallen");
  if (next->end > metadata_.high_watermark)
    Check("O2: the manifest has uncommitted records");
  if (stamp < metadata_.committed_at || stamp > metadata_.version)
    Check("O2: the stamp is not between the two commits");
  if (next->start > metadata_.start)
    Check("O4: records were dropped without a cause");
  if (next->start > before.end) {
    complete_since_ = next->start;
    Count("gap");
  }
  if (next->pages.size() > before.pages.size()) Count("page");
  Check(history_.CheckState(*next, complete_since_));
  metadata_.manifest = std::make_shared<remote::Manifest>(*next);
  metadata_.manifest_ref = proposal.manifest;
  metadata_.committed_at = metadata_.version = metadata_.version.Next();
  ++outcome_.commits;
}

bool RemoteCluster::EndRead(const absl::Status& status) {
  --reads_;
  if (cache_.bytes() > cache_bytes_) Check("O7: the cache exceeds its limit");
  const ErrorCode code = CodeOf(status);
  Count(status.ok() ? "read" : "read " + std::string(NameOf(code)));
  if (status.ok()) return true;
  if (healed_ || (code != ErrorCode::kRemoteUnavailable &&
                  code != ErrorCode::kCorruptRecord))
    Check(absl::StrCat("O1: a read fails: ", status.message()));
  return false;
}

void RemoteCluster::Read(Offset from, int64_t bytes_max) {
  ++reads_;
  reader_.Read(metadata_.manifest,
               {from, bytes_max, static_cast<int>(scheduler_.Draw() % 4)},
               [=, this](const auto& read) {
                 if (!EndRead(read.status())) return;
                 if (!read->aborted.empty()) Count("abort");
                 Check(history_.CheckRead(from, bytes_max, *read));
               });
}

void RemoteCluster::FindTime() {
  ++reads_;
  const OffsetRange range{metadata_.start, metadata_.manifest->end};
  std::optional<int64_t> timestamp_ms;
  if (decisions_.Chance(0.7))
    timestamp_ms = decisions_.Draw(0, 2 * history_.end().value() + 1);
  const auto found = [=, this](const remote::RemoteReader::TimeResult& match) {
    if (EndRead(match.status()))
      Check(history_.CheckTime(range, timestamp_ms, *match));
  };
  if (timestamp_ms.has_value())
    return reader_.FindTime(metadata_.manifest, range.begin, *timestamp_ms,
                            found);
  reader_.FindTime(metadata_.manifest, range.begin, log::LargestTime(), found);
}

void RemoteCluster::Heal() {
  store_.away = false;
  store_.fault_percent = 0;
  // Late requests arrive meanwhile.
  scheduler_.RunFor(absl::Minutes(2));
  if (!outcome_.broken.empty()) return;
  healed_ = true;
  wrong_ = Wrong::kNothing;
  Replace(replicas_[0]);
  history_.EndTransactions(epoch_);
  metadata_.high_watermark = history_.end();
  for (int64_t commits = -1;
       commits < outcome_.commits && outcome_.broken.empty();) {
    commits = outcome_.commits;
    for (Replica& replica : replicas_) Follow(replica);
    Upload();
    scheduler_.RunFor(absl::Seconds(2));
  }
  if (metadata_.manifest->start != metadata_.start ||
      metadata_.manifest->end != history_.end())
    return Check("O7: the uploads do not catch up");
  for (size_t i = history_.IndexOf(metadata_.start);
       i < history_.batches().size(); ++i)
    Read(history_.batches()[i].header.LastOffset(), 1);
  scheduler_.RunFor(absl::Hours(1));
  if (reads_ != 0) Check("O7: a read does not end");
}

RemoteOutcome RemoteCluster::Run(int64_t events) {
  for (int64_t round = 0; round < events / 100 && outcome_.broken.empty();
       ++round) {
    decisions_.BeginStep(scheduler_.clock()->Monotonic());
    if (decisions_.Chance(0.3)) metadata_.high_watermark = history_.end();
    for (int64_t i = decisions_.Draw(0, 5); i > 0; --i)
      history_.Produce(epoch_);
    Disturb();
    for (Replica& replica : replicas_) {
      if (decisions_.Chance(0.8)) Follow(replica);
    }
    Upload();
    const OffsetRange stored{metadata_.manifest->start,
                             metadata_.manifest->end};
    if (!stored.Empty()) {
      const Offset from = stored.begin.Plus(decisions_.Draw(0, stored.Size()));
      Read(from, decisions_.Draw(1, 1000));
    }
    FindTime();
    scheduler_.RunFor(absl::Milliseconds(decisions_.Draw(0, 1000)));
  }
  Heal();
  outcome_.decisions = decisions_.taken();
  return outcome_;
}

}  // namespace barnabas::sim
