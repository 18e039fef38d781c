#include "broker/partition/high_watermark_saver.h"

#include <glog/logging.h>

#include "absl/time/time.h"
#include "metadata/image/features.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kSaveDelay = absl::Milliseconds(500);

}  // namespace

void HighWatermarkSaver::SaveUnlessSaving() {
  if (closing_ || !image::Replicates(deps_.image()) || saving_.exchange(true)) {
    return;
  }
  Save([this] { saving_ = false; });
}

void HighWatermarkSaver::SaveSoon() {
  if (std::exchange(armed_, true)) return;
  deps_.control->After(kSaveDelay, [this] {
    armed_ = false;
    SaveUnlessSaving();
  });
}

void HighWatermarkSaver::SaveLast(env::Task done) {
  if (!image::Replicates(deps_.image())) return done();
  Save(std::move(done));
}

void HighWatermarkSaver::Save(env::Task done) {
  if (deps_.file == nullptr) return done();
  // Earlier programs cannot read epochs and the boot id.
  const bool extended = image::ComparesLogs(deps_.image());
  HighWatermarkFile::Marks marks;
  for (const std::shared_ptr<Partition>& partition : deps_.partitions()) {
    marks.emplace(partition->key(),
                  extended ? partition->CommittedMark()
                           : replica::CommitMark{partition->high_watermark()});
  }
  const std::string boot_id = extended ? deps_.boot_id() : "";
  auto shared = std::make_shared<env::Task>(std::move(done));
  const bool taken = deps_.workers->Run([this, shared, marks, boot_id] {
    const absl::Status saved = deps_.file->Save(marks, boot_id);
    LOG_IF(WARNING, !saved.ok())
        << "The high watermarks could not be saved: " << saved.message();
    (*shared)();
  });
  if (!taken) (*shared)();
}

}  // namespace barnabas::broker
