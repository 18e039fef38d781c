#include "broker/remote/bundle_writer.h"

#include <glog/logging.h>

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/internal_topics.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_reader.h"
#include "storage/record/crc32c.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kBacklogChunksMax = 4;
// One fault of the network can break all uploads that are in progress.
constexpr int kBundleRepeatsMax = 2 * kBundleUploadsMax;

// The plain series is written first, because its holds delay eviction. Each
// large compacted partition gets a number from kFirstOwnSeries on.
enum BundleSeries {
  kPlainSeries,
  kInternalSeries,
  kCompactedSeries,
  kFirstOwnSeries
};

class BundleWriter : public std::enable_shared_from_this<BundleWriter> {
 public:
  BundleWriter(RemoteContext* context, int64_t stamp, ReleaseRead release,
               RemoteReply reply)
      : context_(context),
        stamp_(stamp),
        release_(std::move(release)),
        reply_(std::move(reply)) {}

  BundleProgress Begin(const internal::v1::BundleCall& call) {
    for (const archive::Cut& cut : call.partitions()) {
      archive::Cut* const own = &(*answer_.add_partitions() = cut);
      if (const absl::Status added = Add(own); !added.ok()) Omit(own, added);
    }
    std::stable_sort(
        parts_.begin(), parts_.end(),
        [](const Part& a, const Part& b) { return a.series < b.series; });
    Continue();
    return progress_;
  }

 private:
  struct Part {
    archive::Cut* cut;
    std::shared_ptr<Partition> partition;
    std::shared_ptr<const log::PartitionLog> log;
    size_t series;
    Offset from;
    Offset tombstone_floor;
    Offset next = from;
  };

  // One log that cannot be read must not stop the backup of the others.
  void Omit(archive::Cut* cut, const absl::Status& why) {
    cut->Clear();
    *answer_.mutable_omission() = ToProto(why);
  }

  void Reply() {
    if (given_up_) return reply_(NotYet("the restore point was given up"));
    CHECK(bytes_.empty() && uploads_ == 0)
        << "O5: all pieces of the answer are uploaded";
    for (const auto& [index, bundle] : repeated_)
      *answer_.mutable_bundles(index) = bundle;
    for (size_t i = 0; i < parts_.size(); ++i) {
      const auto& pieces = parts_[i].cut->pieces();
      if (i >= done_ ||
          std::any_of(pieces.begin(), pieces.end(), [this](const auto& each) {
            return failed_.contains(each.bundle());
          }))
        Omit(parts_[i].cut, failure_);
    }
    auto& cuts = *answer_.mutable_partitions();
    cuts.erase(std::remove_if(
                   cuts.begin(), cuts.end(),
                   [](const auto& each) { return each.topic_id().empty(); }),
               cuts.end());
    reply_(std::move(answer_));
  }

  absl::Status Add(archive::Cut* cut) {
    const std::shared_ptr<Partition> partition =
        context_->table->Find(archive::KeyOf(*cut));
    if (partition == nullptr) return NotYet("a partition has moved");
    ASSIGN_OR_RETURN(const auto log, partition->Log());
    const Offset floor = log->facts().tombstone_floor;
    internal::v1::PieceChain& chain = *cut->mutable_chain();
    // As for a follower: the log must have the same records, and all later
    // tombstones.
    const auto common = log->EndOfEpoch(LeaderEpoch(chain.leader_epoch()));
    if (chain.pieces() == 0 || !common.has_value() ||
        common->second.value() < chain.end() || floor.value() > chain.end()) {
      chain.Clear();
      chain.set_since_ms(context_->WallMs());
      chain.set_tombstone_floor(floor.value());
    }
    const Offset from(
        std::max({cut->start(), cut->remote().end(), chain.end()}));
    const bool compacted = partition->settings().log.compaction.enabled;
    ASSIGN_OR_RETURN(const int64_t bytes, log->SizeFrom(from));
    if (!compacted && bytes > kBacklogChunksMax * context_->sizes.chunk_bytes) {
      cut->set_coverage(archive::Cut::COVERAGE_PARTIAL);
      release_({partition->key()});
      return absl::OkStatus();
    }
    chain.set_end(cut->end());
    chain.set_leader_epoch(cut->leader_epoch());
    size_t series = compacted ? kCompactedSeries : kPlainSeries;
    if (FindInternalTopic(partition->topic()) != nullptr)
      series = kInternalSeries;
    if (compacted && bytes > context_->BundleBytes())
      series = kFirstOwnSeries + parts_.size();
    parts_.push_back({cut, partition, log, series, from, floor});
    return absl::OkStatus();
  }

  void Continue() {
    if (filling_ || uploads_ == kBundleUploadsMax) return;
    if (done_ < parts_.size() && failure_.ok() && !given_up_) {
      filling_ = true;
      return FillWhenPermitted();
    }
    if (uploads_ == 0) Reply();
  }

  void FillWhenPermitted() {
    const auto self = shared_from_this();
    // To wait for the limit on the rate is no stall.
    ++*progress_;
    if (release_({}) &&
        context_->PostponeUpload([self] { self->FillWhenPermitted(); }))
      return;
    context_->RunOnWorker(
        [self, done = context_->On(std::bind_front(
                   &BundleWriter::OnFilled, self))] { done(self->Fill()); });
  }

