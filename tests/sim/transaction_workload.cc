#include "tests/sim/transaction_workload.h"

#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "broker/coordinator/coordinator.h"
#include "broker/transaction/transaction_core.h"
#include "storage/record/batch_builder.h"
#include "tests/sim/controller_node.h"
#include "tests/sim/sim_peer_calls.h"
#include "tests/support/batches.h"

namespace barnabas::sim {

TransactionWorkload::TransactionWorkload(
    const SimTransactionalProducer::Deps& deps,
    std::vector<SimPartition> partitions, Decisions* decisions,
    const ReplicationChecker* replicas, ControllerChecker* violations)
    : partitions_(std::move(partitions)),
      decisions_(*decisions),
      replicas_(*replicas),
      checker_(replicas, violations),
      deps_(deps),
      ids_{{"new-a", Kind::kNew},       {"old-a", Kind::kOld},
           {"member-a", Kind::kMember}, {"member-b", Kind::kMember},
           {"new-b", Kind::kNew},       {"old-b", Kind::kOld}},
      producers_(ids_.size()) {
  deps_.partitions = &partitions_;
  deps_.checker = &checker_;
  deps_.shared = &shared_;
  for (size_t i = 0; i < 3; ++i) StartProducer(i);
}

void TransactionWorkload::StartProducer(size_t index) {
  Id& id = ids_[index];
  id.paused = false;
  const auto producer = std::make_shared<SimTransactionalProducer>(deps_, &id);
  producers_[index].push_back(producer);
  if (producers_[index].size() > 1 || !id.name.ends_with("-b"))
    return producer->Start();
  StoreNearLimits(id);
  deps_.loop->After(absl::Milliseconds(100), [producer] {
    if (!producer->ended()) producer->Start();
  });
}

void TransactionWorkload::Append(const TopicPartition& key, std::string bytes,
                                 const std::function<void(Offset)>& done) {
  const auto kept = std::make_shared<const std::string>(std::move(bytes));
  for (const auto& broker : *deps_.brokers) {
    if (!broker->up() ||
        broker->id() != replicas_.image().FindPartition(key)->leader)
      continue;
    broker::ProducedBatch batch;
    batch.sink = std::make_shared<broker::CallbackSink>(
        [done](const absl::StatusOr<broker::ProduceReceipt>& receipt) {
          if (receipt.ok()) done(receipt->base_offset);
        });
    batch.header = *record::BatchHeader::Parse(*kept);
    batch.slices = {*kept};
    batch.keeper = kept;
    broker->Produce(key, std::move(batch));
  }
}

// The record precedes all that the coordinator writes for the id.
void TransactionWorkload::StoreNearLimits(const Id& id) {
  transaction::Call call;
  call.set_transactional_id(id.name);
  const broker::CallTarget target = broker::TargetOf(replicas_.image(), call);
  checker_.ExpectUnknownId(target.partition);
  internal::v1::TransactionalIdValue value;
  const auto shortly = [this] {
    return static_cast<int32_t>(decisions_.Draw(0, 5));
  };
  *value.mutable_producer() = transaction::IncarnationOf(
      TransactionalProducerId(static_cast<int>(id.kind), target.partition)
          .value(),
      transaction::TransactionCore::kEpochMax - shortly());
  value.set_last_number(INT32_MAX - shortly());
  value.set_used_ms(deps_.loop->clock().WallMs());
  record::BatchBuilder builder;
  builder.Append(value.used_ms(), transaction::IdKey(id.name),
                 value.SerializeAsString());
  Append({target.topic->id, target.partition}, builder.Finish(), [](Offset) {});
}

void TransactionWorkload::AppendOldBatch() {
  const std::string text = TransactionChecker::kOldValue;
  std::string batch = support::BatchOf(
      {{deps_.loop->clock().WallMs(), text, text, {}}}, record::Codec::kNone,
      {ProducerId(++old_batches_), ProducerEpoch(0), 0});
  record::BatchHeader header = support::HeaderOf(batch);
  header.attributes |= 1 << 4;
  support::Reseal(header, &batch);
  const TopicPartition key = partitions_.front().key;
  Append(key, std::move(batch),
         [this, key](Offset offset) { checker_.OnOldBatch(key, offset); });
}

void TransactionWorkload::DamageIndex(BrokerNode& broker) {
  const int64_t choice = decisions_.Draw(0, 1 << 20);
  const bool due = decisions_.Chance(0.2);
  const std::vector<std::string> paths =
      broker.FilesOf(partitions_[choice % partitions_.size()].key, ".txnindex");
  if (!due || paths.empty() ||
      !decisions_.Take("damage an index", broker.id().value(), choice))
    return;
  ++checker_.counts().lost_indexes;
  const std::string& path = paths[choice / 8 % paths.size()];
  if (choice / 4 % 2 == 0 || broker.files().disk().Find(path)->bytes.empty()) {
    CHECK(broker.files().RemoveFile(path).ok());
  } else {
    broker.files().FlipBits(path, 0, 1);
  }
}

void TransactionWorkload::Step() {
  for (size_t i = 0; i < ids_.size(); ++i) {
    if (ids_[i].kind == Kind::kOrphan) continue;
    const bool runs = !producers_[i].empty() && !producers_[i].back()->ended();
    const auto number = static_cast<int64_t>(i);
    if (decisions_.Chance(ids_[i].paused ? 0.5
                          : runs         ? 0.01
                                         : 0.1) &&
        decisions_.Take("start producer", number)) {
      StartProducer(i);
    } else if (decisions_.Chance(0.005) && runs &&
               decisions_.Take("kill producer", number)) {
      producers_[i].back()->End();
    }
  }
  if (decisions_.Chance(0.01) && decisions_.Take("lose markers")) {
    ids_.push_back(
        {absl::StrCat(kIdWithLostMarkers, ids_.size()), Kind::kOrphan});
    producers_.emplace_back();
    StartProducer(ids_.size() - 1);
  }
  if (decisions_.Chance(0.02) && decisions_.Take("append an old batch"))
    AppendOldBatch();
  if (decisions_.Chance(0.3))
    ReadOffset(decisions_.Chance(0.5) ? "new-a" : "new-b");
  for (const auto& broker : *deps_.brokers) {
    if (!broker->up()) {
      DamageIndex(*broker);
      continue;
    }
    checker_.CheckOrphans(*broker);
    for (const SimPartition& partition : partitions_)
      checker_.Read(*broker, partition);
  }
}

void TransactionWorkload::Heal() {
  healed_ = true;
  for (const auto& producers : producers_) {
    for (const auto& producer : producers) producer->End();
  }
}

void TransactionWorkload::ReadOffset(const std::string& name) {
  v1::GetOffsetsRequest request;
  request.set_group(name);
  request.set_require_stable(true);
  const auto check = [this, name, floor = checker_.FloorOf(name),
                      last = healed_](
                         const absl::StatusOr<group::Response>& response) {
    if (!response.ok()) return;
    if (last) offsets_read_.insert(name);
    const auto& offsets = std::get<v1::GetOffsetsResponse>(*response).offsets();
    const auto offset =
        offsets.empty() ? std::nullopt : std::optional(offsets[0].offset());
    if (name == kSimWorkers) return checker_.CheckPosition(offset.value_or(0));
    checker_.CheckOffset(name, offset, floor);
  };
  for (const auto& broker : *deps_.brokers) {
    if (!broker->up()) continue;
    broker->coordinator_loop().PostAlways(
        [node = broker.get(), request, check] {
          node->coordinator().Call(
              OffsetsPartitionOf(request.group(), kSimOffsetsPartitions),
              std::make_shared<const group::Request>(request), check);
        });
  }
}

std::string TransactionWorkload::Settle() {
  for (const auto& broker : *deps_.brokers) {
    if (!broker->up())
      return absl::StrCat("broker ", broker->id().value(), " is down");
    checker_.CheckOrphans(*broker);
    for (const SimPartition& partition : partitions_) {
      if (broker->Find(partition.key) != nullptr &&
          !checker_.Read(*broker, partition))
        return absl::StrCat("a transaction stays open in ", partition.name,
                            " on broker ", broker->id().value());
    }
  }
  std::string missing;
  for (const Id& id : ids_) {
    const std::string name = id.kind == Kind::kMember ? kSimWorkers : id.name;
    if (offsets_read_.contains(name)) continue;
    ReadOffset(name);
    missing = "the offset of " + name + " stays unstable";
  }
  return missing;
}

}  // namespace barnabas::sim
