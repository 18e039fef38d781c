// PartEncoder: encodes the keys or the values of records from JSON, with one
// registered schema.
//
// `produce --schema` and the console use it. The result has Confluent's frame.
// Use an object and its copies on one thread.
#ifndef BARNABAS_TOOLS_CLI_RECORDS_PART_ENCODER_H_
#define BARNABAS_TOOLS_CLI_RECORDS_PART_ENCODER_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/schema_admin.h"
#include "metadata/schema/parsed_schema.h"
#include "tools/cli/formats/record_format.h"
#include "tools/cli/records/schema_cache.h"

namespace barnabas::cli {

class PartEncoder {
 public:
  // `version` is -1 for the latest one. `message` names a Protobuf message, and
  // is empty for the first one.
  static absl::StatusOr<PartEncoder> Load(client::SchemaAdmin& admin,
                                          SchemaCache::Part part,
                                          const std::string& subject,
                                          int32_t version,
                                          const std::string& message);

  const v1::SchemaVersion& version() const { return schema_->version; }
  const schema::ValueCodec& codec() const { return *codec_; }

  // Replaces the JSON in the key or value, unless that part is absent.
  absl::Status Encode(FormatRecord* record) const;

 private:
  PartEncoder() = default;

  bool is_key_ = false;
  std::shared_ptr<const SchemaCache::Registered> schema_;
  // It belongs to `schema_`.
  const schema::ValueCodec* codec_ = nullptr;
  std::string frame_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_RECORDS_PART_ENCODER_H_
