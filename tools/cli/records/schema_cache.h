// SchemaCache: the schemas that records name, fetched from the registry.
//
// Call Fetch with a group of records, and then decode them. Open and Decode
// make no calls. JSON behind a frame is decoded even if its id is unknown. Use
// an object on one thread.
//
// Use FetchKeys and DecodeKey for keys. Many keys are binary numbers, and a
// number of 8 bytes from 2^24 on begins like a frame. A key therefore stays as
// stored, without an error, if its id is not in the subjects of its topic and
// it has exactly 8 bytes or does not decode. These subjects are TOPIC-key and
// those of the setting schema.subjects. A dead letter also has the subjects of
// its original topic.
#ifndef BARNABAS_TOOLS_CLI_RECORDS_SCHEMA_CACHE_H_
#define BARNABAS_TOOLS_CLI_RECORDS_SCHEMA_CACHE_H_

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "client/admin/schema_admin.h"
#include "metadata/schema/parsed_schema.h"
#include "storage/env/system_clock.h"
#include "storage/record/schema_frame.h"

namespace barnabas::cli {

class SchemaCache {
 public:
  enum class Part { kKey, kValue };

  struct Registered {
    // It has the type, but not the text.
    v1::SchemaVersion version;
    std::unique_ptr<schema::ParsedSchema> parsed;
  };
  // The pointers are valid as long as the cache. Both are null for JSON with an
  // unknown id, and for bytes without a frame.
  struct Opened {
    bool framed = false;
    std::string_view payload = {};
    const Registered* schema = nullptr;
    const schema::ValueCodec* codec = nullptr;
  };

  // It connects when a record has a frame.
  explicit SchemaCache(client::ClientOptions options)
      : options_(std::move(options)) {}

  // For readers that store their position, and would never see a record again.
  // Fetch then also fails if the caller may not read the schema of a value.
  void RequireRights() { requires_rights_ = true; }

  // Fails if the registry does not answer. Decoding then gives that error.
  absl::Status Fetch(absl::Span<const record::RecordView> records, Part part);
  // Like Fetch for keys, but it also fetches the subjects that DecodeKey needs
  // for keys of 8 bytes.
  absl::Status FetchKeys(const std::string& topic,
                         absl::Span<const record::RecordView> records);
  // Returns the newest versions of a subject, newest first. There are none if
  // the subject is missing or hidden.
  absl::StatusOr<std::vector<const Registered*>> FetchVersions(
      const std::string& subject, size_t count_max);

  absl::StatusOr<Opened> Open(const record::RecordView& record, Part part);
  // Like Open, but a framed `payload` is JSON, which `buffer` may hold.
  absl::StatusOr<Opened> Decode(const record::RecordView& record, Part part,
                                std::string* buffer);
  // Like Decode, but a key that stays as stored is not `framed`. It may fetch
  // the subjects of the topic.
  absl::StatusOr<Opened> DecodeKey(const std::string& topic,
                                   const record::RecordView& record,
                                   std::string* buffer);
  // Returns the id or GUID of the first schema that Open or Decode has lacked
  // since the last call, or "".
  std::string TakeMissing() { return std::exchange(missing_, {}); }

 private:
  using Names = std::set<std::string>;

  // The schemas that the keys of one topic may have.
  struct KeySchemas {
    Names names;
    // Whether the last listing has included the setting schema.subjects.
    bool complete = false;
    // The listing is outdated after this time, or if `known_` has grown.
    absl::Duration end;
    size_t known_count = 0;
    absl::Status failure;
  };

  // Whether the key has a registered schema of its topic.
  absl::StatusOr<bool> HasOwnKeySchema(const std::string& topic,
                                       const record::RecordView& record);
  absl::StatusOr<bool> IsKeySchema(const std::string& topic,
                                   const std::string& name);
  absl::Status AddNames(const std::string& subject, Names* names);
  absl::StatusOr<std::vector<std::string>> FetchFurtherSubjects(
      const std::string& topic);
  absl::Status FetchNames(Names names, bool strict);
  absl::Status FetchName(const std::string& name);
  absl::StatusOr<std::vector<v1::SchemaVersion>> List(
      const std::string& subject, bool deleted);
  absl::StatusOr<client::SchemaAdmin*> Admin();
  const Registered* Find(std::string_view name);

  const client::ClientOptions options_;
  const env::SystemClock clock_;

  std::unique_ptr<client::SchemaAdmin> admin_;
  // By SchemaFrame::name. Most records have the schema of the one before.
  std::map<std::string, Registered, std::less<>> known_;
  const decltype(known_)::value_type* last_ = nullptr;
  size_t bytes_ = 0;
  bool requires_rights_ = false;
  std::string missing_;
  // Failures are kept for a short time, because an import can add an old id.
  std::map<std::string, absl::Status, std::less<>> failures_;
  absl::Status outage_;
  absl::Duration failures_end_;
  // By topic.
  std::map<std::string, KeySchemas> key_schemas_;
};

// Fetches a schema with its imports, and parses it.
absl::StatusOr<SchemaCache::Registered> FetchSchema(
    client::SchemaAdmin& admin, v1::GetSchemaRequest request,
    size_t* bytes = nullptr);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_RECORDS_SCHEMA_CACHE_H_
