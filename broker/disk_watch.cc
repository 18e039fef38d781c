#include "broker/disk_watch.h"

#include <glog/logging.h>

#include "metadata/config/effective.h"

namespace barnabas::broker {

void DiskWatch::Start() {
  Take(Measure());
  Again();
}

void DiskWatch::Again() {
  deps_.control->After(DiskGuard::kInterval, [this] {
    const bool taken = deps_.workers->Run([this] {
      deps_.control->PostAlways([this, space = Measure()] {
        Take(space);
        Again();
      });
    });
    // If all workers are busy, wait for the next interval.
    if (!taken) Again();
  });
}

absl::StatusOr<env::FileSystem::Space> DiskWatch::Measure() const {
  const absl::StatusOr<env::FileSystem::Space> space = deps_.directory->Space();
  if (space.ok()) {
    deps_.directory->KeepSpareSpace(
        deps_.guard->facts().full ? 0 : space->free_bytes);
  }
  return space;
}

void DiskWatch::Take(const absl::StatusOr<env::FileSystem::Space>& space) {
  if (!space.ok()) {
    LOG_IF(WARNING, !failing_)
        << "The disk of " << deps_.directory->path()
        << " cannot be examined: " << space.status().message();
    failing_ = true;
    return;
  }
  failing_ = false;
  const v1::BrokerDynamicConfig config =
      config::BrokerConfigOf(deps_.table->image(), deps_.self);
  const bool changed = deps_.guard->Measured(
      *space, {.reserve_bytes = config.disk_reserve_bytes(),
               .reserve_percent = config.disk_reserve_percent()});
  if (!changed) return;
  const DiskGuard::Facts now = deps_.guard->facts();
  deps_.on_full(now.full);
  if (now.full) {
    LOG(ERROR) << "The disk of " << deps_.directory->path()
               << " is nearly full: " << now.free_bytes << " of "
               << now.total_bytes << " bytes are free, and "
               << now.reserve_bytes
               << " are reserved. Produce requests fail with DISK_FULL; fetch "
                  "requests continue";
  } else {
    LOG(INFO) << "The disk of " << deps_.directory->path() << " has "
              << now.free_bytes
              << " bytes free again; produce requests are accepted";
  }
}

}  // namespace barnabas::broker
