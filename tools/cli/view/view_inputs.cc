#include "tools/cli/view/view_inputs.h"

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/records/record_decoder.h"

namespace barnabas::cli {
namespace {

// The topic may no longer have the records, but the table has their values.
absl::Status AddLatestColumn(Database& database, const std::string& table,
                             const TopicColumns::Field& field,
                             SchemaCache* schemas) {
  RETURN_IF_ERROR(database.Execute(absl::StrFormat(
      "ALTER TABLE %s ADD COLUMN %s", table, SqlName(field.column))));
  ASSIGN_OR_RETURN(Statement update,
                   database.Prepare(absl::StrFormat(
                       "UPDATE %s SET %s = ? WHERE _key = ? AND _partition = ?",
                       table, SqlName(field.column))));
  ASSIGN_OR_RETURN(
      Statement row,
      database.Prepare("SELECT _value, _key, _partition, _headers FROM " +
                       table));
  return row.ForEachRow([&]() -> absl::Status {
    record::RecordView record;
    record.value = row[0].bytes;
    std::string object;
    if (schemas != nullptr) {
      if (row[3].bytes.find(record::kValueSchemaHeader) !=
          std::string_view::npos)
        return MakeError(ErrorCode::kUnsupportedFeature,
                         absl::StrCat("the field ", field.name,
                                      " cannot be added to latest, because its "
                                      "records name their schemas in headers"),
                         "run the view with --rebuild");
      RETURN_IF_ERROR(schemas->Fetch({record}, SchemaCache::Part::kValue));
      const auto opened =
          schemas->Decode(record, SchemaCache::Part::kValue, &object);
      if (opened.ok()) record.value = opened->payload;
    }
    std::string_view found;
    const absl::Status decoded = DecodeFields(
        *record.value, [&](const std::string& name, std::string_view json) {
          if (name == field.name) found = json;
        });
    if (!decoded.ok() || found.empty()) return absl::OkStatus();
    std::string buffer;
    return update.Run({field.ValueOf(found, &buffer), row[1], row[2]});
  });
}

// Returns new samples of the topics in `inputs` that can still be read.
absl::StatusOr<ViewInputs> SampleAgain(const TopicCatalog::Options& options,
                                       const ViewInputs& inputs) {
  ViewInputs samples;
  ASSIGN_OR_RETURN(const auto database, Database::Open(""));
  ASSIGN_OR_RETURN(const auto catalog,
                   TopicCatalog::Open(database.get(), options));
  for (const auto& [topic, columns] : inputs) {
    std::string name = topic;
    for (const auto& [alias, aliased] : options.choices.aliases) {
      if (aliased == topic) name = alias;
    }
    const absl::StatusOr<TopicTables*> sampled = catalog->Find(name);
    // Preparing the statements reports this if they still read the topic.
    if (CodeOf(sampled.status()) == ErrorCode::kUnknownTopic ||
        absl::IsPermissionDenied(sampled.status()))
      continue;
    RETURN_IF_ERROR(sampled.status());
    samples[topic] = (*sampled)->columns();
  }
  return samples;
}

}  // namespace

absl::StatusOr<ViewInputs> LoadInputs(Database& database) {
  ASSIGN_OR_RETURN(const auto rows,
                   database.Query("SELECT topic, fields FROM _view_topics"));
  ViewInputs inputs;
  for (const auto& row : rows) {
    ASSIGN_OR_RETURN(inputs[row[0]], TopicColumns::Parse(row[1]));
  }
  return inputs;
}

absl::StatusOr<ViewInputs> WithNewFields(TopicCatalog::Options options,
                                         const ViewDefinition& definition) {
  ViewInputs inputs = std::exchange(options.columns, {});
  const std::string statements = CanonicalSql(definition.Text());
  const auto is_named = [&](const std::string& name) {
    return absl::StrContains(statements, CanonicalSql(SqlName(name)));
  };
  ASSIGN_OR_RETURN(const ViewInputs samples, SampleAgain(options, inputs));
  for (const auto& [topic, sample] : samples) {
    for (const auto& field : sample.fields()) {
      // Other fields would change what SELECT * means.
      if (is_named(field.column)) inputs[topic].AddLike(field);
    }
  }
  return inputs;
}

absl::StatusOr<ViewInputs> InputsForRebuild(
    const TopicCatalog::Options& options) {
  ASSIGN_OR_RETURN(ViewInputs samples,
                   SampleAgain(options, options.earlier_columns));
  for (auto& [topic, sample] : samples) {
    for (const auto& earlier : options.earlier_columns.at(topic).fields()) {
      if (earlier.type != FieldType::kInteger &&
          earlier.type != FieldType::kReal)
        continue;
      TopicColumns::Field* const field = sample.Add(earlier.name, earlier.type);
      if (field != nullptr &&
          (field->type == FieldType::kText || field->type == FieldType::kMixed))
        field->type = earlier.type;
    }
  }
  return samples;
}

absl::Status StoreInput(Database& database, const TopicTables& input) {
  const std::string latest = "_latest_" + input.topic();
  ASSIGN_OR_RETURN(
      const auto kept,
      database.Query("SELECT 1 FROM sqlite_master m, pragma_table_info(m.name, "
                     "'main') WHERE m.name = ?",
                     {SqlValue::Text(latest)}));
  const auto& fields = input.columns().fields();
  for (size_t i = 0; !kept.empty() && i < fields.size(); ++i) {
    if (kFirstFieldColumn + i >= kept.size())
      RETURN_IF_ERROR(AddLatestColumn(database, "main." + SqlName(latest),
                                      fields[i], input.schemas()));
  }
  return database
      .Query("REPLACE INTO _view_topics VALUES(?, ?, ?)",
             {SqlValue::Text(input.topic()), SqlValue::Text(input.extent().id),
              SqlValue::Text(input.columns().Serialize())})
      .status();
}

}  // namespace barnabas::cli
