#include "tools/cli/partition/replica_comparison.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"

namespace barnabas::cli {
namespace {

// Returns how `batch` differs from `other`, or an empty text.
std::string DifferenceOf(const v1::BatchSummary& batch,
                         const v1::BatchSummary& other) {
  std::string what;
  if (batch.base_offset() != other.base_offset() ||
      batch.last_offset() != other.last_offset()) {
    what = absl::StrCat("overlaps a batch with offsets ", other.base_offset(),
                        " to ", other.last_offset());
  } else if (batch.leader_epoch() != other.leader_epoch()) {
    what = absl::StrCat("has leader epoch ", batch.leader_epoch(), ", but ",
                        other.leader_epoch());
  } else if (batch.has_checksum() && other.has_checksum() &&
             batch.checksum() != other.checksum()) {
    what = "has other records than";
  } else {
    return "";
  }
  return absl::StrCat("the batch with offsets ", batch.base_offset(), " to ",
                      batch.last_offset(), " ", what);
}

}  // namespace

std::optional<size_t> ReplicaComparison::Next() const {
  std::optional<size_t> lowest;
  for (size_t i = 0; i < replicas_.size(); ++i) {
    if (replicas_[i].finished) continue;
    if (!lowest.has_value() || replicas_[i].next < replicas_[*lowest].next) {
      lowest = i;
    }
  }
  return lowest;
}

void ReplicaComparison::Add(size_t replica,
                            const v1::CheckReplicaResponse& response,
                            bool last) {
  Replica& added = replicas_[replica];
  added.waiting.insert(added.waiting.end(), response.batches().begin(),
                       response.batches().end());
  added.next = std::max(added.next, response.next_offset());
  added.finished = last;
  while (CompareFirst()) {
  }
}

bool ReplicaComparison::CompareFirst() {
  std::optional<int64_t> last;
  for (const Replica& replica : replicas_) {
    if (replica.waiting.empty()) continue;
    last = std::min(last.value_or(std::numeric_limits<int64_t>::max()),
                    replica.waiting.front().last_offset());
  }
  if (!last.has_value()) return false;
  // The replicas whose first batch contains offset `last`.
  std::vector<size_t> having;
  for (size_t i = 0; i < replicas_.size(); ++i) {
    const Replica& replica = replicas_[i];
    if (!replica.finished && replica.next <= *last) return false;
    if (!replica.waiting.empty() &&
        replica.waiting.front().base_offset() <= *last) {
      having.push_back(i);
    }
  }
  const auto difference = [this](size_t a, size_t b) {
    return DifferenceOf(replicas_[a].waiting.front(),
                        replicas_[b].waiting.front());
  };
  // A batch without a checksum would hide differences between the others.
  const auto votes = [&](size_t candidate) {
    const bool complete = replicas_[candidate].waiting.front().has_checksum();
    return std::pair(complete,
                     std::count_if(having.begin(), having.end(), [&](size_t i) {
                       return difference(i, candidate).empty();
                     }));
  };
  const size_t right = *std::max_element(
      having.begin(), having.end(),
      [&votes](size_t a, size_t b) { return votes(a) < votes(b); });
  const auto rival = std::find_if(having.begin(), having.end(), [&](size_t i) {
    return votes(i) == votes(right) && !difference(i, right).empty();
  });
  for (const size_t i : having) {
    Replica& replica = replicas_[i];
    if (having.size() > 1) ++replica.compared;
    if (!replica.difference.empty()) continue;
    const bool tied = rival != having.end() && difference(i, right).empty();
    replica.differs_from = tied ? *rival : right;
    replica.difference = difference(i, replica.differs_from);
  }
  for (const size_t i : having) replicas_[i].waiting.pop_front();
  return true;
}

}  // namespace barnabas::cli
