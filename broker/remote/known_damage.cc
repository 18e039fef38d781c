#include "broker/remote/known_damage.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/archive/cuts.h"

namespace barnabas::broker {

void KnownDamage::Suspect(const std::string& name) {
  if (suspects_.size() < kEntriesMax && !damaged_.contains(name))
    suspects_.insert(name);
}

void KnownDamage::SetVerdict(internal::v1::Verdict verdict) {
  const bool same_source = verdict.source() == verdict_.source();
  std::set<std::string> earlier = std::exchange(damaged_, {});
  earlier.merge(keepers_suspects_);
  keepers_suspects_ = {verdict.suspects().begin(), verdict.suspects().end()};
  verdict_ = std::move(verdict);
  ranges_.clear();
  for (const v1::BackupDamage& each : verdict_.damage()) {
    damaged_.insert(each.object());
    suspects_.erase(each.object());
    if (const auto key = archive::PartitionOfObject(each.object()))
      ranges_[*key].push_back({Offset(each.begin()), Offset(each.end())});
  }
  if (same_source) return;
  for (const std::string& name : earlier) Suspect(name);
}

Offset KnownDamage::FirstEndangered(const TopicPartition& key,
                                    Offset start) const {
  Offset first(INT64_MAX);
  for (const auto* names : {&suspects_, &keepers_suspects_}) {
    if (names->empty()) continue;
    const std::string folder =
        absl::StrCat(key.topic.ToString(), "/", key.partition.value(), "/");
    const auto suspect = names->lower_bound(folder);
    if (suspect != names->end() && suspect->starts_with(folder)) return start;
  }
  const auto found = ranges_.find(key);
  if (found == ranges_.end()) return first;
  for (const OffsetRange& each : found->second) {
    if (each.end > start) first = std::min(first, std::max(start, each.begin));
  }
  return first;
}

}  // namespace barnabas::broker
