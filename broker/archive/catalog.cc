#include "broker/archive/catalog.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "metadata/image/history.h"
#include "metadata/view/mirror_board.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::archive {
namespace {

constexpr size_t kVersionDigits = 20;
// A revocation also covers the point that a cluster is still writing.
constexpr int64_t kRevokedVersionsAhead = 1'000'000;
constexpr int64_t kRevokedMsAhead = 3'600'000;
constexpr int64_t kPointBytesMax = int64_t{1} << 30;

std::string Versioned(const char* folder, int64_t version) {
  return absl::StrCat(folder, "/", absl::Dec(version, absl::kZeroPad20));
}

// Returns true if `text` has groups of hexadecimal digits of these sizes, with
// hyphens between them.
bool HasHexGroups(std::string_view text, std::initializer_list<size_t> sizes) {
  const std::vector<std::string> groups = absl::StrSplit(AsAbsl(text), '-');
  return text.find_first_not_of("0123456789abcdef-") ==
             std::string_view::npos &&
         std::equal(groups.begin(), groups.end(), sizes.begin(), sizes.end(),
                    [](const std::string& group, size_t size) {
                      return group.size() == size;
                    });
}

absl::Status Foreign(const std::string& why) {
  return MakeError(
      ErrorCode::kWrongIdentity,
      why + ", so this cluster neither uploads, evicts nor deletes",
      "check remote.url; to continue from the store, run barnabas cluster "
      "restore on empty nodes; after a rehearsal, barnabas remote reclaim "
      "takes the store back");
}

void AddClaimOrFloor(const std::string& name, Catalog* catalog) {
  const int64_t version = *StampOf(name);
  const bool revoked = catalog->IsRevoked(version);
  if (name != FloorName(version)) {
    if (!revoked) catalog->claim = std::max(catalog->claim, name);
    return;
  }
  // A floor of the owner has a point that is not revoked.
  if (!revoked ||
      (!catalog->points.empty() && catalog->points.back().version >= version))
    catalog->floor = std::max(catalog->floor, version);
}

}  // namespace

std::string PointName::ToString() const {
  return absl::StrCat(Versioned("points", version), "-", previous, "-", time_ms,
                      "-", span, "-", size,
                      complete ? "-complete-" : "-partial-", hash);
}

std::optional<PointName> PointName::Parse(std::string_view name) {
  const std::vector<std::string> parts = absl::StrSplit(AsAbsl(name), '-');
  if (parts.size() != 7) return std::nullopt;
  PointName point{.version = StampOf(name).value_or(0),
                  .complete = parts[5] == "complete",
                  .hash = parts[6]};
  const bool valid = absl::SimpleAtoi(parts[1], &point.previous) &&
                     absl::SimpleAtoi(parts[2], &point.time_ms) &&
                     absl::SimpleAtoi(parts[3], &point.span) &&
                     absl::SimpleAtoi(parts[4], &point.size) &&
                     point.size > 0 && point.size <= kPointBytesMax &&
                     HasHexGroups(point.hash, {point.hash.size()}) &&
                     point.ToString() == name;
  return valid ? std::optional(point) : std::nullopt;
}

std::string Revocation::ToString() const {
  return absl::StrCat(Versioned("claims", first),
                      is_final ? "-revoked-" : "-stopped-", last, "-", time_ms);
}

std::optional<Revocation> Revocation::Parse(std::string_view name) {
  const std::vector<std::string> parts = absl::StrSplit(AsAbsl(name), '-');
  if (parts.size() != 4) return std::nullopt;
  Revocation found{.first = StampOf(name).value_or(0),
                   .is_final = parts[1] == "revoked"};
  // The last version must leave room for the margin of a restore.
  const bool valid = absl::SimpleAtoi(parts[2], &found.last) &&
                     absl::SimpleAtoi(parts[3], &found.time_ms) &&
                     found.first > 0 && found.last <= INT64_MAX / 2 &&
                     found.ToString() == name;
  return valid ? std::optional(found) : std::nullopt;
}

int64_t OldestPointInUse(const image::ClusterImage& image) {
  int64_t oldest = INT64_MAX;
  for (const auto& [name, mirror] : image.mirrors())
    oldest = std::min(oldest, view::RestoredPointOf(mirror).value_or(oldest));
  return oldest;
}

v1::RestorePoint ToMessage(const PointName& name) {
  v1::RestorePoint point;
  point.set_version(name.version);
  point.set_time_ms(name.time_ms);
  point.set_complete(name.complete);
  return point;
}

std::string HashOf(std::string_view bytes) {
  return absl::BytesToHexString(
      credentials::Digest(credentials::Hash::kSha256, bytes));
}

