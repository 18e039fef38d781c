// BatchFeed: fills the tables of a catalog with one batch after another.
//
// `sql --follow` and views use it. `latest` has at least the records that were
// committed before those of the batch. Added partitions are read from offset 0,
// and a topic that was created again is INCONSISTENT_TOPIC_ID.
#ifndef BARNABAS_TOOLS_CLI_SQL_BATCH_FEED_H_
#define BARNABAS_TOOLS_CLI_SQL_BATCH_FEED_H_

#include <cstdint>
#include <map>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "storage/env/system_clock.h"
#include "tools/cli/sql/topic_catalog.h"

namespace barnabas::cli {

class BatchFeed {
 public:
  using Offsets = std::map<client::ConsumerPartition, int64_t>;

  // The next offsets of `new` and of `latest`.
  struct Positions {
    Offsets batch;
    Offsets latest;

    bool operator==(const Positions&) const = default;
  };

  struct Options {
    // A topic without any position begins at its oldest record, or with
    // `skip_stored` at its end.
    Positions positions = {};
    bool skip_stored = false;
    // Whether it ends at the extents of the catalog.
    bool bounded = false;
    // Where `latest` is kept; null for a temporary database.
    Database* database = nullptr;
  };

  // All statements must be prepared. `catalog` must outlive the feed.
  BatchFeed(TopicCatalog* catalog, Options options);

  // Returns about 10,000 records or 16 MiB, or what arrives within 200 ms.
  absl::StatusOr<std::vector<ReadChunk>> Collect();
  // Makes the records the content of `new`, and lets `latest` catch up.
  absl::Status Present(const std::vector<ReadChunk>& chunks);

  bool done() const { return begun_ && reader_.done(); }
  // The positions after the last Present.
  const Positions& positions() const { return options_.positions; }

 private:
  absl::Status CheckTopic(const TopicTables& tables);
  absl::Status CatchUpLatest(TopicTables& tables);

  TopicCatalog& catalog_;
  const env::SystemClock clock_;

  Options options_;
  RangeReader reader_;
  bool begun_ = false;
  absl::Duration check_at_;
  absl::Duration report_at_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_BATCH_FEED_H_
