// TopicTables: the tables of one topic, and how each of them is read.
//
// A single scan streams the records, and reads only the offsets that its
// conditions permit. Repeated scans use a copy with an index. A needed
// partition that cannot be read fails the scan.
#ifndef BARNABAS_TOOLS_CLI_SQL_TOPIC_TABLES_H_
#define BARNABAS_TOOLS_CLI_SQL_TOPIC_TABLES_H_

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/sql/row_store.h"
#include "tools/cli/sql/value_checks.h"

namespace barnabas::cli {

// How SQL reaches the cluster and its user.
struct SqlAccess {
  std::shared_ptr<client::Admin> admin;
  RangeReader::Options reading;
  // Null for a view that was built before schemas existed.
  std::shared_ptr<SchemaCache> schemas;
  std::function<void(const std::string&)> warn;
  // Gets the number of further records, at least five times a second while a
  // topic is read. An error ends the statement.
  std::function<absl::Status(int64_t)> on_read = [](int64_t) {
    return absl::OkStatus();
  };
};

// The last record that was read from a partition. If a broker loses it and
// stores another one at its offset, the hash differs.
struct RecordMark {
  static RecordMark Of(const record::RecordView& record);

  int64_t offset = -1;
  int64_t hash = 0;
};

class TopicTables {
 public:
  enum class Kind {
    // The records of the extent.
    kLog,
    // The records of the present batch.
    kBatch,
    // The last record of each key.
    kLatest,
    // A name that a view must not use without a schema.
    kAmbiguous,
  };

  TopicTables(const SqlAccess* access, ValueChecks* checks, std::string topic,
              TopicExtent extent, TopicColumns columns);

  // Valid as long as this object.
  TableSource* Source(Kind kind);
  // Whether a prepared statement reads this table.
  bool IsRead(Kind kind) const { return used_.contains(kind); }

  // Takes those chunks that belong to this topic.
  void SetBatch(const std::vector<ReadChunk>& chunks);
  // Adds records to `latest`, which is kept in `database` unless that is null.
  // Without this call, the first scan adds the extent.
  absl::Status AddToLatest(const ReadRanges& ranges, Database* database);
  // Warns about the records since the last call that a table cannot show.
  void ReportRecords();
  // By partition, for those that were read since the last call.
  std::map<int32_t, RecordMark> TakeMarks() {
    return std::exchange(marks_, {});
  }

  const std::string& topic() const { return topic_; }
  const TopicExtent& extent() const { return extent_; }
  SchemaCache* schemas() const { return access_.schemas.get(); }
  const TopicColumns& columns() const { return columns_; }
  const std::vector<ValueWatch*>& watches() const { return watches_; }

 private:
  class Table;

  // What the conditions leave of the extent. The bounds are inclusive.
  struct Bounds {
    std::array<int64_t, 2> partition = {0, INT64_MAX};
    std::array<int64_t, 2> offset = {0, INT64_MAX - 1};
    std::optional<std::set<int64_t>> partitions;
    std::string since;

    bool operator==(const Bounds&) const = default;
  };

  static Bounds BoundsOf(const ScanConditions& conditions);
  absl::StatusOr<std::unique_ptr<RowCursor>> Scan(
      Kind kind, const ScanConditions& conditions);
  absl::StatusOr<std::unique_ptr<RowCursor>> ReadLog(const Bounds& bounds);
  std::unique_ptr<RowCursor> ReadBatch();
  std::unique_ptr<RowCursor> RowsOf(RecordRows::Source source);
  std::unique_ptr<RowCursor> RowsFrom(std::shared_ptr<RangeReader> reader);

  const SqlAccess& access_;
  DecimalChecks& decimals_;
  const std::string topic_;
  const TopicExtent extent_;
  const TopicColumns columns_;
  const std::vector<ValueWatch*> watches_;

  std::map<Kind, std::unique_ptr<TableSource>> sources_;
  std::map<Kind, ColumnMask> used_;
  RecordTally undecodable_;
  RecordTally keyless_;
  std::map<int32_t, RecordMark> marks_;

  std::vector<ReadChunk> batch_;
  int batch_scans_ = 0;
  // A copy of the log within `copied_`, or of the batch, for repeated scans.
  std::shared_ptr<RowStore> copy_;
  Bounds copied_;
  std::shared_ptr<RowStore> latest_;
  std::shared_ptr<RangeReader> latest_reader_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_TOPIC_TABLES_H_