std::optional<uint64_t> SpanAt(const image::ClusterImage& image,
                               int64_t version) {
  const internal::v1::MetadataHistory history = image::HistoryOf(image);
  std::optional<uint64_t> id;
  for (const internal::v1::HistorySpan& span : history.spans()) {
    if (span.begin() <= version) id = version <= span.last() ? span.id() : 0;
  }
  return id;
}

std::string ClaimName(int64_t version, const Uuid& cluster,
                      const Uuid& first_start) {
  return absl::StrCat(Versioned("claims", version), ".", cluster.ToString(),
                      ".", first_start.ToString());
}

std::string ClaimOf(const image::ClusterImage& image) {
  return ClaimName(image.remote_store().restored_at(), image.cluster_id(),
                   image.first_start_id());
}

std::string FloorName(int64_t version) { return Versioned("floors", version); }

std::string BundleName(int64_t version, uint64_t random) {
  return absl::StrCat(Versioned("bundles", version), "-",
                      absl::Hex(random, absl::kZeroPad16));
}

bool IsBundleName(std::string_view name) {
  return name.starts_with("bundles/") &&
         HasHexGroups(name.substr(name.find('/') + 1), {kVersionDigits, 16});
}

bool IsUploadName(std::string_view name) {
  return HasHexGroups(name.substr(name.rfind('/') + 1),
                      {kVersionDigits, 16, 64});
}

std::optional<int64_t> StampOf(std::string_view name) {
  const std::string_view digits =
      name.substr(name.rfind('/') + 1, kVersionDigits);
  int64_t version = 0;
  // The leading zeros leave room for the margin of a restore.
  if (digits.size() < kVersionDigits || !digits.starts_with("00") ||
      !absl::SimpleAtoi(AsAbsl(digits), &version))
    return std::nullopt;
  return version;
}

void Catalog::Add(const std::string& name) {
  const std::optional<int64_t> version = StampOf(name);
  if (!version.has_value()) return;
  const bool is_claim = name.starts_with(Versioned("claims", *version) + ".");
  if (is_claim) claims.push_back(*version);
  if (is_claim || name == FloorName(*version))
    return AddClaimOrFloor(claims_and_floors.emplace_back(name), this);
  if (const auto revocation = Revocation::Parse(name)) {
    revocations.push_back(*revocation);

    std::erase_if(points, [this](const PointName& each) {
      return IsRevoked(each.version, each.time_ms);
    });
  }
  if (auto point = PointName::Parse(name);
      point && !IsRevoked(*version, point->time_ms)) {
    const auto later = std::partition_point(
        points.begin(), points.end(),
        [&](const PointName& each) { return each.version < *version; });
    points.insert(later, *std::move(point));
  }
  if (revocations.empty()) return;
  claim.clear();
  floor = 0;
  for (const std::string& each : claims_and_floors) AddClaimOrFloor(each, this);
}

bool Catalog::IsRevoked(int64_t version, int64_t time_ms) const {
  return std::any_of(revocations.begin(), revocations.end(),
                     [=](const Revocation& each) {
                       return each.is_final && each.Covers(version) &&
                              time_ms - kRevokedMsAhead <= each.time_ms;
                     });
}

std::string Catalog::ClusterId() const {
  const size_t begin = claim.find('.') + 1;
  return claim.substr(begin, claim.rfind('.') - begin);
}

absl::Status Catalog::CheckOwner(const image::ClusterImage& image) const {
  if (claim.empty()) {
    return MakeError(
        ErrorCode::kRemoteUnavailable,
        "the store lacks the claim that this cluster has written (" +
            ClaimOf(image) + "), so it is empty or another one",
        "give all brokers the same remote.url; a folder must be "
        "shared and mounted");
  }
  if (ClusterId() != image.cluster_id().ToString())
    return Foreign("the store belongs to cluster " + ClusterId());
  if (image.remote_store().read_only()) return absl::OkStatus();
  for (const Revocation& each : revocations) {
    if (each.Covers(image.remote_store().restored_at()))
      return Foreign("the former cluster has taken the store back");
  }
  if (claim != ClaimOf(image))
    return Foreign(
        "the store belongs to a restore or to another first start with this "
        "cluster id");
  if (points.empty() ||
      points.back().version < image.remote_store().restored_at())
    return absl::OkStatus();
  const PointName& newest = points.back();
  if (newest.version > image.version().value() ||
      SpanAt(image, newest.version).value_or(newest.span) != newest.span)
    return Foreign(
        "the store has a newer state of this cluster than its metadata");
  return absl::OkStatus();
}

bool Catalog::PermitsRenewal(const std::string& point,
                             const image::ClusterImage& image) const {
  if (image.remote_store().read_only() ||
      StampOf(claim).value_or(-1) >= image.remote_store().restored_at() ||
      std::none_of(points.begin(), points.end(), [&](const PointName& each) {
        return each.ToString() == point;
      }))
    return false;
  const Catalog renewed{.claim = ClaimOf(image),
                        .floor = floor,
                        .points = {points.back()},
                        .revocations = revocations};
  return renewed.CheckOwner(image).ok();
}

