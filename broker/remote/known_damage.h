// KnownDamage: what one broker knows about damaged objects.
//
// An object that a read has found missing or wrong is a *suspect*. The broker
// passes its suspects to the keeper, which verifies them. The keeper's
// *verdict* returns with each answer, so that all replicas keep the records of
// damaged chunks, and a new keeper learns what the former one had found. It is
// not thread-safe.
#ifndef BARNABAS_BROKER_REMOTE_KNOWN_DAMAGE_H_
#define BARNABAS_BROKER_REMOTE_KNOWN_DAMAGE_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "barnabas/internal/v1/remote_state.pb.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"

namespace barnabas::broker {

class KnownDamage {
 public:
  // The limit for suspects, and for the entries of a verdict. Later
  // verifications find the others again.
  static constexpr size_t kEntriesMax = 1000;

  // It ignores an object that the verdict names.
  void Suspect(const std::string& name);
  void Dismiss(const std::string& name) { suspects_.erase(name); }
  const std::set<std::string>& suspects() const { return suspects_; }

  // If the verdict has another source than the present one, the broker takes
  // over the damage and the suspects of the present one.
  void SetVerdict(internal::v1::Verdict verdict);
  const internal::v1::Verdict& verdict() const { return verdict_; }

  // Returns the offset from which a log that begins at `start` may have the
  // only intact copy of its records, or INT64_MAX.
  Offset FirstEndangered(const TopicPartition& key, Offset start) const;

 private:
  std::set<std::string> suspects_;
  internal::v1::Verdict verdict_;
  // These are derived from the verdict.
  std::set<std::string> damaged_;
  std::set<std::string> keepers_suspects_;
  std::map<TopicPartition, std::vector<OffsetRange>> ranges_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_KNOWN_DAMAGE_H_
