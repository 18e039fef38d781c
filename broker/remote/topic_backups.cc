#include "broker/remote/topic_backups.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/remote/saved_point.h"
#include "metadata/image/snapshot_bytes.h"
#include "metadata/view/mirror_board.h"
#include "proto/types/error.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

using SharedPoint = std::shared_ptr<const archive::Point>;

constexpr size_t kSearchedAtOnce = 8;

absl::Status CheckRestorableName(const std::string& topic) {
  if (!topic.empty() && !IsInternalTopic(topic)) return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   "the request names no topic, or an internal one",
                   "barnabas cluster restore also restores internal topics");
}

absl::Status NoSuchPoint(int64_t version) {
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("the store does not have the restore point ", version),
      "barnabas remote points");
}

// A point has such a topic only as far as the restore had come.
bool IsBeingRestored(const image::ClusterImage& image,
                     const std::string& name) {
  const image::TopicState* const topic = image.FindTopic(name);
  return topic != nullptr && topic->IsReadOnly() &&
         topic->mirror->mirror().starts_with(view::kRestoreMirrorPrefix);
}

struct TopicCoverage {
  bool whole = true;
  bool has_records = false;
  // The sum of the offsets up to which chunks and pieces reach.
  int64_t ends = 0;
};

std::map<TopicId, TopicCoverage> CoverageOf(const archive::Point& point) {
  std::map<TopicId, TopicCoverage> topics;
  for (const archive::Cut& cut : point.partitions()) {
    TopicCoverage& topic = topics[archive::KeyOf(cut).topic];
    topic.whole &= cut.coverage() == archive::Cut::COVERAGE_COMPLETE;
    topic.has_records |= archive::HasRecords(cut);
    topic.ends += archive::BeginOfPiece(cut, cut.pieces_size());
  }
  return topics;
}

}  // namespace

// One call of Describe.
struct TopicBackups::Search {
  // Returns true if the point has enough of the topic.
  absl::StatusOr<bool> Accepts(const archive::PointName& name,
                               const archive::Point& point) {
    const std::map<TopicId, TopicCoverage> topics = CoverageOf(point);
    // Decoding the metadata is most of the work, and ids keep their names.
    if (std::any_of(topics.begin(), topics.end(), [this](const auto& each) {
          return !known.contains(each.first);
        })) {
      ASSIGN_OR_RETURN(const auto image, image::ReadSnapshot(point.image()));
      for (const auto& [id, coverage] : topics) known.insert(id);
      if (const image::TopicState* topic = image.FindTopic(request.topic()))
        named.insert(topic->id);
    }
    for (const TopicId& id : named) {
      const auto found = topics.find(id);
      if (found == topics.end()) continue;
      has_records |= found->second.has_records;
      const TopicCoverage& topic = found->second;
      if (topic.has_records && !topic.whole && !request.partial())
        partial.try_emplace(id, name, topic.ends);
      if (!(request.partial() ? topic.has_records : topic.whole)) return false;
      if (partial.contains(id) && partial.at(id).second > topic.ends)
        later_partial = partial.at(id).first;
      return true;
    }
    // The topic was deleted before the damaged point.
    later_damaged.reset();
    return false;
  }

  absl::Status NotFound() const {
    const std::string topic = "topic " + ToUtf8(request.topic().substr(0, 255));
    const char* const when = request.has_at_ms() ? " up to that time" : "";
    if (has_records)
      return MakeError(
          ErrorCode::kInvalidRequest,
          absl::StrCat("no restore point", when, " has all records of ", topic),
          "--partial restores a backup that lacks records");
    return MakeError(
        ErrorCode::kUnknownTopic,
        absl::StrCat("no restore point", when, " has records of ", topic),
        named.empty() ? "check the name, and barnabas remote points"
                      : "only topics with remote.storage.enable=true are "
                        "backed up");
  }

  v1::DescribeBackupRequest request;
  std::function<bool()> is_cancelled;
  archive::Result<v1::DescribeBackupResponse> done;
  // The points that are left, oldest first.
  std::vector<archive::PointName> points;
  // The ids of the topics in the later points, and those with the wanted name.
  std::set<TopicId> known;
  std::set<TopicId> named;
  bool has_records = false;
  // The versions that are known to be committed.
  std::set<int64_t> committed;
  // For each id, the newest point that lacks records, and the sum of its ends.
  std::map<TopicId, std::pair<archive::PointName, int64_t>> partial;
  std::optional<archive::PointName> later_damaged;
  std::optional<archive::PointName> later_partial;
};

