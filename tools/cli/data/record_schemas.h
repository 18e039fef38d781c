// Converts records between JSON and their schemas, for `produce --schema` and
// `consume --decode`.
#ifndef BARNABAS_TOOLS_CLI_DATA_RECORD_SCHEMAS_H_
#define BARNABAS_TOOLS_CLI_DATA_RECORD_SCHEMAS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/consumer/consumer.h"
#include "tools/cli/data/schema_columns.h"
#include "tools/cli/formats/record_format.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/records/part_encoder.h"
#include "tools/cli/records/schema_cache.h"
#include "tools/cli/schema/schema_files.h"

namespace barnabas::cli {

struct EncodeFlags {
  // "[SUBJECT:]VERSION", or empty.
  std::string schema;
  std::string key_schema;
  std::string message;
  std::string key_message;
};
void AddEncodeFlags(EncodeFlags* flags, std::vector<Flag>* table);

class RecordEncoder {
 public:
  // Without flags, it connects to nothing and changes no record.
  absl::Status Load(Session& session, const std::string& topic,
                    const EncodeFlags& flags, bool csv);
  // Whether the record is an empty line between lines of JSON.
  bool Skips(const FormatRecord& record) const;
  absl::Status Encode(FormatRecord* record) const;

 private:
  std::optional<PartEncoder> key_;
  std::optional<PartEncoder> value_;
  bool csv_ = false;
  // It is null if the values need neither a conversion nor a check.
  std::shared_ptr<SchemaColumns> columns_;
};

struct DecodeFlags {
  bool decode = false;
  SchemaFileFlags file;
  std::string message;
};
void AddDecodeFlags(DecodeFlags* flags, std::vector<Flag>* table);

class ConsumeDecoder {
 public:
  ConsumeDecoder(Session* session, const client::ClientOptions& options)
      : session_(*session), schemas_(options) {}

  absl::Status Configure(const DecodeFlags& flags, bool commits);
  // Call it before the records of a batch.
  absl::Status Prepare(const client::ConsumedRecords& batch);
  // Returns the record with JSON as its key and value, until the next call.
  // What cannot be decoded stays as it is.
  record::RecordView Decode(const client::ConsumedRecords& batch,
                            const record::RecordView& stored) {
    return decodes_ ? DecodeParts(batch, stored) : stored;
  }
  // Returns an error with the number of records that could not be decoded.
  absl::Status Verdict() const;

 private:
  record::RecordView DecodeParts(const client::ConsumedRecords& batch,
                                 record::RecordView record);
  absl::StatusOr<std::string_view> DecodeValue(
      const record::RecordView& record);

  Session& session_;
  SchemaCache schemas_;
  bool decodes_ = false;
  bool suggests_ = false;
  // With --schema-file.
  std::unique_ptr<schema::ParsedSchema> file_;
  const schema::ValueCodec* file_codec_ = nullptr;

  std::string key_;
  std::string value_;
  int64_t failures_ = 0;
  absl::Status first_failure_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_RECORD_SCHEMAS_H_
