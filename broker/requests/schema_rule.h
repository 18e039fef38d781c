// SchemaRule: checks that records name a schema of their topic, for the setting
// schema.validation.
//
// It checks ids and GUIDs, not payloads. An absent key or value passes. An
// object serves one batch, on one thread.
#ifndef BARNABAS_BROKER_REQUESTS_SCHEMA_RULE_H_
#define BARNABAS_BROKER_REQUESTS_SCHEMA_RULE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "barnabas/v1/record.pb.h"
#include "broker/partition/partition_settings.h"
#include "metadata/image/cluster_image.h"
#include "storage/record/batch_header.h"
#include "storage/record/record.h"

namespace barnabas::broker {

class SchemaRule {
 public:
  // `subjects` must outlive this object.
  SchemaRule(image::ClusterImage image, const SchemaSubjects& subjects);

  bool AcceptsAll(const v1::RecordBatch& records);
  // Takes a batch whose structure has been checked. Returns INVALID_RECORD with
  // the refused records.
  absl::Status Check(const record::BatchHeader& header,
                     absl::Span<const std::string_view> slices);
  // Whether newer metadata might have accepted a refused record.
  bool lacks_schema() const { return lacks_schema_; }

 private:
  struct Part {
    const char* name;
    std::string_view header;
    const std::vector<std::string>& subjects;
    // The frames that have passed, and the id of the last one.
    absl::flat_hash_set<std::string> accepted = {};
    std::optional<int32_t> last_id = std::nullopt;
  };
  using Bytes = std::optional<std::string_view>;
  using Headers = absl::Span<const record::HeaderView>;

  bool Accepts(Part& part, const Bytes& bytes, Headers headers);
  bool IsRegistered(Part& part, std::string_view bytes, Headers headers);
  static std::string CauseOf(const Part& part, std::string_view bytes,
                             Headers headers);

  const image::ClusterImage image_;
  Part key_;
  Part value_;
  bool lacks_schema_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_SCHEMA_RULE_H_
