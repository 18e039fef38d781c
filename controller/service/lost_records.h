// LostRecords: partitions that lost acknowledged records in an unclean
// election.
//
// It compares the metadata before and after each committed entry: a leader that
// was neither in sync nor eligible before may lack records. The partition stays
// listed until its next clean change of leader. The list is not persistent, so
// a controller knows only the elections since its start. From level 6 of the
// feature "metadata" on, the metadata records losses instead. All methods are
// called on the loop of the driver.
#ifndef BARNABAS_CONTROLLER_SERVICE_LOST_RECORDS_H_
#define BARNABAS_CONTROLLER_SERVICE_LOST_RECORDS_H_

#include <map>
#include <vector>

#include "controller/service/active_driver.h"
#include "metadata/view/health_view.h"
#include "proto/types/ids.h"
#include "proto/types/topic_partition.h"

namespace barnabas::controller {

class LostRecords {
 public:
  // Subscribes to the driver, which must outlive this object. Call once.
  void Start(ActiveDriver* driver);
  void OnCommitted(const CommittedStep& step);

  std::vector<view::LostRecords> Describe() const;

 private:
  std::map<TopicPartition, BrokerId> leaders_;
};

// Whether the leader in `after` was elected although it may lack records.
bool WasUnclean(const image::PartitionState& before,
                const image::PartitionState& after);

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_LOST_RECORDS_H_
