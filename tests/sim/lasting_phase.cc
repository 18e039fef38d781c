#include "tests/sim/lasting_phase.h"

#include <malloc.h>

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/remote/remote_context.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::sim {
namespace {

// Work that can continue succeeds within this time. It covers a failover, the
// timeout of a call, and the longest pause between two uploads.
constexpr absl::Duration kProgressWithin = absl::Seconds(30);
constexpr absl::Duration kRoundInterval = absl::Seconds(20);
constexpr int64_t kSlowLinkBytesPerSecond = 4 * kKiB;
constexpr int64_t kProbeValueBytes = 20;
// Three attempts, each with a chunk, a page and a manifest.
constexpr int64_t kUncommittedObjectsMax = 9;
constexpr int64_t kUncommittedBundlesMax = 100;

absl::Status HoldsOr(bool condition, const std::string& otherwise) {
  return condition ? absl::OkStatus()
                   : MakeError(ErrorCode::kRequestTimedOut, otherwise);
}

// Returns empty facts unless the broker has an open log of the partition.
log::PartitionLog::Facts LogFactsOn(BrokerNode* broker,
                                    const TopicPartition& key) {
  const auto replica = broker == nullptr ? nullptr : broker->Find(key);
  if (replica == nullptr) return {};
  const auto log = replica->Log();
  return log.ok() ? (*log)->facts() : log::PartitionLog::Facts();
}

}  // namespace

LastingPhase::LastingPhase(Deps deps)
    : deps_(std::move(deps)),
      probed_{"probed", deps_.tasks},
      blocked_{"blocked", deps_.tasks},
      uses_sessions_(Draw(3) == 0),
      client_(deps_.cluster, deps_.scheduler->clock(),
              std::bind_front(&LastingPhase::Wait, this)),
      transactional_{deps_.steady},
      transactions_(deps_.cluster.checker, deps_.violations) {}

v1::AlterConfigRequest LastingPhase::Settings() {
  v1::AlterConfigRequest request;
  for (const bool ordered : {false, true}) {
    v1::AlterConfig* const change = request.add_changes();
    change->mutable_scope()->set_kind(v1::SCOPE_KIND_GROUP);
    change->mutable_scope()->set_name(ordered ? "blocked" : "probed");
    const auto set = [change](const char* key, const char* value) {
      v1::SettingValue* const setting = change->add_settings();
      setting->set_key(key);
      setting->set_value(value);
    };
    set("share.auto.offset.reset", "earliest");
    set("queue.order", ordered ? "key" : "none");
  }
  return request;
}

void LastingPhase::Run() {
  // A broker takes the store into use only after the cluster has claimed it.
  if (deps_.tiered != nullptr) CheckPoint();
  if (deps_.mix.queues) PrepareQueues();
  BeginFault();
  if (fault_ == LastingFault::kSlowLink) CheckSlowFollower();
  // The controllers replace the leaders meanwhile.
  Pass(absl::Seconds(3));
  if (deps_.mix.queues) ReviveFirstRecord();
  const absl::Duration until = Now() + deps_.mix.lasting_time;
  CheckWork();
  if (deps_.mix.transactions) CheckTransaction();
  const Usage before = MeasureUsage();
  int64_t rounds = 0;
  for (; Now() + kRoundInterval < until && !IsBroken(); ++rounds) {
    Pass(kRoundInterval);
    CheckWork();
  }
  Pass(until - Now());
  CheckGrowth(before, rounds);
  if (IsBroken()) return;
  EndFault();
  ++(*deps_.counts)["lasting faults"];
  if (!deps_.mix.queues) return;
  Demand("Q9: a queue does not deliver after the fault",
         [this] { return ReceiveOwed(); });
  for (const ProbeClient::Queue* queue : {&probed_, &blocked_}) {
    Demand("Q9: a queue cannot be reset",
           [&] { return client_.ResetToEnd(*queue); });
  }
}

void LastingPhase::Break(const std::string& what) {
  if (fault_ == LastingFault::kNone) return deps_.violations->Break(what);
  deps_.violations->Break(absl::StrCat(
      what, "\n  the fault has chosen broker ", victim_->id().value(),
      ", and then broker ", peer_->id().value(),
      "\n  health: ", deps_.health->Ask().ShortDebugString()));
}

bool LastingPhase::Wait(const std::function<bool()>& done,
                        absl::Duration limit) {
  for (const absl::Duration until = Now() + limit;
       Now() < until && !IsBroken();) {
    if (Now() >= look_at_) Look();
    if (deps_.wait(done, std::min(until, look_at_) - Now())) return true;
  }
  return false;
}

void LastingPhase::Look() {
  look_at_ = Now() + absl::Seconds(1);
  if (deps_.tiered != nullptr) deps_.tiered->checker().CheckStore();
  if (fault_ == LastingFault::kNone) return;
  // The other program also takes the space that the broker releases.
  if (fault_ == LastingFault::kDiskFull && !victim_->disk_full())
    victim_->SetFreeBytes(0);
  if (deps_.tiered != nullptr) {
    CheckUncommittedObjects();
    WatchUpload(deps_.steady.key);
    WatchUpload(deps_.strict.key);
  }
  deps_.health->Check();
}

void LastingPhase::Pass(absl::Duration time) {
  Wait([] { return false; }, time);
}

absl::Status LastingPhase::Repeat(Attempt attempt) {
  const absl::Duration until = Now() + kProgressWithin;
  while (!IsBroken()) {
    absl::Status status = attempt();
    if (status.ok() || Now() > until) return status;
    Pass(absl::Milliseconds(200));
  }
  return absl::OkStatus();
}

void LastingPhase::Demand(const std::string& what, Attempt attempt) {
  const absl::Status status = Repeat(attempt);
  if (!status.ok()) Break(absl::StrCat(what, ": ", status.message()));
}

void LastingPhase::BeginFault() {
  const auto& brokers = *deps_.cluster.brokers;
  const int64_t count = std::ssize(brokers);
  const int64_t first = Draw(count);
  victim_ = brokers[first].get();
  peer_ = brokers[(first + 1 + Draw(count - 1)) % count].get();
  fault_ = deps_.mix.lasting_fault;
  if (deps_.tiered != nullptr) {
    for (const auto& [name, bytes] : deps_.tiered->store()->objects)
      objects_before_.insert(name);
  }
  SimLinks& links = *deps_.cluster.links;
  const int32_t id = victim_->id().value();
  const auto cut = [&](int32_t other, bool both_ways) {
    links.Cut(id, other);
    if (both_ways) links.Cut(other, id);
  };
  switch (fault_) {
    case LastingFault::kNone:
      break;
    case LastingFault::kBrokerDown:
      victim_->Kill();
      break;
    case LastingFault::kBrokerIsolated:
      for (const auto& each : brokers) cut(each->id().value(), true);
      for (const auto& each : *deps_.cluster.controllers)
        cut(each->self().id.value(), true);
      break;
    case LastingFault::kCutLink:
      cut(peer_->id().value(), Draw(2) == 0);
      break;
    case LastingFault::kSlowLink:
      for (const auto& each : brokers) {
        links.SetRate(each->id().value(), id, kSlowLinkBytesPerSecond);
        links.SetRate(id, each->id().value(), kSlowLinkBytesPerSecond);
      }
      break;
    case LastingFault::kDiskFull:
      victim_->SetFreeBytes(0);
      break;
    case LastingFault::kDiskHangs:
      victim_->SetStalled(true);
      break;
    case LastingFault::kControllersDown:
      for (const auto& each : *deps_.cluster.controllers) each->Crash();
      break;
    case LastingFault::kStoreAway:
      for (const auto& each : brokers)
        deps_.tiered->RouteOf(each->id()).set_blocked(true);
      break;
    case LastingFault::kPartialStore:
      deps_.tiered->RouteOf(victim_->id()).set_blocked(true);
      deps_.tiered->RouteOf(peer_->id()).set_blocked(Draw(2) == 0);
      break;
  }
}

void LastingPhase::EndFault() {
  fault_ = LastingFault::kNone;
  deps_.cluster.links->Heal();
  deps_.cluster.links->ClearRates();
  victim_->SetFreeBytes(std::nullopt);
  victim_->SetStalled(false);
  if (!victim_->up()) victim_->Start();
  for (const auto& controller : *deps_.cluster.controllers) {
    if (!controller->up()) controller->Start();
  }
  if (deps_.tiered != nullptr) deps_.tiered->Heal();
  // The checks after the fault demand that all work continues.
  using Work = HealthChecker::Work;
  for (const SimPartition* each : {&deps_.steady, &deps_.strict}) {
    deps_.health->OnProgress({Work::kPartition, each->key});
    deps_.health->OnProgress({Work::kUpload, each->key});
  }
  for (const ProbeClient::Queue* queue : {&probed_, &blocked_})
    deps_.health->OnProgress({Work::kQueue, deps_.tasks.key, queue->name});
}

bool LastingPhase::ReachesStore(BrokerId broker) const {
  return !deps_.tiered->RouteOf(broker).blocked();
}

bool LastingPhase::MayStall(const TopicPartition& key) const {
  const image::PartitionState& state = *image().FindPartition(key);
  const auto needs = [&](const BrokerNode* broker) {
    return state.replicas.size() < 3 &&
           std::count(state.replicas.begin(), state.replicas.end(),
                      broker->id()) > 0;
  };
  switch (fault_) {
    case LastingFault::kBrokerDown:
    case LastingFault::kBrokerIsolated:
    case LastingFault::kDiskHangs:
    case LastingFault::kDiskFull:
      return needs(victim_);
    case LastingFault::kCutLink:
      return needs(victim_) && needs(peer_);
    case LastingFault::kNone:
    case LastingFault::kSlowLink:
    case LastingFault::kControllersDown:
    case LastingFault::kStoreAway:
    case LastingFault::kPartialStore:
      break;
  }
  return false;
}

void LastingPhase::CheckWork() {
  CheckWrite(deps_.steady);
  CheckWrite(deps_.strict);
  if (deps_.mix.queues) CheckQueue();
  if (deps_.tiered == nullptr) return;
  CheckUpload(deps_.steady);
  CheckUpload(deps_.strict);
  CheckPoint();
}

void LastingPhase::CheckWrite(const SimPartition& partition) {
  const HealthChecker::Subject subject{HealthChecker::Work::kPartition,
                                       partition.key};
  const auto write = [&] {
    return client_.Write(partition.key, 1, kProbeValueBytes).status();
  };
  deps_.health->OnWaiting(subject);
  if (!MayStall(partition.key)) {
    Demand("L4: partition " + partition.name + " takes no write", write);
  } else if (!write().ok()) {
    return;
  }
  deps_.health->OnProgress(subject);
}

void LastingPhase::CheckSlowFollower() {
  const TopicPartition& key = deps_.steady.key;
  const int64_t bytes = kSlowLinkBytesPerSecond * (1 + Draw(6));
  const Offset offset = deps_.cluster.checker->CommittedEnd(key);
  // The write may fail because the followers leave the in-sync replicas. They
  // must still get the batch.
  client_.Write(key, 1, bytes).IgnoreError();
  for (const auto& broker : *deps_.cluster.brokers) {
    if (broker->Find(key) == nullptr) continue;
    Demand("L2: a follower makes no progress on a slow link", [&] {
      return HoldsOr(
          LogFactsOn(broker.get(), key).log_end > offset,
          absl::StrCat("broker ", broker->id().value(), " lacks a batch of ",
                       bytes, " bytes, which needs ",
                       bytes / kSlowLinkBytesPerSecond, " s"));
    });
  }
  ++(*deps_.counts)["slow batches"];
}

void LastingPhase::CheckTransaction() {
  Demand("L4: transactions do not continue", [this] {
    if (producers_.empty() || producers_.back()->ended()) {
      producers_.push_back(std::make_shared<SimTransactionalProducer>(
          SimTransactionalProducer::Deps{
              deps_.scheduler, deps_.loop, deps_.cluster.links,
              deps_.cluster.brokers, &transactional_, &transactions_, &shared_},
          &id_));
      producers_.back()->Start();
    }
    return HoldsOr(transactions_.counts().committed > 0, "none is committed");
  });
  for (const auto& producer : producers_) producer->End();
}

void LastingPhase::CheckUpload(const SimPartition& partition) {
  const TopicPartition& key = partition.key;
  const image::PartitionState state = *image().FindPartition(key);
  Offset end = deps_.cluster.checker->CommittedEnd(key);
  // A chunk is due when its segment is closed, which needs space.
  if (fault_ == LastingFault::kDiskFull && state.leader == victim_->id())
    end = std::min(end, LogFactsOn(victim_, key).sealed_end);
  const auto uploaded = [&] {
    return HoldsOr(Offset(image().RemoteOf(key).end()) >= end,
                   "the store lacks offsets below " + end.ToString());
  };
  const int64_t usable =
      std::count_if(state.replicas.begin(), state.replicas.end(),
                    [this](BrokerId id) { return ReachesStore(id); });
  if (fault_ != LastingFault::kControllersDown && !MayStall(key) &&
      usable > 1 && ReachesStore(state.leader)) {
    Demand("L4: the upload of " + partition.name + " stalls", uploaded);
  }
}

void LastingPhase::WatchUpload(const TopicPartition& key) {
  const HealthChecker::Subject subject{HealthChecker::Work::kUpload, key};
  const Offset end(image().RemoteOf(key).end());
  if (std::exchange(remote_ends_[key], end) != end)
    deps_.health->OnProgress(subject);
  if (end < deps_.cluster.checker->CommittedEnd(key))
    deps_.health->OnWaiting(subject);
}

void LastingPhase::CheckPoint() {
  if (fault_ == LastingFault::kControllersDown ||
      fault_ == LastingFault::kStoreAway)
    return;
  const std::string before = image().remote_store().point();
  // The keeper writes no point while nothing changes.
  CheckWrite(deps_.steady);
  Demand("L4: the backup stalls", [&] {
    return HoldsOr(image().remote_store().point() != before,
                   "not even a partial point is written");
  });
}

bool LastingPhase::IsEvicted(Offset offset) const {
  const TopicPartition& key = deps_.tasks.key;
  return offset < LogFactsOn(client_.LeaderOf(key), key).log_start;
}

bool LastingPhase::IsReadable(Offset offset) const {
  return !IsEvicted(offset) ||
         ReachesStore(image().FindPartition(deps_.tasks.key)->leader);
}

void LastingPhase::PrepareQueues() {
  const std::string what = "L3: a queue does not start";
  CheckWrite(deps_.tasks);
  const auto hold = [this](const ProbeClient::Queue& queue) -> absl::Status {
    ASSIGN_OR_RETURN(held_, client_.Receive(queue, absl::Hours(1)));
    return HoldsOr(!held_.empty(), "it delivers nothing");
  };
  for (const ProbeClient::Queue* queue : {&blocked_, &probed_}) {
    Demand(what, [&] { return client_.Create(*queue); });
    Demand(what, [&] { return hold(*queue); });
  }
  if (Draw(2) == 0) {
    Demand(what, [&]() -> absl::Status {
      if (held_.empty()) RETURN_IF_ERROR(hold(probed_));
      absl::Status status =
          client_.Settle(probed_, held_, v1::SETTLE_ACTION_ACCEPT);
      // A late copy of the load ends the leases that are not stored yet (Q4).
      if (CodeOf(status) == ErrorCode::kLeaseLost) held_.clear();
      return status;
    });
    held_.clear();
  }
  if (deps_.tiered == nullptr || !deps_.tiered->evicts()) {
    // The leader stores the lease meanwhile.
    return Pass(absl::Seconds(2));
  }
  Demand("O7: local retention is not applied", [this] {
    return HoldsOr(IsEvicted(Offset(0)), "the leader keeps the first task");
  });
}

void LastingPhase::ReviveFirstRecord() {
  const Offset first(0);
  if (!held_.empty()) {
    Demand("L4: a queue takes no settlement", [this] {
      const absl::Status status =
          client_.Settle(probed_, held_, v1::SETTLE_ACTION_RELEASE);
      // An earlier attempt may have released the record.
      return CodeOf(status) == ErrorCode::kLeaseLost ? absl::OkStatus()
                                                     : status;
    });
  } else if (IsReadable(first)) {
    const std::string what = "L3: Requeue refuses a readable record";
    Demand(what, [&] {
      absl::Status status = client_.Requeue(probed_, first);
      // The call has enough time for a download.
      if (CodeOf(status) == ErrorCode::kRemoteUnavailable)
        Break(absl::StrCat(what, ": ", status.message()));
      return status;
    });
    if (IsEvicted(first)) ++(*deps_.counts)["evicted requeues"];
  } else {
    return;
  }
  owed_.insert(first);
}

void LastingPhase::CheckQueue() {
  const TopicPartition& key = deps_.tasks.key;
  // The first round gives the ordered queue all that it may keep unfinished.
  const int64_t count = std::max<int64_t>(
      2,
      deps_.unfinished_max - deps_.cluster.checker->CommittedEnd(key).value());
  Demand("L4: partition tasks takes no write", [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const Offset first, client_.Write(key, count, 1));
    for (int64_t i = 0; i < count; ++i) owed_.insert(first.Plus(i));
    return absl::OkStatus();
  });
  // The call only makes the leader search the backlog for a free key.
  const auto free = client_.Receive(blocked_, absl::Hours(1));
  const HealthChecker::Subject stopped{HealthChecker::Work::kQueue, key,
                                       blocked_.name};
  if (free.ok() && free->empty() &&
      deps_.cluster.checker->CommittedEnd(key).value() > deps_.unfinished_max) {
    deps_.health->OnWaiting(stopped);
  } else {
    deps_.health->OnProgress(stopped);
  }
  const HealthChecker::Subject subject{HealthChecker::Work::kQueue, key,
                                       probed_.name};
  deps_.health->OnWaiting(subject);
  const size_t before = owed_.size();
  Demand("L3: a queue below its limits does not deliver a readable record",
         [this] { return ReceiveOwed(); });
  if (owed_.size() < before) deps_.health->OnProgress(subject);
}

