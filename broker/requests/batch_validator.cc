#include "broker/requests/batch_validator.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/requests/schema_rule.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/memory.h"
#include "storage/log/append_rules.h"
#include "storage/log/batch_encoding.h"

namespace barnabas::broker {
namespace {

// An attempt that exceeds its limit is wasted, so TryValidate begins only with
// batches that would fit at this ratio of compression.
constexpr int64_t kExpectedRatio = 8;
// Preparing a codec takes about as long as decompressing so many bytes.
constexpr int64_t kCodecSetupBytes = 8 * kKiB;

// Nobody repeats a request without acks. Such requests therefore have a larger
// limit of their own, which follows the memory of the process.
std::atomic<int64_t> waiting_bytes_without_acks = 0;

int64_t WaitingBytesMax(bool acknowledged) {
  static const int64_t kMemoryBytes = env::MemoryLimitBytes();
  return std::max(BatchValidator::kWaitingBytesMax,
                  acknowledged ? 0 : kMemoryBytes / 4);
}

absl::Status ValidationOverloaded() {
  return MakeError(
      ErrorCode::kOverloaded,
      absl::StrCat(
          "the broker has too much to decompress or compress: at most ",
          BatchValidator::kWaitingBytesMax / kMiB,
          " MiB may wait, batches may grow by ",
          BatchValidator::kGrowthBytesMax / kMiB,
          " MiB, and a request may take ",
          absl::FormatDuration(BatchValidator::kWorkMax)),
      "send the batch again; a lower level of compression in the topic takes "
      "less time");
}

// Owns an encoded batch, and counts its growth for as long as it exists.
class GrownBatch {
 public:
  GrownBatch(std::string bytes, int64_t growth,
             std::shared_ptr<std::atomic<int64_t>> total)
      : bytes_(std::move(bytes)), growth_(growth), total_(std::move(total)) {
    *total_ += growth_;
  }
  ~GrownBatch() { *total_ -= growth_; }
  GrownBatch(const GrownBatch&) = delete;
  GrownBatch& operator=(const GrownBatch&) = delete;

  std::string_view bytes() const { return bytes_; }

