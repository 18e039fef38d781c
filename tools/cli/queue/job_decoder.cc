#include "tools/cli/queue/job_decoder.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/record.h"
#include "tools/cli/queue/job_variables.h"

namespace barnabas::cli {
namespace {

// A worker cannot stop during a call, and the leases of `queue receive` expire.
constexpr absl::Duration kJobSchemaTimeout = absl::Seconds(5);

client::ClientOptions WithJobSchemaTimeout(client::ClientOptions options) {
  options.request_timeout =
      std::min(options.request_timeout, kJobSchemaTimeout);
  return options;
}

bool IsFaultOfRecord(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  return code == ErrorCode::kInvalidRecord ||
         code == ErrorCode::kUnknownSchema || code == ErrorCode::kInvalidSchema;
}

}  // namespace

JobDecoder::JobDecoder(client::ClientOptions options)
    : schemas_(WithJobSchemaTimeout(std::move(options))) {
  schemas_.RequireRights();
}

absl::StatusOr<JobDecoder::Decoded> JobDecoder::Decode(const std::string& topic,
                                                       const v1::Record& job) {
  const HeaderList header_list = HeaderListOf(job);
  std::vector<record::HeaderView> headers;
  for (const auto& [name, value] : header_list)
    headers.push_back({name, value});
  record::RecordView record;
  if (job.has_key()) record.key = job.key();
  if (job.has_value()) record.value = job.value();
  record.headers = headers;

  const absl::MutexLock lock(&mutex_);
  RETURN_IF_ERROR(schemas_.Fetch({record}, SchemaCache::Part::kValue));
  RETURN_IF_ERROR(schemas_.FetchKeys(topic, {record}));
  Decoded decoded;
  std::string buffer;
  const auto value =
      schemas_.Decode(record, SchemaCache::Part::kValue, &buffer);
  if (!value.ok()) {
    decoded.fault = value.status();
  } else if (value->framed) {
    decoded.value = value->payload;
  } else if (job.has_value()) {
    decoded.fault =
        MakeError(ErrorCode::kInvalidRecord, "the value has no schema id",
                  "produce it with a schema, or leave out --decode");
  }
  const auto key = schemas_.DecodeKey(topic, record, &buffer);
  if (!key.ok() && !IsFaultOfRecord(key.status())) return key.status();
  if (!key.ok()) decoded.fault.Update(WithContext(key.status(), "key"));
  if (key.ok() && key->framed) decoded.key = key->payload;
  return decoded;
}

}  // namespace barnabas::cli