void TopicBackups::Tick() {
  std::erase_if(opened_, [this](const auto& each) {
    return context_->Now() - each.second.used_at > kOpenPointLife;
  });
}

void TopicBackups::ReadCatalog(const archive::Result<archive::Catalog>& done) {
  if (context_->image().remote_store().version() == 0)
    return done(MakeError(ErrorCode::kInvalidRequest,
                          "the cluster has no backup",
                          "only topics with remote.storage.enable=true are "
                          "backed up"));
  context_->archive().ReadCatalog(
      /*whole=*/true, [=, this](absl::StatusOr<archive::Catalog> catalog) {
        if (!catalog.ok()) return done(catalog.status());
        const absl::Status owned = catalog->CheckOwner(context_->image());
        if (!owned.ok()) return done(owned);
        std::erase_if(catalog->points, [&](const archive::PointName& each) {
          return each.version < catalog->floor;
        });
        done(std::move(catalog));
      });
}

void TopicBackups::Describe(
    const v1::DescribeBackupRequest& request,
    const std::function<bool()>& is_cancelled,
    const archive::Result<v1::DescribeBackupResponse>& done) {
  if (const absl::Status valid = CheckRestorableName(request.topic());
      !valid.ok())
    return done(valid);
  const auto search = std::make_shared<Search>();
  search->request = request;
  search->is_cancelled = is_cancelled;
  search->done = done;
  ReadCatalog([=, this](absl::StatusOr<archive::Catalog> catalog) {
    if (!catalog.ok()) return done(catalog.status());
    if (request.has_at_ms() && !catalog->points.empty()) {
      const auto any = catalog->ChoosePoint(request.at_ms(), /*partial=*/true);
      if (!any.ok()) return done(any.status());
    }
    search->points = std::move(catalog->points);
    for (const archive::PointName& each : search->points)
      search->committed.insert(each.previous);
    if (const auto newest = NewestPointOf(context_->image()))
      search->committed.insert(newest->version);
    std::erase_if(search->points, [&](const archive::PointName& each) {
      return (request.has_at_ms() && each.time_ms > request.at_ms()) ||
             (request.has_version() && each.version != request.version());
    });
    if (request.has_version() && search->points.empty())
      return done(NoSuchPoint(request.version()));
    ContinueSearch(search);
  });
}

void TopicBackups::ContinueSearch(const std::shared_ptr<Search>& search) {
  if (search->points.empty() || search->is_cancelled())
    return search->done(search->NotFound());
  const size_t count = std::min(search->points.size(), kSearchedAtOnce);
  const auto loaded = std::make_shared<std::vector<SharedPoint>>(count);
  const auto load = [=, this](size_t i, const archive::Done& end) {
    context_->archive().LoadPoint(
        search->points[search->points.size() - 1 - i].ToString(),
        [=](const absl::StatusOr<SharedPoint>& point) {
          (*loaded)[i] = point.value_or(nullptr);
          // A failed upload leaves a damaged point behind.
          end(CodeOf(point.status()) == ErrorCode::kCorruptRecord
                  ? absl::OkStatus()
                  : point.status());
        });
  };
  env::RunSteps(count, count, load, [=, this](const absl::Status& status) {
    if (!status.ok()) return search->done(status);
    for (const SharedPoint& point : *loaded) {
      const archive::PointName name = search->points.back();
      search->points.pop_back();
      if (point == nullptr) {
        if (search->committed.contains(name.version))
          search->later_damaged = name;
        continue;
      }
      const absl::StatusOr<bool> accepted = search->Accepts(name, *point);
      if (!accepted.ok()) return search->done(accepted.status());
      if (!*accepted) continue;
      auto image = image::ReadSnapshot(point->image());
      if (!image.ok()) return search->done(image.status());
      if (IsBeingRestored(*image, search->request.topic())) continue;
      return DescribeFound(search,
                           std::make_shared<SavedPoint>(context_, name, point,
                                                        *std::move(image)));
    }
    ContinueSearch(search);
  });
}

