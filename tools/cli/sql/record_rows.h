// RecordRows: records as the rows of a table.
//
// It decodes a value only when a field is read. A value that cannot be decoded
// gives NULL fields and an `_error`, and is counted. A tombstone is no error,
// and neither is text in a topic without fields, unless it begins like an
// object.
#ifndef BARNABAS_TOOLS_CLI_SQL_RECORD_ROWS_H_
#define BARNABAS_TOOLS_CLI_SQL_RECORD_ROWS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/cli/records/schema_cache.h"
#include "tools/cli/sql/avro_decimals.h"
#include "tools/cli/sql/decimal_checks.h"
#include "tools/cli/sql/topic_columns.h"

namespace barnabas::schema {
class AvroSchema;
}  // namespace barnabas::schema

namespace barnabas::cli {

// Counts each record of a topic once, although several scans pass it.
class RecordTally {
 public:
  void Add(const client::ConsumerPartition& partition, int64_t offset,
           std::string_view reason);
  // Returns "N records ... `what`" about the records since the last call, or
  // "".
  std::string TakeMessage(const char* what);

 private:
  // By partition: the offset after the last counted record.
  std::map<int32_t, int64_t> ends_;
  int64_t count_ = 0;
  std::string example_;
};

// The lowest timestamp whose `_time` is not less than a text.
int64_t FirstTimeAtLeast(std::string_view text);

class RecordRows final : public RowCursor {
 public:
  // Returns further records, and none at the end.
  using Source = std::function<absl::StatusOr<std::vector<ReadChunk>>()>;

  // `watches` has one element for each column. `schemas` may be null.
  // `reads_errors` says that a statement reads `_error`. Otherwise the values
  // of a topic without fields are not decoded, and need no registry.
  RecordRows(const TopicColumns* columns,
             const std::vector<ValueWatch*>* watches, RecordTally* undecodable,
             DecimalChecks* decimal_checks, SchemaCache* schemas,
             bool reads_errors, Source source);

  absl::StatusOr<bool> Next() override;
  SqlValue Get(int column) override;

 private:
  // How the values of one codec are read. Avro can pass the fields that the
  // statement does not read, which is much faster than decoding them.
  struct Plan {
    const schema::AvroSchema* avro = nullptr;
    // For AvroSchema::DecodeFields, and the fields of the table that it fills.
    std::vector<std::string*> wanted;
    std::vector<int> fields;
    // The type of the values, if it is one of Avro that has decimals.
    const schema::AvroType* with_decimals = nullptr;
  };

  void Decode();
  absl::Status DecodeValue();
  const Plan& PlanFor(const schema::ValueCodec* codec);
  // Returns the type of a field of the present row if it can have decimals.
  const schema::AvroType* DecimalTypeOf(const std::string& field);
  SqlValue Time();
  SqlValue Read(int column);

  // Not owned.
  const TopicColumns& columns_;
  const std::vector<ValueWatch*>& watches_;
  RecordTally& undecodable_;
  DecimalChecks& decimal_checks_;
  SchemaCache* const schemas_;
  const bool decodes_;
  const Source source_;

  // The position. Passed records are removed from their chunk.
  std::vector<ReadChunk> chunks_;
  size_t chunk_ = 0;
  const record::RecordView* record_ = nullptr;

  // The present row.
  bool decoded_ = false;
  std::string error_;
  std::vector<std::string_view> fields_;
  const schema::AvroType* with_decimals_ = nullptr;
  // By column.
  std::vector<std::string> buffers_;
  // The second that the buffer of `_time` shows.
  int64_t second_ = -1;

  // For values with a schema: the JSON of the value, and that of each field
  // which the statement has read so far.
  std::string json_;
  std::vector<std::optional<std::string>> texts_{fields_.size()};
  std::map<const schema::ValueCodec*, Plan> plans_;
  AvroDecimals decimals_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_RECORD_ROWS_H_
