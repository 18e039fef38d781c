#include "broker/archive/verification.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/archive/archive.h"
#include "broker/archive/repack_plan.h"
#include "broker/archive/restore_plan.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/crc32c.h"

namespace barnabas::archive {
namespace {

constexpr size_t kObjectsReadAtOnce = 4;
// After so many errors, the store is probably away.
constexpr size_t kUnreadMax = 8;

absl::Status CheckRestorable(const Point& point, const PointName& name) {
  RestoreInputs inputs;
  inputs.source = name.ToString();
  inputs.version = NextClaim({.claim = "", .points = {name}});
  inputs.voters.emplace_back().id = NodeId(1);
  inputs.brokers.emplace_back().id = BrokerId(2);
  return PlanRestoredImage(point, inputs).status();
}

std::shared_ptr<const Point> WithOnlyTopic(const Point& point, TopicId topic) {
  const auto part = std::make_shared<Point>();
  part->set_format(point.format());
  *part->mutable_bundles() = point.bundles();
  for (const Cut& cut : point.partitions()) {
    if (KeyOf(cut).topic == topic) *part->add_partitions() = cut;
  }
  DropUnusedBundles(part.get());
  return part;
}

class Verification : public std::enable_shared_from_this<Verification> {
 public:
  Verification(Archive* archive, VerifyScope scope, Result<Verified> done)
      : archive_(archive), scope_(std::move(scope)), done_(std::move(done)) {}

  void OnPoint(const absl::StatusOr<std::shared_ptr<const Point>>& loaded) {
    if (CodeOf(loaded.status()) == ErrorCode::kCorruptRecord ||
        (loaded.ok() && !IsCovered(**loaded))) {
      result_.objects = 1;
      AddDamage(scope_.point, 0);
      return done_(std::move(result_));
    }
    if (!loaded.ok()) return done_(loaded.status());
    if (const absl::Status usable = TakePoint(*loaded); !usable.ok())
      return done_(WithContext(usable, scope_.point + " cannot be restored"));
    archive_->Collect(point_, std::bind_front(&Verification::OnInventory,
                                              shared_from_this()));
  }

 private:
  absl::Status TakePoint(const std::shared_ptr<const Point>& point) {
    name_ = *PointName::Parse(scope_.point);
    ASSIGN_OR_RETURN(image_, image::ReadSnapshot(point->image()));
    RETURN_IF_ERROR(CheckRestorable(*point, name_));
    point_ =
        scope_.topic.has_value() ? WithOnlyTopic(*point, *scope_.topic) : point;
    for (LiveBundle& each : LiveBundlesOf(*point_)) {
      const std::string& name = point_->bundles(each.index).name();
      bundles_[name] = std::move(each);
    }
    return absl::OkStatus();
  }

  void OnInventory(absl::StatusOr<Inventory> inventory) {
    if (!inventory.ok()) return done_(inventory.status());
    inventory_ = *std::move(inventory);
    std::vector<std::string> folders = {""};
    if (scope_.topic.has_value())
      folders = {"bundles", scope_.topic->ToString()};
    const auto visit = [this](const object::ListedObject& each) {
      if (inventory_.contains(each.name) ||
          std::count(scope_.marks.begin(), scope_.marks.end(), each.name) > 0)
        listed_[each.name] = {each.size, each.archived};
    };
    env::RunSteps(
        folders.size(), 1,
        [=, this](size_t i, const Done& end) {
          archive_->List(folders[i], visit, end);
        },
        [self = shared_from_this()](const absl::Status& status) {
          status.ok() ? self->ReadContent() : self->done_(status);
        });
  }