absl::Status LastingPhase::ReceiveOwed() {
  ASSIGN_OR_RETURN(const ProbeClient::Tokens tokens,
                   uses_sessions_ ? client_.AcceptInSession(probed_)
                                  : client_.Receive(probed_, absl::Seconds(5)));
  for (const auto& [offset, token] : tokens) {
    owed_.erase(offset);
    if (IsEvicted(offset)) ++(*deps_.counts)["evicted deliveries"];
  }
  if (!uses_sessions_)
    RETURN_IF_ERROR(client_.Settle(probed_, tokens, v1::SETTLE_ACTION_ACCEPT));
  for (const Offset offset : owed_) {
    RETURN_IF_ERROR(
        HoldsOr(!IsReadable(offset), "offset " + offset.ToString() + " waits"));
  }
  return absl::OkStatus();
}

void LastingPhase::CheckUncommittedObjects() {
  const auto& objects = deps_.tiered->store()->objects;
  // No sweep may delete the objects from the stamp `committed` on.
  const auto check = [&](const std::string& owner, const std::string& folder,
                         int64_t committed, int64_t count_max) {
    int64_t count = 0;
    for (auto each = objects.lower_bound(folder);
         each != objects.end() && each->first.starts_with(folder); ++each) {
      if (archive::StampOf(each->first) >= committed &&
          !objects_before_.contains(each->first) &&
          !deps_.tiered->faults().IsForged(each->first))
        ++count;
    }
    if (count <= count_max) return;
    Break(absl::StrCat("L1: the store has ", count, " uncommitted objects of ",
                       owner));
  };
  for (const SimPartition& partition : *deps_.cluster.partitions) {
    check("partition " + partition.name, partition.key.topic.ToString() + "/",
          image().RemoteOf(partition.key).version(), kUncommittedObjectsMax);
  }
  const auto point = archive::PointName::Parse(image().remote_store().point());
  check("points", "bundles/", point.has_value() ? point->version + 1 : 0,
        kUncommittedBundlesMax);
}

