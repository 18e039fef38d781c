#include "tests/sim/transaction_workload.h"

#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "broker/coordinator/coordinator.h"

namespace barnabas::sim {

TransactionWorkload::TransactionWorkload(
    const SimTransactionalProducer::Deps& deps,
    std::vector<SimPartition> partitions, Decisions* decisions,
    ControllerChecker* violations)
    : partitions_(std::move(partitions)),
      decisions_(*decisions),
      checker_(violations),
      deps_(deps),
      ids_{{"new-a"}, {"old-a"}, {"new-b"}, {"old-b"}},
      producers_(ids_.size()) {
  deps_.partitions = &partitions_;
  deps_.checker = &checker_;
  deps_.connections = &connections_;
  for (size_t i = 0; i < ids_.size(); ++i) StartProducer(i);
}

void TransactionWorkload::StartProducer(size_t index) {
  producers_[index].push_back(std::make_shared<SimTransactionalProducer>(
      deps_, &ids_[index], ids_[index].name.starts_with("old")));
  producers_[index].back()->Start();
}

void TransactionWorkload::Step() {
  for (size_t i = 0; i < ids_.size(); ++i) {
    SimTransactionalProducer& newest = *producers_[i].back();
    const auto number = static_cast<int64_t>(i);
    if (decisions_.Chance(newest.ended() ? 0.1 : 0.01) &&
        decisions_.Take("start producer", number)) {
      StartProducer(i);
    } else if (decisions_.Chance(0.005) &&
               decisions_.Take("kill producer", number)) {
      newest.End();
    }
  }
  for (const auto& broker : *deps_.brokers) {
    for (const SimPartition& partition : partitions_) {
      if (broker->up()) checker_.Read(*broker, partition);
    }
  }
}

void TransactionWorkload::Heal() {
  for (const auto& producers : producers_) {
    for (const auto& producer : producers) producer->End();
  }
}

std::string TransactionWorkload::Settle() {
  for (const auto& broker : *deps_.brokers) {
    for (const SimPartition& partition : partitions_) {
      if (broker->Find(partition.key) != nullptr &&
          !checker_.Read(*broker, partition))
        return absl::StrCat("a transaction stays open in ", partition.name,
                            " on broker ", broker->id().value());
    }
  }
  for (const SimTransactionalProducer::Id& id : ids_) {
    if (offsets_read_.contains(id.name)) continue;
    v1::GetOffsetsRequest request;
    request.set_group(id.name);
    request.set_require_stable(true);
    for (const auto& broker : *deps_.brokers) {
      broker->coordinator_loop().PostAlways([this, node = broker.get(),
                                             request] {
        node->coordinator().Call(
            OffsetsPartitionOf(request.group(), kSimOffsetsPartitions),
            std::make_shared<const group::Request>(request),
            [this, name = request.group()](
                const absl::StatusOr<group::Response>& response) {
              if (!response.ok()) return;
              const auto& offsets =
                  std::get<v1::GetOffsetsResponse>(*response).offsets();
              checker_.CheckOffset(
                  name, offsets.empty() ? std::nullopt
                                        : std::optional(offsets[0].offset()));
              offsets_read_.insert(name);
            });
      });
    }
    return "the offset of " + id.name + " stays unstable";
  }
  return "";
}

}  // namespace barnabas::sim
