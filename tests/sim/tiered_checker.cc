#include "tests/sim/tiered_checker.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "metadata/image/snapshot_bytes.h"
#include "storage/remote/chunk.h"

namespace barnabas::sim {
namespace {

std::vector<record::BatchView> SplitBatches(std::string_view bytes) {
  std::vector<record::BatchView> batches;
  record::BatchReader reader(bytes);
  while (const auto batch = reader.Next().value_or(std::nullopt))
    batches.push_back(*batch);
  return batches;
}

int64_t DeadBytesOf(const archive::Point& point) {
  int64_t bytes = 0;
  for (const auto& bundle : point.bundles()) bytes += bundle.size();
  for (const archive::Cut& cut : point.partitions()) {
    for (const auto& piece : cut.pieces()) bytes -= piece.size();
  }
  return bytes;
}

}  // namespace

void TieredChecker::Break(const char* invariant, const TopicPartition& key,
                          const std::string& what) {
  deps_.violations->Break(absl::StrCat(
      invariant, ": partition ", deps_.replicas->Find(key).name, ": ", what));
}

void TieredChecker::OnTask() {
  ++tasks_;
  for (size_t i = tracked_.size(); i < deps_.partitions->size(); ++i) {
    const TopicPartition& key = (*deps_.partitions)[i].key;
    tracked_.emplace(key, Tracked{{deps_.replicas, deps_.brokers, key}});
  }
  for (auto& each : tracked_) {
    const absl::Status followed =
        each.second.log.Follow([&](const record::BatchView& batch) {
          each.second.batches[batch.header.NextOffset()] = {
              batch.header, std::string(batch.bytes), tasks_};
        });
    // The only running replica may have a flipped bit.
    if (!followed.ok() && !deps_.replicas->HasWrongLog())
      Break("O1", each.first, followed.ToString());
  }
}

std::string_view TieredChecker::Load(const std::string& name, Names* names) {
  names->insert(name);
  const auto found = objects_.find(name);
  if (found != objects_.end()) return loaded_[name] = found->second;
  deps_.violations->Break("O5: the store lacks " + name);
  return {};
}

std::map<std::string, std::string> TieredChecker::StoreWith(
    const CheckedPoint& point) const {
  std::map<std::string, std::string> objects = objects_;
  std::erase_if(objects, [&](const auto& each) {
    return each.first.starts_with("floors/") &&
           archive::StampOf(each.first) > point.name.version;
  });
  for (const std::string& name : point.names)
    objects.try_emplace(name, loaded_.at(name));
  return objects;
}

std::set<Offset> TieredChecker::OpenAt(const TopicPartition& key,
                                       Offset end) const {
  std::map<ProducerId, Offset> open;
  for (const auto& [next, batch] : BatchesOf(key)) {
    if (next > end) break;
    if (batch.header.IsMarker()) {
      open.erase(batch.header.producer_id);
    } else if (batch.header.InTransaction()) {
      open.emplace(batch.header.producer_id, batch.header.base_offset);
    }
  }
  std::set<Offset> offsets;
  for (const auto& [producer, first] : open) offsets.insert(first);
  return offsets;
}

Offset TieredChecker::Compare(const char* invariant, const TopicPartition& key,
                              Offset from, std::string_view bytes) {
  const Batches& committed = tracked_.at(key).batches;
  for (const record::BatchView& batch : SplitBatches(bytes)) {
    if (batch.header.NextOffset() <= from) continue;
    const auto expected = committed.upper_bound(from);
    if (expected == committed.end() || expected->second.bytes != batch.bytes)
      Break(invariant, key,
            "the committed batch is not at offset " + from.ToString());
    from = batch.header.NextOffset();
  }
  return from;
}

TieredChecker::Names TieredChecker::CheckManifest(
    const TopicPartition& key, const image::RemotePartition& record) {
  Names names;
  const remote::Manifest manifest =
      remote::DecodeManifest(
          Load(remote::ObjectRef::Decode(record.manifest())->NameIn(key),
               &names))
          .value_or(remote::Manifest());
  remote::ManifestEntries chunks;
  for (const remote::ManifestEntry& page : manifest.pages) {
    for (const auto& each :
         remote::DecodePage(Load(page.object.NameIn(key), &names))
             .value_or(remote::ManifestEntries()))
      chunks.push_back(each);
  }
  chunks.insert(chunks.end(), manifest.chunks.begin(), manifest.chunks.end());
  Offset next(record.start());
  for (const remote::ManifestEntry& chunk : chunks) {
    if (chunk.end <= next) continue;
    const std::string_view bytes = Load(chunk.object.NameIn(key), &names);
    if (bytes.empty()) break;
    for (const remote::BlockEntry& block :
         remote::DecodeChunkIndex(
             bytes.substr(chunk.object.IndexRange().position))
             .value_or(std::vector<remote::BlockEntry>()))
      next = Compare("O2", key, next,
                     bytes.substr(block.range.position, block.batch_bytes));
  }
  if (next.value() != record.end())
    Break("O2", key, "the manifest lacks offset " + next.ToString());
  if (Offset(record.start()) > deps_.replicas->TrimRequested(key))
    Break("O1", key, "the manifest drops records without a trim");
  for (const Offset first : OpenAt(key, Offset(INT64_MAX))) {
    if (Offset(record.start()) <= first && first < next)
      Break("O2", key, "the manifest has records of an open transaction");
  }
  ++counts_[manifest.pages.empty() ? "manifests" : "manifests with pages"];
  return names;
}

void TieredChecker::OnCommitted(const image::ClusterImage& image) {
  if (image.version() <= image_.version()) return;
  const image::ClusterImage before = std::exchange(image_, image);
  versions_[image.version().value()] = tasks_;
  for (auto& [key, tracked] : tracked_) {
    const image::RemotePartition& old = before.RemoteOf(key);
    const image::RemotePartition& now = image.RemoteOf(key);
    if (old.version() == now.version()) continue;
    const Names& names = manifests_[now.manifest()] = CheckManifest(key, now);
    const bool continues =
        std::all_of(names.begin(), names.end(),
                    [&, &known = tracked.names](const std::string& name) {
                      return known.contains(name) ||
                             archive::StampOf(name) >= old.version();
                    });
    if (!continues || now.end() < old.end())
      Break("O2", key, "a manifest does not continue the one before it");
    tracked.names = names;
  }
}

archive::Catalog TieredChecker::ReadCatalog() const {
  archive::Catalog catalog;
  for (const char* folder : {"claims/", "floors/", "points/"}) {
    for (auto each = objects_.lower_bound(folder);
         each != objects_.end() && each->first.starts_with(folder); ++each)
      catalog.Add(each->first);
  }
  return catalog;
}

// The last record of each key must be that of the uncompacted log (P14).
void TieredChecker::CheckKeys(const archive::Cut& cut, std::string_view bytes) {
  const TopicPartition key = archive::KeyOf(cut);
  std::set<Offset> present;
  for (const record::BatchView& batch : SplitBatches(bytes))
    ForEachRecord(batch, [&](const record::RecordView& each) {
      present.insert(each.offset);
    });
  // A tombstone counts as no record.
  std::map<std::string, Offset> expected;
  std::map<std::string, Offset> found;
  std::map<ProducerId, bool> commits;
  const Batches& batches = tracked_.at(key).batches;
  for (auto each =
           std::make_reverse_iterator(batches.upper_bound(Offset(cut.end())));
       each != batches.rend(); ++each) {
    const record::BatchView batch = SplitBatches(each->second.bytes).front();
    if (batch.header.IsControl())
      commits[batch.header.producer_id] =
          record::ControlTypeOf(batch).value_or(0) == 1;
    if (batch.header.IsControl() ||
        (batch.header.InTransaction() && !commits[batch.header.producer_id]))
      continue;
    std::map<std::string, Offset> all;
    std::map<std::string, Offset> kept;
    ForEachRecord(batch, [&](const record::RecordView& record) {
      if (!record.key.has_value()) return;
      const std::string name(*record.key);
      all[name] = record.value.has_value() ? record.offset : kNoOffset;
      if (present.contains(record.offset)) kept[name] = all[name];
    });
    expected.merge(all);
    found.merge(kept);
  }
  for (const auto& [name, offset] : expected) {
    const Offset last = found.try_emplace(name, kNoOffset).first->second;
    if (last != offset)
      return Break(
          "O6", key,
          absl::StrCat("a point has offset ", last.value(),
                       " as the last one of a key, not ", offset.value()));
  }
}

void TieredChecker::CheckOrder(const archive::Point& point) {
  // The tasks of the last batch in the cut, and of the first one after it.
  const auto bounds = [this](const archive::Cut& cut) {
    const Batches& batches = tracked_.at(archive::KeyOf(cut)).batches;
    const auto after = batches.upper_bound(Offset(cut.end()));
    return std::pair(
        after == batches.begin() ? 0 : std::prev(after)->second.task,
        after == batches.end() ? INT64_MAX : after->second.task);
  };
  for (const archive::Cut& cut : point.partitions()) {
    const TopicPartition key = archive::KeyOf(cut);
    if (!tracked_.contains(key)) continue;
    const auto [last, next] = bounds(cut);
    if (next < versions_.lower_bound(point.base_version())->second)
      return Break("O6", key,
                   "a point lacks a batch from before its beginning");
    const std::string& own = image_.FindTopic(key.topic)->name;
    for (const archive::Cut& other : point.partitions()) {
      if (!tracked_.contains(archive::KeyOf(other))) continue;
      const std::string& name =
          image_.FindTopic(archive::KeyOf(other).topic)->name;
      if (name == own || own == kTransactionsTopic ||
          FindInternalTopic(name) == nullptr)
        continue;
      if (next < bounds(other).first)
        return Break("O6", key,
                     "a point lacks a batch, but has a later one of " + name);
      if (name == kTransactionsTopic && last > bounds(other).second)
        return Break(
            "O6", key,
            "a point has a batch, but lacks an earlier one of " + name);
    }
  }
}

// A leader fills each bundle of uncompacted topics before it begins the next.
void TieredChecker::CheckSharing(const CheckedPoint& checked) {
  if (!points_.contains(checked.name.previous)) return;
  const archive::Point& point = checked.point;
  const auto before = archive::CutsOf(points_.at(checked.name.previous).point);
  const image::ClusterImage image = image::ReadSnapshot(point.image()).value();
  std::map<BrokerId, std::set<int>> unfilled;
  for (const archive::Cut& cut : point.partitions()) {
    const TopicPartition key = archive::KeyOf(cut);
    const image::PartitionState& state = *image.FindPartition(key);
    if (!tracked_.contains(key) || deps_.replicas->Find(key).compacted ||
        state.leader_epoch.value() != cut.leader_epoch())
      continue;
    for (const internal::v1::Piece& piece : cut.pieces()) {
      // An older piece may be in a bundle of a repack.
      if (piece.end() > (before.contains(key) ? before.at(key)->end() : 0) &&
          point.bundles(piece.bundle()).size() < BrokerNode::kChunkBytes)
        unfilled[state.leader].insert(piece.bundle());
    }
    if (unfilled[state.leader].size() > 1)
      return Break("O7", key, "it does not share a bundle with other topics");
  }
}

void TieredChecker::CheckPoint(const archive::PointName& name,
                               CheckedPoint& checked) {
  checked.name = name;
  CHECK(checked.point.ParseFromString(
      std::string(Load(name.ToString(), &checked.names))));
  ++counts_[name.complete ? "complete points" : "partial points"];
  for (const archive::Cut& cut : checked.point.partitions()) {
    const TopicPartition key = archive::KeyOf(cut);
    checked.names.merge(Names(manifests_[cut.remote().manifest()]));
    std::string bytes;
    for (const internal::v1::Piece& piece : cut.pieces()) {
      const std::string_view bundle =
          Load(checked.point.bundles(piece.bundle()).name(), &checked.names);
      if (!bundle.empty())
        bytes += bundle.substr(piece.position(), piece.size());
    }
    if (!tracked_.contains(key)) continue;
    const bool complete =
        name.complete || cut.coverage() == archive::Cut::COVERAGE_COMPLETE;
    if (deps_.replicas->Find(key).compacted) {
      if (complete) CheckKeys(cut, bytes);
      continue;
    }
    const Offset end = Compare(
        "O6", key, Offset(std::max(cut.start(), cut.remote().end())), bytes);
    if (Offset(cut.start()) > deps_.replicas->TrimRequested(key) ||
        (complete && end.value() != cut.end()))
      Break("O6", key,
            absl::StrCat("a point has the offsets [", cut.start(), ", ",
                         end.value(), ") of ", cut.end()));
  }
  if (name.complete) CheckOrder(checked.point);
  CheckSharing(checked);
}

void TieredChecker::CheckStore() {
  const archive::Catalog catalog = ReadCatalog();
  const int64_t floor = floor_at_claim_.value_or(catalog.floor);
  for (const archive::PointName& name : catalog.points) {
    if (name.version == floor && std::exchange(floor_, floor) != floor) {
      ++counts_["sweeps"];
      // A broker may correct its clock by the delay of a message.
      if (name.time_ms > deps_.loop->clock().WallMs() - kWindowMs / 2)
        deps_.violations->Break(
            "O4: a sweep deletes points of the restore window");
    }
    // A restore skips a point that was damaged on its way.
    if (name.version >= floor && !points_.contains(name.version) &&
        archive::HashOf(objects_.at(name.ToString())) == name.hash)
      CheckPoint(name, points_[name.version]);
  }
  const auto require = [this](const Names& names) {
    for (const std::string& name : names) {
      if (!objects_.contains(name))
        deps_.violations->Break("O5: a sweep has deleted " + name);
    }
  };
  for (const auto& [version, checked] : points_) {
    if (version >= floor) require(checked.names);
  }
  for (const auto& [key, tracked] : tracked_) require(tracked.names);
}

void TieredChecker::CheckProducers(const broker::Partition& replica,
                                   Offset from) {
  const auto log = *replica.Log();
  const Batches& batches = tracked_.at(replica.key()).batches;
  for (auto each = batches.upper_bound(from);
       each != batches.end() && each->first <= log->facts().log_start; ++each) {
    const record::BatchHeader& header = each->second.header;
    if (header.base_offset >= from && header.producer_id != kNoProducer &&
        log->FindEntry(header.producer_id) == nullptr)
      return Break("O3", replica.key(),
                   "a replica does not know the producer of an evicted batch");
  }
}

bool TieredChecker::IsAborted(const TopicPartition& key,
                              const record::BatchHeader& header) const {
  if (!header.InTransaction() || header.IsControl()) return false;
  const Batches& batches = BatchesOf(key);
  for (auto each = batches.upper_bound(header.NextOffset());
       each != batches.end(); ++each) {
    if (each->second.header.IsMarker() &&
        each->second.header.producer_id == header.producer_id)
      return record::ControlTypeOf(SplitBatches(each->second.bytes).front())
                 .value_or(1) == 0;
  }
  return false;
}

void TieredChecker::CheckBackfill(BrokerId broker,
                                  const broker::Partition& replica,
                                  Offset local_start) {
  const TopicPartition& key = replica.key();
  const Offset end =
      std::exchange(tracked_.at(key).local_starts[broker], local_start);
  const auto log = *replica.Log();
  // A log that has begun again need not have reached its former start.
  const Offset stable = log->StableEnd(replica.high_watermark()).end;
  std::string buffer;
  for (Offset from = local_start; from < std::min(end, stable);) {
    const auto read = log->Read(from, stable, 1, nullptr, [&](size_t size) {
      buffer.resize(size);
      return buffer.data();
    });
    if (!read.ok() || read->bytes.empty()) return;
    ++counts_["backfilled reads"];
    const auto header = *record::BatchHeader::Parse(read->bytes);
    Compare("O8", key, from, read->bytes);
    if (log::AbortedBatches(read->aborted).Contains(header) !=
            IsAborted(key, header) ||
        log->EpochAt(header.LastOffset()) != header.leader_epoch)
      return Break("O8", key,
                   "a backfilled batch has a wrong outcome or epoch");
    from = read->next_offset;
  }
}

Offset TieredChecker::EndOfNewestPoint(const TopicPartition& key) const {
  const auto newest = archive::PointName::Parse(image_.remote_store().point());
  if (!newest.has_value() || !points_.contains(newest->version) || claimed())
    return Offset(0);
  const auto cuts = archive::CutsOf(points_.at(newest->version).point);
  return Offset(cuts.contains(key) && !cuts.at(key)->pieces().empty()
                    ? cuts.at(key)->pieces().rbegin()->end()
                    : 0);
}

bool TieredChecker::CheckReplica(BrokerNode& broker,
                                 const SimPartition& partition,
                                 int64_t percent) {
  const TopicPartition& key = partition.key;
  const auto replica = broker.up() ? broker.Find(key) : nullptr;
  if (replica == nullptr || partition.compacted) return true;
  const auto now = replica->Serve(std::nullopt, broker::ReadFrom::kAnyReplica);
  if (!now.ok()) return false;
  if (replica->leader()->leading() && now->log_end < now->remote.end)
    Break("O2", key, "a replica leads below the remote end");
  if (deps_.replicas->IsWrong(broker.id(), key)) return false;
  const Offset trimmed = deps_.replicas->TrimRequested(key);
  if (now->log_start > trimmed)
    Break("O1", key,
          absl::StrCat("broker ", broker.id().value(), " serves nothing below ",
                       now->log_start.value()));
  if (replica->settings().log.producer_expiration_ms >= kHourMs)
    CheckProducers(*replica, trimmed);
  CheckBackfill(broker.id(), *replica, now->local_start);
  std::string buffer;
  for (Offset from =
           std::max(trimmed, Offset(now->local_start.value() * percent / 100));
       from < now->local_start;) {
    const auto read = replica->Read(
        from, 2 * kKiB, nullptr,
        [&](size_t size) {
          buffer.resize(size);
          return buffer.data();
        },
        broker::ReadFrom::kAnyReplica);
    if (CodeOf(read.status()) == ErrorCode::kOffsetOutOfRange)
      Break("O3", key, read.status().ToString());
    if (!read.ok()) {
      ++counts_["failed reads"];
      return false;
    }
    if (Compare("O3", key, from, read->bytes) != read->next_offset)
      Break("O3", key, "a read skips offsets");
    if (read->bytes.empty()) return false;
    ++counts_["evicted reads"];
    if (replica->EpochAt(from) !=
        record::BatchHeader::Parse(read->bytes)->leader_epoch)
      Break("O3", key, "an evicted batch has a wrong epoch");
    from = read->next_offset;
  }
  return true;
}

std::string TieredChecker::FindBacklog(bool sweeps) const {
  const auto newest = archive::PointName::Parse(image_.remote_store().point());
  if (!newest.has_value() || !newest->complete ||
      !points_.contains(newest->version))
    return "there is no complete point";
  Names named = points_.at(newest->version).names;
  // A later commit could still name the objects from these stamps on.
  std::map<std::string, int64_t> stamps;
  for (const archive::Cut& cut :
       points_.at(newest->version).point.partitions()) {
    const TopicPartition key = archive::KeyOf(cut);
    if (tracked_.contains(key) &&
        Offset(cut.end()) < deps_.replicas->CommittedEnd(key))
      return "the newest point lacks records of " +
             deps_.replicas->Find(key).name;
    stamps[cut.topic_id()] = cut.remote().version();
  }
  if (sweeps && DeadBytesOf(points_.at(newest->version).point) > 0)
    return "the bundles of the newest point keep deleted records";
  for (const auto& [name, bytes] : objects_) {
    const int64_t stamp =
        stamps.try_emplace(name.substr(0, name.find('/')), newest->version)
            .first->second;
    if (sweeps && !named.contains(name) && !name.starts_with("claims/") &&
        archive::StampOf(name).value_or(stamp) < stamp)
      return "no sweep deletes " + name;
  }
  return "";
}

}  // namespace barnabas::sim