  void OnFilled(const std::vector<TopicPartition>& read) {
    filling_ = false;
    given_up_ = !release_(read);
    if (given_up_ || bytes_.empty()) return Continue();
    const int index = answer_.bundles_size();
    *answer_.add_bundles() = context_->BeginBundle(stamp_, std::ssize(bytes_));
    ++uploads_;
    Upload(index, answer_.bundles(index).name(),
           std::make_shared<std::string>(std::exchange(bytes_, {})));
    Continue();
  }

  void Upload(int bundle, const std::string& name,
              const std::shared_ptr<const std::string>& bytes) {
    context_->archive().Put(name, *bytes,
                            std::bind_front(&BundleWriter::OnUploaded,
                                            shared_from_this(), bundle, bytes));
  }

  void OnUploaded(int bundle, const std::shared_ptr<const std::string>& bytes,
                  const absl::Status& status) {
    // One failed write must not cost all bundles of a large partition. The name
    // is new, because that write may still take effect.
    if (!status.ok() && repeats_left_ > 0 && failure_.ok() && !given_up_) {
      --repeats_left_;
      repeated_[bundle] = context_->BeginBundle(stamp_, std::ssize(*bytes));
      return Upload(bundle, repeated_[bundle].name(), bytes);
    }
    if (status.ok()) repeats_left_ = kBundleRepeatsMax;
    --uploads_;
    ++*progress_;
    if (!status.ok()) failed_.insert(bundle);
    failure_.Update(status);
    Continue();
  }

  // The methods below run on a worker.

  // Returns the partitions that it has finished.
  std::vector<TopicPartition> Fill() {
    CHECK_LT(done_, parts_.size()) << "a bundle begins with an unread part";
    CHECK(bytes_.empty()) << "one bundle is filled at a time";
    std::vector<TopicPartition> read;
    const size_t series = parts_[done_].series;
    while (done_ < parts_.size() && parts_[done_].series == series &&
           std::ssize(bytes_) < context_->BundleBytes()) {
      ++*progress_;
      Part& part = parts_[done_];
      const Offset end(part.cut->end());
      absl::Status status;
      if (part.next < end)
        status = ConfirmDamage(*part.partition, AddPiece(part), part.next,
                               kBatchBytesMax);
      if (status.ok() && part.next < end) continue;
      if (status.ok()) status = CheckUnchanged(part);
      if (!status.ok())
        Omit(part.cut,
             WithContext(status, absl::StrCat(part.partition->topic(), ":",
                                              part.cut->partition())));
      read.push_back(part.partition->key());
      ++done_;
    }
    return read;
  }

  static absl::Status CheckUnchanged(const Part& part) {
    const log::PartitionLog::Facts facts = part.log->facts();
    if (facts.log_end.value() < part.cut->end() ||
        facts.tombstone_floor > std::max(part.tombstone_floor, part.from))
      return NotYet("the log has lost records or tombstones while it was read");
    return absl::OkStatus();
  }

  absl::Status AddPiece(Part& part) {
    const Offset end(part.cut->end());
    ASSIGN_OR_RETURN(
        const log::ReadOutcome read,
        part.log->Read(part.next, end, context_->sizes.block_bytes, nullptr,
                       [this](size_t size) {
                         buffer_.resize(std::max(size, buffer_.size()));
                         return buffer_.data();
                       }));
    if (read.bytes.empty()) {
      part.next = end;
      return absl::OkStatus();
    }
    internal::v1::Piece& piece = *part.cut->add_pieces();
    for (record::BatchReader batches(read.bytes);;) {
      ASSIGN_OR_RETURN(const auto batch, batches.Next());
      if (!batch.has_value()) break;
      if (record::BatchCrc({&batch->bytes, 1}) != batch->header.crc ||
          batch->header.leader_epoch.value() > part.cut->leader_epoch())
        return MakeError(ErrorCode::kCorruptRecord,
                         "a batch is damaged or was replaced",
                         "barnabas partition verify --all");
      piece.set_end(batch->header.NextOffset().value());
    }
    piece.set_bundle(answer_.bundles_size());
    piece.set_position(std::ssize(bytes_));
    piece.set_size(static_cast<int32_t>(read.size()));
    piece.set_crc(record::Crc32c(read.bytes));
    bytes_.append(read.bytes);
    part.next = read.next_offset;
    internal::v1::PieceChain& chain = *part.cut->mutable_chain();
    chain.set_bytes(chain.bytes() + read.size());
    chain.set_pieces(chain.pieces() + 1);
    return absl::OkStatus();
  }

  RemoteContext* const context_;
  const int64_t stamp_;
  const ReleaseRead release_;
  const RemoteReply reply_;
  const std::shared_ptr<std::atomic<int64_t>> progress_ =
      std::make_shared<std::atomic<int64_t>>(0);

  // Only the loop uses these members.
  bool filling_ = false;
  bool given_up_ = false;
  int uploads_ = 0;
  // It stays 0 until the store has accepted a bundle.
  int repeats_left_ = 0;
  // These replace the bundles of the answer that have the same index.
  std::map<int, internal::v1::Bundle> repeated_;
  std::set<int> failed_;
  absl::Status failure_;

  // These members belong to a worker while `filling_` is true.
  RemoteAnswer answer_;
  std::vector<Part> parts_;
  size_t done_ = 0;
  std::string bytes_;
  std::string buffer_;
};

}  // namespace

BundleProgress WriteBundles(RemoteContext* context,
                            const internal::v1::BundleCall& call,
                            ReleaseRead release, RemoteReply reply) {
  return std::make_shared<BundleWriter>(context, call.stamp(),
                                        std::move(release), std::move(reply))
      ->Begin(call);
}

}  // namespace barnabas::broker
