// TopicRules: finds the records that a topic would refuse, without sending
// them.
//
// It applies the broker's own rules (storage/log/append_rules.h) with the
// settings that the topic had at the time of Load. A rule whose setting cannot
// be read accepts all records, and the broker decides.
#ifndef BARNABAS_TOOLS_CLI_DATA_TOPIC_RULES_H_
#define BARNABAS_TOOLS_CLI_DATA_TOPIC_RULES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/producer/producer_record.h"
#include "storage/log/log_config.h"
#include "storage/record/batch_header.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

class TopicRules {
 public:
  // A missing topic gets the defaults of the cluster. `codec` is the codec of
  // the producer. The session must outlive the result.
  static absl::StatusOr<TopicRules> Load(Session& session,
                                         const std::string& topic,
                                         record::Codec codec);

  // Returns UNKNOWN_PARTITION, INVALID_RECORD, INVALID_TIMESTAMP or
  // BATCH_TOO_LARGE if the topic would refuse the record. Warns if the answer
  // depends on a setting that could not be read.
  absl::Status Check(const client::ProducerRecord& record);

  // False if the topic is missing and the defaults could not be read. Load then
  // finds more rules after the topic has been created.
  bool known() const { return partitions_.has_value(); }

 private:
  TopicRules(Session* session, record::Codec codec);

  void ApplySetting(const std::string& key, const std::string& value);
  void WarnIfUnchecked(const client::ProducerRecord& record);
  absl::Status CheckSize(const client::ProducerRecord& record) const;

  Session* session_;
  record::Codec codec_;

  std::optional<int64_t> partitions_;
  log::LogConfig config_;
  std::string schema_validation_;
  // The warning about unreadable settings, until it is printed despite -q.
  std::string unchecked_;
  bool seen_key_ = false;
  bool seen_no_key_ = false;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_TOPIC_RULES_H_
