// Computes the settings of a topic's partitions from a metadata image.
//
// It converts the effective settings of topic and broker (metadata/config) to
// plain values for partitions and logs.
#ifndef BARNABAS_BROKER_PARTITION_SETTINGS_SOURCE_H_
#define BARNABAS_BROKER_PARTITION_SETTINGS_SOURCE_H_

#include "broker/partition/compactor.h"
#include "broker/partition/partition_settings.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/ids.h"

namespace barnabas::broker {

PartitionSettings SettingsOf(const image::ClusterImage& image,
                             const image::TopicState& topic, BrokerId broker);

CompactorSettings CompactorSettingsOf(const image::ClusterImage& image,
                                      BrokerId broker);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_SETTINGS_SOURCE_H_
