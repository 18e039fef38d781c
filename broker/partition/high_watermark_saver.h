// HighWatermarkSaver: writes the high watermarks of all partitions to the
// HighWatermarkFile, on a worker.
//
// It saves nothing in clusters whose brokers do not replicate records, and only
// the offsets until the feature level permits epochs and the boot id. A failure
// is logged, and the next save tries again.
//
// BeginClosing is thread-safe. The other methods run on the control loop.
#ifndef BARNABAS_BROKER_PARTITION_HIGH_WATERMARK_SAVER_H_
#define BARNABAS_BROKER_PARTITION_HIGH_WATERMARK_SAVER_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/partition/high_watermark_file.h"
#include "broker/partition/partition.h"
#include "metadata/image/cluster_image.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class HighWatermarkSaver {
 public:
  struct Deps {
    // May be null. Nothing is saved then.
    HighWatermarkFile* file = nullptr;
    env::EventLoop* control = nullptr;
    env::WorkerPool* workers = nullptr;
    std::function<image::ClusterImage()> image;
    std::function<std::vector<std::shared_ptr<Partition>>()> partitions;
    // Returns the boot id to save. It may be empty.
    std::function<std::string()> boot_id;
  };

  explicit HighWatermarkSaver(Deps deps) : deps_(std::move(deps)) {}

  // Saves now, unless a save is running or the broker is closing.
  void SaveUnlessSaving();
  // Calls SaveUnlessSaving when the first records of a new leader epoch are
  // usually committed. They show later that an older copy of a log is outdated.
  void SaveSoon();
  // Lets only SaveLast save from now on, so that older values do not overtake
  // the last ones.
  void BeginClosing() { closing_ = true; }
  // Saves, then calls `done` on any thread.
  void SaveLast(env::Task done);

 private:
  void Save(env::Task done);

  const Deps deps_;

  std::atomic<bool> saving_{false};
  std::atomic<bool> closing_{false};
  bool armed_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_HIGH_WATERMARK_SAVER_H_