absl::StatusOr<Revocation> Catalog::PlanRevocation(
    const image::ClusterImage& image, int64_t now_ms) const {
  const auto refuse = [](const std::string& why) {
    return MakeError(ErrorCode::kWrongIdentity,
                     "the store cannot be taken back: " + why,
                     "check remote.url; to continue from the store, run "
                     "barnabas cluster restore on empty nodes");
  };
  if (image.remote_store().read_only())
    return refuse("this cluster was restored with --read-only");
  Revocation revocation{
      .first = INT64_MAX, .time_ms = now_ms, .is_final = true};
  for (const int64_t each : claims) {
    if (each > image.version().value() && !IsRevoked(each))
      revocation.first = std::min(revocation.first, each);
    revocation.last = std::max(revocation.last, each);
  }
  // A revoked cluster may have left a point that is not hidden.
  revocation.first = std::min(revocation.first, revocation.last);
  for (const PointName& each : points) {
    if (each.version < revocation.first) continue;
    revocation.last = std::max(revocation.last, each.version);
    revocation.time_ms = std::max(revocation.time_ms, each.time_ms);
  }
  revocation.last += kRevokedVersionsAhead;
  if (revocation.first <= image.version().value())
    return refuse("it does not belong to a later restore of this cluster");
  if (floor >= revocation.first)
    return refuse("the other cluster has begun to delete objects");
  Catalog after = *this;
  after.Add(revocation.ToString());
  if (!after.CheckOwner(image).ok() &&
      !after.PermitsRenewal(image.remote_store().point(), image))
    return refuse("this cluster did not own it before the restore");
  revocation.is_final = false;
  return revocation;
}

int64_t Catalog::RevokedFrom(const image::ClusterImage& image,
                             Window window) const {
  int64_t first = INT64_MAX;
  for (const Revocation& each : revocations) {
    // The cluster may use these versions itself.
    if (!each.is_final || each.first <= image.version().value()) continue;
    if (each.time_ms > window.begin_ms) return INT64_MAX;
    first = std::min(first, each.first);
  }
  return first;
}

bool Catalog::PermitsRoot(const PointName& root,
                          const image::ClusterImage& image,
                          Window window) const {
  const image::RemoteStore& store = image.remote_store();
  if (!root.complete || root.time_ms > window.begin_ms ||
      root.version <= store.restored_at() || root.version < floor ||
      root.version > OldestPointInUse(image) || !store.source().empty())
    return false;
  // The keeper's clock may have been behind when it took the root.
  for (const PointName& each : points) {
    if (each.version < root.version && each.time_ms > window.begin_ms &&
        each.time_ms <= window.end_ms)
      return false;
  }
  // Later points need not descend from one that was never committed.
  return store.point() == root.ToString() ||
         std::any_of(points.begin(), points.end(), [&](const PointName& each) {
           return each.previous == root.version;
         });
}

std::optional<PointName> Catalog::ChooseRoot(const image::ClusterImage& image,
                                             Window window) const {
  const auto found = std::find_if(
      points.rbegin(), points.rend(),
      [&](const PointName& each) { return PermitsRoot(each, image, window); });
  return found == points.rend() ? std::nullopt : std::optional(*found);
}

absl::StatusOr<PointName> Catalog::ChoosePoint(int64_t at_ms,
                                               bool partial) const {
  const PointName* oldest = nullptr;
  for (auto each = points.rbegin();
       each != points.rend() && each->version >= floor; ++each) {
    if (!each->complete && !partial) continue;
    if (each->time_ms <= at_ms) return *each;
    oldest = &*each;
  }
  if (oldest != nullptr) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the oldest restore point in the store is from " +
                         absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ",
                                          absl::FromUnixMillis(oldest->time_ms),
                                          absl::UTCTimeZone()),
                     "choose a later time");
  }
  return MakeError(
      ErrorCode::kInvalidRequest, "the store has no complete restore point",
      points.empty() ? "check remote.url; a cluster writes restore points only "
                       "while a topic has remote.storage.enable=true"
                     : "--partial restores a backup that lacks records");
}

v1::ListPointsResponse ListPointsOf(const Catalog& catalog) {
  constexpr size_t kListedPointsMax = 100'000;
  v1::ListPointsResponse response;
  size_t left = catalog.points.size();
  for (const PointName& each : catalog.points) {
    if (left-- <= kListedPointsMax && each.version >= catalog.floor)
      *response.add_points() = ToMessage(each);
  }
  return response;
}

}  // namespace barnabas::archive
