#include "broker/archive/catalog.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "metadata/image/history.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::archive {
namespace {

constexpr size_t kVersionDigits = 20;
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
      "restore on empty nodes");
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
  if (name.starts_with(Versioned("claims", *version) + ".")) {
    claim = std::max(claim, name);
    claims.push_back(*version);
  }
  if (name == FloorName(*version)) floor = std::max(floor, *version);
  if (auto point = PointName::Parse(name)) {
    const auto later = std::partition_point(
        points.begin(), points.end(),
        [&](const PointName& each) { return each.version < *version; });
    points.insert(later, *std::move(point));
  }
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
  return Catalog{ClaimOf(image), floor, {points.back()}}.CheckOwner(image).ok();
}

bool Catalog::PermitsRoot(const PointName& root,
                          const image::ClusterImage& image,
                          Window window) const {
  const image::RemoteStore& store = image.remote_store();
  if (!root.complete || root.time_ms > window.begin_ms ||
      root.version <= store.restored_at() || root.version < floor ||
      !store.source().empty())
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

}  // namespace barnabas::archive