 private:
  const std::string bytes_;
  const int64_t growth_;
  const std::shared_ptr<std::atomic<int64_t>> total_;
};

}  // namespace

struct BatchValidator::Job {
  std::vector<RoutedBatch> batches;
  Done done;
  int64_t bytes = 0;
  // The sum that includes `bytes`.
  std::atomic<int64_t>* waiting = nullptr;
  absl::Duration worked;
  // Absent until the broker has tried to catch up for this request.
  std::optional<absl::Status> caught_up;
};

bool BatchValidator::TryValidate(std::vector<RoutedBatch>* batches) const {
  int64_t bytes_left = kAtOnceBytesMax;
  for (RoutedBatch& routed : *batches) {
    if (routed.checked) continue;
    ProducedBatch& batch = routed.batch;
    const PartitionSettings settings = routed.partition->settings();
    const log::LogConfig& config = settings.log;
    const bool compressed = batch.header.codec() != record::Codec::kNone;
    if (config.compression.Changes(batch.header.codec()) ||
        (compressed &&
         batch.header.SizeBytes() * kExpectedRatio > bytes_left)) {
      return false;
    }
    const absl::StatusOr<log::CheckedBatch> checked = log::CheckRecords(
        batch.header, batch.slices, config, clock_->WallMs(), bytes_left);
    // The cause may be the low limit, and naming refused records takes long.
    if (!checked.ok() || checked->NeedsCorrection()) return false;
    if (settings.schemas != nullptr &&
        !SchemaRule(schemas_.image(), *settings.schemas)
             .Check(checked->header, batch.slices)
             .ok())
      return false;
    routed.checked = true;
    batch.header = checked->header;
    if (compressed) {
      bytes_left -= kCodecSetupBytes +
                    std::max(checked->scan.bytes, batch.header.SizeBytes());
    }
  }
  return true;
}

void BatchValidator::ValidateOnWorker(std::vector<RoutedBatch> batches,
                                      Done done) {
  const auto job = std::make_shared<Job>();
  for (const RoutedBatch& routed : batches)
    job->bytes += routed.batch.header.SizeBytes();
  const bool acknowledged =
      batches.empty() || batches.front().batch.acks != v1::ACKS_NONE;
  job->waiting = acknowledged ? &waiting_bytes_ : &waiting_bytes_without_acks;
  job->batches = std::move(batches);
  job->done = std::move(done);
  if ((*job->waiting += job->bytes) > WaitingBytesMax(acknowledged))
    return Finish(*job);
  Enqueue(job);
}

void BatchValidator::Enqueue(const std::shared_ptr<Job>& job) {
  if (job->worked >= kWorkMax || !workers_->Run([this, job] { RunTurn(job); }))
    Finish(*job);
}

void BatchValidator::RunTurn(const std::shared_ptr<Job>& job) {
  const absl::Duration begin = clock_->Monotonic();
  absl::Duration taken;
  for (RoutedBatch& routed : job->batches) {
    if (routed.checked) continue;
    if (taken >= kTurn) {
      job->worked += taken;
      return Enqueue(job);
    }
    // With subjects, the same settings also demand a check of the structure.
    const PartitionSettings settings = routed.partition->settings();
    routed.refusal = Validate(settings.log, &routed);
    if (routed.refusal.ok() && settings.schemas != nullptr &&
        !TryCheckSchemas(job, *settings.schemas, &routed))
      return;
    routed.checked = true;
    taken = clock_->Monotonic() - begin;
  }
  Finish(*job);
}

bool BatchValidator::TryCheckSchemas(const std::shared_ptr<Job>& job,
                                     const SchemaSubjects& subjects,
                                     RoutedBatch* routed) {
  SchemaRule rule(schemas_.image(), subjects);
  absl::Status status = rule.Check(routed->batch.header, routed->batch.slices);
  if (rule.lacks_schema() && !job->caught_up.has_value()) {
    schemas_.catch_up([this, job](const absl::Status& result) {
      job->caught_up = result;
      Enqueue(job);
    });
    return false;
  }
  if (rule.lacks_schema() && !job->caught_up->ok())
    status = MakeError(ErrorCode::kOverloaded,
                       absl::StrCat("a record has an unknown schema, and ",
                                    job->caught_up->message()),
                       HintOf(*job->caught_up));
  routed->refusal = status;
  return true;
}

void BatchValidator::Finish(Job& job) {
  // The client will send a refused batch again, so no later one may pass it.
  absl::Status overloaded;
  for (RoutedBatch& routed : job.batches) {
    if (!std::exchange(routed.checked, true) && overloaded.ok())
      overloaded = ValidationOverloaded();
    if (CodeOf(routed.refusal) == ErrorCode::kOverloaded)
      overloaded = routed.refusal;
    routed.refusal.Update(overloaded);
  }
  *job.waiting -= job.bytes;
  job.done(std::move(job.batches));
}

absl::Status BatchValidator::Validate(log::LogConfig config,
                                      RoutedBatch* routed) const {
  ProducedBatch& batch = routed->batch;
  const bool has_memory = *growth_bytes_ < kGrowthBytesMax;
  if (!has_memory) config.compression.may_grow = false;
  ASSIGN_OR_RETURN(
      const log::CheckedBatch checked,
      log::CheckRecords(batch.header, batch.slices, config, clock_->WallMs()));
  batch.header = checked.header;
  ASSIGN_OR_RETURN(std::optional<std::string> encoded,
                   log::EncodeAgain(checked, batch.slices, config));
  if (!encoded.has_value()) return absl::OkStatus();
  const int64_t growth =
      std::max<int64_t>(0, std::ssize(*encoded) - batch.header.SizeBytes());
  if (growth > 0 && !has_memory) return ValidationOverloaded();
  auto kept =
      std::make_shared<GrownBatch>(*std::move(encoded), growth, growth_bytes_);
  batch.header = *record::BatchHeader::Parse(kept->bytes());
  batch.slices = {kept->bytes()};
  // In the cache, the growth would count long after the write.
  batch.keeper_bytes = growth > 0 ? 0 : batch.header.SizeBytes();
  batch.keeper = std::move(kept);
  return absl::OkStatus();
}

}  // namespace barnabas::broker
