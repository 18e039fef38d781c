// The arguments and results of Archive::Verify, which proves that a point can
// be restored.
//
// It checks that the point covers its partitions, plans a restore, and compares
// all objects with a listing. It then compares the content of some or all of
// them with their checksums. It bypasses the cache, and holds at most four
// downloads of about 8 MiB. An outage is an error, and never damage.
#ifndef BARNABAS_BROKER_ARCHIVE_VERIFICATION_H_
#define BARNABAS_BROKER_ARCHIVE_VERIFICATION_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "barnabas/v1/remote.pb.h"
#include "broker/archive/cuts.h"
#include "proto/types/units.h"
#include "storage/remote/object_ref.h"

namespace barnabas::archive {

// The content that `remote verify` and `cluster restore` read.
inline constexpr int64_t kVerifiedBytes = 64 * kMiB;

struct NeededObject {
  // A list is a manifest or a page.
  enum class Kind { kList, kChunk, kBundle };

  Kind kind = Kind::kList;
  int64_t size = 0;
  // A bundle has none of these three.
  TopicPartition key = {};
  OffsetRange offsets = {};
  remote::ObjectRef ref = {};
  // The objects that this list names are unknown.
  bool unreadable = false;
};
// The objects of a point, by name.
using Inventory = std::map<std::string, NeededObject>;

// Returns the rule for the point `version`. It keeps all objects of a partition
// with an unreadable list.
GarbageRule GarbageRuleOf(int64_t version, const Point& point,
                          const Inventory& inventory);

struct VerifyScope {
  // The name of the point.
  std::string point;
  // It reads chunks and bundles until it has reached this size. It takes them
  // in the order of their names, and begins after `cursor`, or at a position
  // that `seed` chooses if that is empty.
  int64_t read_bytes = 0;
  std::string cursor = {};
  uint64_t seed = 0;
  // These are read in addition.
  bool all_bundles = false;
  std::set<std::string> suspects = {};
  // These objects must exist too.
  std::vector<std::string> marks = {};
  // If it is set, only the objects of this topic are verified.
  std::optional<TopicId> topic = std::nullopt;
  // An error of a chunk or bundle does not end the verification.
  bool skips_unreadable = false;
  // The verification ends with an error once this returns true.
  std::function<bool()> is_cancelled = [] { return false; };
};

struct Verified {
  int64_t objects = 0;
  // The size of the intact objects, and of those that were read.
  int64_t bytes = 0;
  int64_t read_bytes = 0;
  // The part of `read_bytes` that counts towards the limit of the scope, and
  // the cursor for the next verification.
  int64_t rotated_bytes = 0;
  std::string cursor = {};
  // They are absent, archived or damaged. `damage` has at least one entry for
  // each of them.
  Objects missing = {};
  std::vector<v1::BackupDamage> damage = {};
  // These suspects were uploaded after the point.
  std::set<std::string> newer = {};
  // With `skips_unreadable`, the objects that were not read, and the first
  // error.
  std::set<std::string> unread = {};
  absl::Status error = {};
};

// For example "NAME of topic orders, partition 0, offsets 0 to 99".
std::string DamageText(const v1::BackupDamage& damage);

}  // namespace barnabas::archive

#endif  // BARNABAS_BROKER_ARCHIVE_VERIFICATION_H_