  // Compares the inventory with the listing, and returns the objects to read.
  std::vector<std::string> ChooseReads() {
    std::vector<std::string> chosen;
    std::vector<const Inventory::value_type*> others;
    for (const auto& entry : inventory_) {
      const auto& [name, needed] = entry;
      const auto listed = listed_.find(name);
      const bool is_bundle = needed.kind == NeededObject::Kind::kBundle;
      if (listed == listed_.end() || needed.unreadable) {
        damaged_.insert(name);
      } else if (listed->second.size != needed.size) {
        damaged_.insert(name);
        // Some of its pieces may be intact.
        if (is_bundle) chosen.push_back(name);
      } else if (needed.kind == NeededObject::Kind::kList) {
        result_.read_bytes += needed.size;
      } else if (scope_.suspects.contains(name) ||
                 (is_bundle && (scope_.all_bundles || IsMarkedDamaged(name)))) {
        chosen.push_back(name);
      } else {
        others.push_back(&entry);
      }
    }
    const size_t first =
        scope_.cursor.empty()
            ? scope_.seed % std::max<size_t>(others.size(), 1)
            : std::count_if(others.begin(), others.end(), [this](auto each) {
                return each->first <= scope_.cursor;
              });
    result_.cursor = scope_.cursor;
    for (size_t i = 0; i < others.size(); ++i) {
      const auto& [name, needed] = *others[(first + i) % others.size()];
      if (result_.rotated_bytes < scope_.read_bytes) {
        result_.rotated_bytes += needed.size;
        result_.cursor = chosen.emplace_back(name);
      } else if (listed_.at(name).archived) {
        probed_.insert(chosen.emplace_back(name));
      }
    }
    return chosen;
  }

  bool IsMarkedDamaged(const std::string& bundle) const {
    return bundles_.contains(bundle) &&
           point_->bundles(bundles_.at(bundle).index).damaged();
  }

  void ReadContent() {
    const std::vector<std::string> chosen = ChooseReads();
    const auto read = [this, chosen](size_t i, const Done& end) {
      if (scope_.is_cancelled())
        return env::On(archive_->loop(), end)(
            MakeError(ErrorCode::kRequestTimedOut,
                      "the verification was cancelled", "run it again"));
      const Done take = [this, name = chosen[i],
                         end](const absl::Status& status) {
        if (CodeOf(status) == ErrorCode::kCorruptRecord) {
          damaged_.insert(name);
        } else if (!status.ok()) {
          if (!scope_.skips_unreadable) return end(status);
          result_.unread.insert(name);
          result_.error.Update(WithContext(status, name));
        }
        end(absl::OkStatus());
      };
      result_.unread.size() < kUnreadMax
          ? Read(chosen[i], take)
          : env::On(archive_->loop(), take)(result_.error);
    };
    env::RunSteps(chosen.size(), kObjectsReadAtOnce, read,
                  [self = shared_from_this()](const absl::Status& status) {
                    status.ok() ? self->Finish() : self->done_(status);
                  });
  }

  void Read(const std::string& name, const Done& done) {
    const auto end = [done](const auto& bytes) { done(bytes.status()); };
    const NeededObject& needed = inventory_.at(name);
    // Its owner may have made an archived object readable again.
    if (probed_.contains(name) || (needed.kind == NeededObject::Kind::kBundle &&
                                   !bundles_.contains(name)))
      return archive_->Download(
          {name, {0, 1}, [](std::string_view) { return true; }}, end);
    result_.read_bytes += needed.size;
    if (needed.kind == NeededObject::Kind::kChunk)
      return archive_->CheckObject(needed.key, needed.ref, done);
    const LiveBundle& live = bundles_.at(name);
    std::vector<bool>& intact = intact_pieces_[name];
    intact.resize(live.pieces.size());
    // It runs on a thread of the store, while nothing else uses `intact`.
    const auto check = [this, &live, &intact](std::string_view bytes) {
      for (size_t i = 0; i < intact.size(); ++i) {
        const internal::v1::Piece& piece =
            point_->partitions(live.pieces[i].cut).pieces(live.pieces[i].piece);
        const int64_t at = piece.position() - live.begin;
        if (at + piece.size() <= std::ssize(bytes) &&
            record::Crc32c(bytes.substr(at, piece.size())) == piece.crc())
          intact[i] = true;
      }
      return std::count(intact.begin(), intact.end(), false) == 0;
    };
    archive_->Download({name, {live.begin, live.end - live.begin}, check}, end);
  }

