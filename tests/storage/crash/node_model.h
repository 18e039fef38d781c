// NodeModel: the possible contents of a data directory after a power cut.
//
// It covers everything around the logs: which partitions may or must exist,
// whether the clean-stop marker may exist, and all past contents of small
// files.
#ifndef BARNABAS_TESTS_STORAGE_CRASH_NODE_MODEL_H_
#define BARNABAS_TESTS_STORAGE_CRASH_NODE_MODEL_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "proto/types/ids.h"
#include "proto/types/topic_partition.h"
#include "storage/log/identity.h"
#include "storage/log/journal_format.h"
#include "storage/log/log_config.h"
#include "tests/storage/crash/log_model.h"

namespace barnabas::crash {

inline constexpr char kDirectory[] = "data";
// A file that does not belong to Barnabas.
inline constexpr char kUnrelatedFile[] = "data/notes";

// So small that the ring wraps and fills, and that large batches are direct.
inline constexpr log::JournalShape kJournalShape = {4096, 64, 1024};

// Possible locations of a partition's directory.
struct PossibleLocations {
  bool may_be_present = false;
  bool may_be_absent = true;
  // If absent, the directory was moved aside.
  bool is_set_aside = false;
};

struct NodeModel {
  log::Identity identity;
  // Whether the identity is durable.
  bool formatted = false;
  log::LogConfig config;
  // Includes deleted partitions.
  std::map<TopicPartition, LogModel> logs;
  std::map<TopicPartition, PossibleLocations> where;
  // The broker epoch in the clean-stop marker, if the marker may exist.
  std::optional<BrokerEpoch> clean_stop;
  // All past contents of small files, by path. They are replaced atomically.
  std::map<std::string, std::set<std::string>> installed;
  // The round of the last synced durable point, by path.
  std::map<std::string, int64_t> points;
  // Increases with each change above. Equal images with the same version are
  // checked once.
  uint64_t version = 0;
};

// Whether a file is only replaced as a whole.
bool IsReplacedWhole(const std::string& path);

// End of the path of a durable-point file, and a function that returns the
// round in its contents, if valid.
inline constexpr char kPointFile[] = "/durable-point";
std::optional<int64_t> RoundOfPoint(const std::string& contents);

}  // namespace barnabas::crash

#endif  // BARNABAS_TESTS_STORAGE_CRASH_NODE_MODEL_H_