LastingPhase::Usage LastingPhase::MeasureUsage() const {
  Usage usage;
  for (const auto& broker : *deps_.cluster.brokers) {
    // The blocks that segments reserve would hide the growth of the files.
    int64_t& sum = usage.disk_bytes.emplace_back();
    for (const auto& [path, bytes] : broker->files().disk().Everything())
      sum += std::ssize(bytes);
  }
  // All nodes and checkers share the heap. The address sanitizer has its own
  // heap, so these numbers do not grow there.
  const struct mallinfo2 heap = mallinfo2();
  usage.heap_bytes = static_cast<int64_t>(heap.uordblks + heap.hblkhd);
  usage.metadata_version = image().version().value();
  return usage;
}

void LastingPhase::CheckGrowth(const Usage& before, int64_t rounds) {
  const auto check = [&](const std::string& what, int64_t growth,
                         int64_t growth_max) {
    if (growth <= growth_max) return;
    Break(absl::StrCat("L1: ", what, " has grown by ", growth, " bytes in ",
                       rounds, " rounds of a few records"));
  };
  const Usage now = MeasureUsage();
  for (size_t i = 0; i < now.disk_bytes.size(); ++i) {
    check("the disk of broker " + (*deps_.cluster.brokers)[i]->id().ToString(),
          now.disk_bytes[i] - before.disk_bytes[i], (32 + 4 * rounds) * kKiB);
  }
  // The checkers keep the history of the metadata and of the points.
  const int64_t entries = now.metadata_version - before.metadata_version;
  check("the heap", now.heap_bytes - before.heap_bytes,
        (2048 + 256 * rounds + 80 * entries) * kKiB);
}

}  // namespace barnabas::sim