  v1::BackupDamage& AddDamage(const std::string& name, int64_t size) {
    result_.missing[name] = size;
    v1::BackupDamage& damage = result_.damage.emplace_back();
    damage.set_object(name);
    return damage;
  }

  void AddLoss(const std::string& name, const TopicPartition& key,
               OffsetRange offsets) {
    v1::BackupDamage& damage = AddDamage(name, inventory_.at(name).size);
    if (const image::TopicState* const topic = image_.FindTopic(key.topic))
      damage.set_topic(topic->name);
    damage.set_topic_id(key.topic.ToString());
    damage.set_partition(key.partition.value());
    damage.set_begin(offsets.begin.value());
    damage.set_end(offsets.end.value());
  }

  // A restore does not use the pieces after a lost one.
  void AddLostPieces(const std::string& name) {
    const std::vector<PiecePlace>& pieces = bundles_[name].pieces;
    std::vector<bool>& intact = intact_pieces_[name];
    intact.resize(pieces.size());
    int last_cut = -1;
    for (size_t i = 0; i < pieces.size(); ++i) {
      if (intact[i] || std::exchange(last_cut, pieces[i].cut) == pieces[i].cut)
        continue;
      const Cut& cut = point_->partitions(pieces[i].cut);
      AddLoss(name, KeyOf(cut),
              {Offset(BeginOfPiece(cut, pieces[i].piece)), Offset(cut.end())});
    }
    if (last_cut < 0) AddDamage(name, inventory_.at(name).size);
  }

  void Finish() {
    result_.objects = std::ssize(inventory_) + 1;
    result_.bytes = name_.size;
    result_.read_bytes += name_.size;
    for (const auto& [name, needed] : inventory_) {
      if (!damaged_.contains(name)) {
        result_.bytes += needed.size;
      } else if (needed.kind == NeededObject::Kind::kBundle) {
        AddLostPieces(name);
      } else {
        AddLoss(name, needed.key, needed.offsets);
      }
    }
    for (const std::string& name : scope_.marks) {
      if (!listed_.contains(name)) AddDamage(name, 0);
    }
    if (!scope_.suspects.empty()) FindNewerSuspects();
    done_(std::move(result_));
  }

  void FindNewerSuspects() {
    const GarbageRule rule = GarbageRuleOf(name_.version, *point_, inventory_);
    for (const std::string& name : scope_.suspects) {
      if (PartitionOfObject(name).has_value() && !inventory_.contains(name) &&
          !rule.IsGarbage(name))
        result_.newer.insert(name);
    }
  }

  struct Listed {
    int64_t size;
    bool archived;
  };

  Archive* const archive_;
  const VerifyScope scope_;
  const Result<Verified> done_;

  // The point, and what it needs.
  PointName name_;
  std::shared_ptr<const Point> point_;
  image::ClusterImage image_;
  Inventory inventory_;
  std::map<std::string, LiveBundle> bundles_;

  // What the store has.
  std::map<std::string, Listed> listed_;
  std::set<std::string> probed_;
  std::set<std::string> damaged_;
  // For each bundle that was read, in the order of LiveBundle::pieces.
  std::map<std::string, std::vector<bool>> intact_pieces_;
  Verified result_;
};

}  // namespace

GarbageRule GarbageRuleOf(int64_t version, const Point& point,
                          const Inventory& inventory) {
  Objects named;
  for (const auto& [name, needed] : inventory) named[name] = needed.size;
  GarbageRule rule(version, point, std::move(named));
  for (const auto& [name, needed] : inventory) {
    if (needed.unreadable) rule.Spare(needed.key);
  }
  return rule;
}

std::string DamageText(const v1::BackupDamage& damage) {
  if (damage.topic().empty()) return damage.object();
  return absl::StrCat(damage.object(), " of topic ", damage.topic(),
                      ", partition ", damage.partition(), ", offsets ",
                      damage.begin(), " to ", damage.end() - 1);
}

void Archive::Verify(const VerifyScope& scope, const Result<Verified>& done) {
  DownloadPoint(scope.point, std::bind_front(&Verification::OnPoint,
                                             std::make_shared<Verification>(
                                                 this, scope, done)));
}

}  // namespace barnabas::archive