void TopicBackups::DescribeFound(const std::shared_ptr<Search>& search,
                                 const std::shared_ptr<SavedPoint>& saved) {
  const std::string& topic = search->request.topic();
  if (saved->CutsOf(topic).empty()) return search->done(search->NotFound());
  const auto describe =
      [=, this](const absl::StatusOr<archive::Verified>& verified) {
        if (!verified.ok()) return search->done(verified.status());
        std::vector<v1::BackupDamage> damage = verified->damage;
        damage.resize(std::min(damage.size(), KnownDamage::kEntriesMax));
        for (const v1::BackupDamage& each : damage)
          context_->Suspect(each.object());
        saved->Describe(
            topic, [=](absl::StatusOr<v1::DescribeBackupResponse> response) {
              if (!response.ok()) return search->done(response.status());
              // The reads must not use outcomes from before a repair.
              Keep(saved);
              response->mutable_damage()->Assign(damage.begin(), damage.end());
              if (const auto& later = search->later_damaged)
                *response->mutable_later_damaged() = archive::ToMessage(*later);
              if (const auto& later = search->later_partial)
                *response->mutable_later_partial() = archive::ToMessage(*later);
              search->done(std::move(response));
            });
      };
  context_->archive().Verify(
      {.point = saved->name().ToString(),
       .read_bytes = search->request.full() ? INT64_MAX : 0,
       .all_bundles = true,
       .topic = saved->image().FindTopic(topic)->id,
       .is_cancelled = search->is_cancelled},
      describe);
}

void TopicBackups::Keep(const std::shared_ptr<SavedPoint>& saved) {
  opened_[saved->name().version] = {saved, context_->Now()};
  if (opened_.size() <= kOpenPointsMax) return;
  const auto by_use = [&](const auto& each) {
    return std::pair(each.second.point == saved, each.second.used_at);
  };
  opened_.erase(std::ranges::min_element(opened_, {}, by_use));
}

void TopicBackups::Open(
    int64_t version, const archive::Result<std::shared_ptr<SavedPoint>>& done) {
  if (const auto found = opened_.find(version); found != opened_.end()) {
    found->second.used_at = context_->Now();
    return done(found->second.point);
  }
  ReadCatalog([=, this](const absl::StatusOr<archive::Catalog>& catalog) {
    if (!catalog.ok()) return done(catalog.status());
    const auto found = std::find_if(
        catalog->points.begin(), catalog->points.end(),
        [version](const auto& each) { return each.version == version; });
    if (found == catalog->points.end()) return done(NoSuchPoint(version));
    context_->archive().LoadPoint(
        found->ToString(),
        [=, this, name = *found](const absl::StatusOr<SharedPoint>& point) {
          if (!point.ok()) return done(point.status());
          if (opened_.contains(version)) return Open(version, done);
          auto image = image::ReadSnapshot((*point)->image());
          if (!image.ok()) return done(image.status());
          Keep(std::make_shared<SavedPoint>(context_, name, *point,
                                            *std::move(image)));
          Open(version, done);
        });
  });
}

void TopicBackups::Read(const v1::ReadBackupRequest& request,
                        const archive::Result<v1::ReadBackupResponse>& done) {
  absl::Status usable = CheckRestorableName(request.topic());
  // Another store would seem to have lost the records.
  if (context_->image().remote_store().version() > 0)
    usable.Update(context_->access());
  if (!usable.ok()) return done(usable);
  Open(request.version(), [=](const auto& saved) {
    saved.ok() ? (*saved)->Read(request, done) : done(saved.status());
  });
}

void TopicBackups::FindWholeTopics(const archive::PointName& newest,
                                   const archive::Result<PointsByTopic>& done) {
  if (whole_version_ == newest.version) return done(whole_);
  const auto whole = std::make_shared<std::map<TopicId, v1::RestorePoint>>();
  const auto add = [=, this](const archive::PointName& name,
                             const std::function<void()>& next) {
    context_->archive().LoadPoint(
        name.ToString(), [=](const absl::StatusOr<SharedPoint>& point) {
          if (!point.ok()) return done(point.status());
          for (const auto& [id, coverage] : CoverageOf(**point)) {
            if (coverage.whole)
              whole->try_emplace(id, archive::ToMessage(name));
          }
          next();
        });
  };
  const auto finish = [=, this] {
    whole_version_ = newest.version;
    done(whole_ = whole);
  };
  add(newest, [=, this] {
    if (newest.complete) return finish();
    ReadCatalog([=](const absl::StatusOr<archive::Catalog>& catalog) {
      if (!catalog.ok()) return done(catalog.status());
      const auto complete = catalog->ChoosePoint(INT64_MAX, /*partial=*/false);
      complete.ok() ? add(*complete, finish) : finish();
    });
  });
}

}  // namespace barnabas::broker
