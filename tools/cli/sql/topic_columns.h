// TopicColumns: the columns of a topic, from the top-level fields of its
// values and of their schemas.
#ifndef BARNABAS_TOOLS_CLI_SQL_TOPIC_COLUMNS_H_
#define BARNABAS_TOOLS_CLI_SQL_TOPIC_COLUMNS_H_

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "tools/cli/records/range_reader.h"
#include "tools/cli/records/schema_cache.h"
#include "tools/cli/sql/virtual_table.h"

namespace barnabas::cli {

// How the values of a field become values of SQL.
enum class FieldType {
  // Each value has its type of JSON, and nested values are plain text. Views
  // of format 1 depend on this.
  kStored,
  // Strings that are numbers become numbers, and empty strings become NULL.
  kInteger,
  kReal,
  // The sample had only empty strings. This is kReal, but an empty string is
  // NULL only if the statement orders, counts or computes with the column.
  kEmpty,
  // With these, each value has its type of JSON.
  kText,
  kBoolean,
  kJson,
  kMixed,
};

// The files of views store these names.
const char* NameOf(FieldType type);
absl::StatusOr<FieldType> FieldTypeNamed(std::string_view name);

class TopicColumns {
 public:
  // SQLite has at most 2,000 columns.
  static constexpr size_t kFieldsMax = 2000 - kFirstFieldColumn;

  struct Field {
    std::string name;
    // SQLite ignores case, so a name that is taken gets a suffix such as "_2".
    std::string column;
    // Of the sampled values: "integer", "real", "boolean", "text" or "json".
    std::set<std::string> types = {};
    FieldType type = FieldType::kStored;
    // A text that a schema declares as a timestamp.
    bool is_time = false;

    bool is_numeric() const {
      return type == FieldType::kInteger || type == FieldType::kReal ||
             type == FieldType::kEmpty;
    }
    // As SqlValue::OfJson, with the conversions of `type`.
    SqlValue ValueOf(std::string_view json, std::string* buffer) const;
  };

  // Reads the oldest and the newest 1,000 records, shared among the partitions.
  // `schemas` may be null.
  static absl::StatusOr<TopicColumns> Sample(
      const RangeReader::Options& options, const ReadRanges& ranges,
      SchemaCache* schemas, const std::string& topic);

  // The names and types as JSON. Parse also reads a list of names, as kStored.
  std::string Serialize() const;
  static absl::StatusOr<TopicColumns> Parse(const std::string& json);

  // Returns the new or known field, or null beyond kFieldsMax.
  Field* Add(const std::string& name, FieldType type = FieldType::kStored);
  // Adds a field of other columns with its type, unless its name is known.
  void AddLike(const Field& other);
  // Returns the index in fields(), or -1.
  int Find(const std::string& name) const {
    const auto found = indexes_.find(name);
    return found == indexes_.end() ? -1 : found->second;
  }
  const std::vector<Field>& fields() const { return fields_; }
  // What the sample has found: whether values have a frame, the codec of the
  // newest schema or null, and why a frame could not be decoded.
  bool framed() const { return framed_; }
  const schema::ValueCodec* codec() const { return codec_; }
  const absl::Status& undecodable() const { return undecodable_; }
  // The names of all columns, in the order of RecordColumn.
  std::vector<std::string> Names() const;
  std::string Declaration() const;
  // Adds a watch for each column, in the order of Names.
  std::vector<ValueWatch*> AddWatches(const std::string& topic,
                                      ValueChecks& checks) const;

 private:
  void AddFieldsOf(std::string_view value);
  // The codecs of sampled records, newest schema first.
  using Codecs = std::map<std::pair<int32_t, std::string>,
                          const schema::ValueCodec*, std::greater<>>;
  void AddRecord(const record::RecordView& record, SchemaCache* schemas,
                 Codecs& codecs);
  absl::Status AddDeclared(SchemaCache& schemas, const std::string& topic,
                           const Codecs& sampled);

  bool framed_ = false;
  const schema::ValueCodec* codec_ = nullptr;
  absl::Status undecodable_;
  std::vector<Field> fields_;
  absl::flat_hash_map<std::string, int> indexes_;
  // The columns in lower case.
  std::set<std::string> taken_{std::begin(kRecordColumnNames),
                               std::end(kRecordColumnNames)};
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_TOPIC_COLUMNS_H_
