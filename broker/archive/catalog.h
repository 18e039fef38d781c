// Catalog: who owns a store, and from which points it can be restored.
//
// All of this is in the names of objects, so a listing is enough to read it:
//
//   claims/<version>.<cluster id>.<first start id>
//   claims/<version>-stopped-<last version>-<time>
//   claims/<version>-revoked-<last version>-<time>
//   floors/<version>
//   points/<version>-<previous>-<time>-<span>-<size>-<complete>-<SHA-256>
//   bundles/<version>-<random number>
//
// A version is one of the metadata, with 20 digits. The functions are pure.
#ifndef BARNABAS_BROKER_ARCHIVE_CATALOG_H_
#define BARNABAS_BROKER_ARCHIVE_CATALOG_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/remote.pb.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::archive {

struct PointName {
  static std::optional<PointName> Parse(std::string_view name);
  std::string ToString() const;

  int64_t version = 0;
  // The committed point whose bundles it may name, or 0.
  int64_t previous = 0;
  int64_t time_ms = 0;
  // See SpanAt.
  uint64_t span = 0;
  int64_t size = 0;
  bool complete = false;
  std::string hash = {};
};

v1::RestorePoint ToMessage(const PointName& name);
std::string HashOf(std::string_view bytes);
// The id of the span of the history that has `version`, or 0 if there is none.
// It is nullopt if the history does not reach back so far.
std::optional<uint64_t> SpanAt(const image::ClusterImage& image,
                               int64_t version);

std::string ClaimName(int64_t version, const Uuid& cluster,
                      const Uuid& first_start);
std::string ClaimOf(const image::ClusterImage& image);
std::string FloorName(int64_t version);
std::string BundleName(int64_t version, uint64_t random);
// These return true for exactly the names that BundleName and ObjectRef::NameIn
// give. IsUploadName examines only the last part of a name.
bool IsBundleName(std::string_view name);
bool IsUploadName(std::string_view name);
// The version with which the last part of any name begins.
std::optional<int64_t> StampOf(std::string_view name);

// The times to which a restore must be possible. It ends at the present.
struct Window {
  int64_t begin_ms = 0;
  int64_t end_ms = 0;
};

// It ends the ownership of the clusters that have used these versions. The
// first step stops them. The second one, `is_final`, hides their claims, floors
// and points, so that the former owner has the store again.
struct Revocation {
  static std::optional<Revocation> Parse(std::string_view name);
  std::string ToString() const;
  bool Covers(int64_t version) const {
    return first <= version && version <= last;
  }

  int64_t first = 0;
  int64_t last = 0;
  int64_t time_ms = 0;
  bool is_final = false;
};

// The oldest point that a `topic restore` reads, or INT64_MAX.
int64_t OldestPointInUse(const image::ClusterImage& image);

struct Catalog {
  // Notes a listed object, and ignores unknown names.
  void Add(const std::string& name);
  // The cluster of the claim, as text.
  std::string ClusterId() const;

  // Returns REMOTE_UNAVAILABLE without a claim, and WRONG_IDENTITY if the store
  // belongs to another cluster or history. `image` must be newer than the
  // listing.
  absl::Status CheckOwner(const image::ClusterImage& image) const;
  // Returns true if the cluster may write its lost claim again: the store has
  // its newest committed `point`, and no sign of a later owner.
  bool PermitsRenewal(const std::string& point,
                      const image::ClusterImage& image) const;
  // Returns the first step with which the cluster of `image` takes the store
  // back from later restores, or why it cannot.
  absl::StatusOr<Revocation> PlanRevocation(const image::ClusterImage& image,
                                            int64_t now_ms) const;
  // Returns the version from which all objects belong to clusters that were
  // revoked before `window`, or INT64_MAX.
  int64_t RevokedFrom(const image::ClusterImage& image, Window window) const;
  // The owner may reach the versions of a revocation later. Its points then
  // have later times.
  bool IsRevoked(int64_t version, int64_t time_ms = 0) const;
  // Whether a sweep may keep only `root` and what came after it (O5).
  bool PermitsRoot(const PointName& root, const image::ClusterImage& image,
                   Window window) const;
  std::optional<PointName> ChooseRoot(const image::ClusterImage& image,
                                      Window window) const;
  // Returns the newest point up to `at_ms`, or INVALID_REQUEST.
  absl::StatusOr<PointName> ChoosePoint(int64_t at_ms, bool partial) const;

  // The next three members leave out what is revoked. This is the newest claim.
  std::string claim;
  // The objects of earlier points may be deleted.
  int64_t floor = 0;
  // Oldest first.
  std::vector<PointName> points;
  // The versions of all claims.
  std::vector<int64_t> claims = {};
  std::vector<std::string> claims_and_floors = {};
  std::vector<Revocation> revocations = {};
};

// Lists the newest 100,000 points from the floor on.
v1::ListPointsResponse ListPointsOf(const Catalog& catalog);

}  // namespace barnabas::archive

#endif  // BARNABAS_BROKER_ARCHIVE_CATALOG_H_
