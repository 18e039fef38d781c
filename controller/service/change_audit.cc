#include "controller/service/change_audit.h"

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "metadata/access/rules.h"
#include "proto/types/schema_names.h"

namespace barnabas::controller {
namespace {

struct AuditedChange {
  std::string operation;
  std::string resource;
  std::string detail;
};

std::string AuditedTopic(const CommittedStep& step, const std::string& id) {
  const TopicId key = TopicId::Parse(id).value_or(TopicId());
  const image::TopicState* topic = step.after.FindTopic(key);
  if (topic == nullptr) topic = step.before.FindTopic(key);
  return "topic/" + (topic == nullptr ? id : topic->name);
}

AuditedChange AuditedSetting(const CommittedStep& step,
                             const internal::v1::ConfigRecord& record) {
  return {"alter-configs",
          record.scope() == "topic"     ? AuditedTopic(step, record.name())
          : record.scope() == "cluster" ? "cluster"
                                        : record.scope() + "/" + record.name(),
          record.has_value() ? record.key() + "=" + record.value()
                             : "reset " + record.key()};
}

AuditedChange AuditedQuota(const internal::v1::QuotaRecord& record) {
  const std::string entity = access::EntityTextOf(
      *access::QuotaKeyFrom(record.entity(), record.key()));
  return {"alter-configs", "quota/" + entity,
          record.has_value()
              ? absl::StrFormat("%s=%.15g", record.key(), record.value())
              : "reset " + record.key()};
}

AuditedChange AuditedSchema(const internal::v1::SchemaRecord& record) {
  if (record.has_settings()) {
    const v1::SchemaSettings& own = record.settings();
    return {
        "alter-configs",
        own.subject().empty() ? "cluster" : "subject/" + own.subject(),
        absl::StrFormat("schema level %s, mode %s", schema::TextOf(own.level()),
                        schema::TextOf(own.mode()))};
  }
  const auto& version = record.has_added()     ? record.added()
                        : record.has_deleted() ? record.deleted()
                                               : record.removed();
  return {record.has_added() ? "write" : "delete",
          "subject/" + version.subject(),
          absl::StrFormat("version %d with id %d%s", version.version(),
                          version.id(),
                          record.has_removed() ? ", permanently" : "")};
}

// The record is valid, because it was replayed.
std::optional<AuditedChange> AuditedRecord(
    const CommittedStep& step, const internal::v1::ClusterRecord& record) {
  using Record = internal::v1::ClusterRecord;
  switch (record.kind_case()) {
    case Record::kTopic:
      return {{"create", "topic/" + record.topic().name(), ""}};
    case Record::kRemoveTopic:
      return {
          {"delete", AuditedTopic(step, record.remove_topic().topic_id()), ""}};
    case Record::kPartition: {
      const std::string& id = record.partition().topic_id();
      if (step.changes.created_topics.contains(*TopicId::Parse(id))) break;
      return {{"alter", AuditedTopic(step, id), "add partitions"}};
    }
    case Record::kPartitionChange:
      return {{"alter",
               AuditedTopic(step, record.partition_change().topic_id()),
               record.partition_change().loss().report() ==
                       internal::v1::RecordLoss::REPORT_CONFIRMED
                   ? "confirm a loss"
                   : "change leaders or replicas"}};
    case Record::kTopicChange: {
      const v1::MirrorTopic& copy = record.topic_change().mirror();
      if (copy.state_version() != step.after.version().value()) break;
      return {{"alter", AuditedTopic(step, record.topic_change().topic_id()),
               v1::MirrorState_Name(copy.state())}};
    }
    case Record::kLossReport:
      return {{"alter", "cluster",
               "confirm a loss of " + record.loss_report().subject()}};
    case Record::kConfig:
      return AuditedSetting(step, record.config());
    case Record::kAcl:
      return {{record.acl().removed() ? "delete" : "create", "acl",
               access::TextOf(*access::AclFrom(record.acl().acl()))}};
    case Record::kScramCredential: {
      const std::string& name = record.scram_credential().user();
      return {{record.scram_credential().verifiers().empty()     ? "delete"
               : step.before.rules().users.Find(name) == nullptr ? "create"
                                                                 : "alter",
               "user/" + name, ""}};
    }
    case Record::kRoleMember:
      return {{"alter", "role/" + record.role_member().role(),
               (record.role_member().removed() ? "remove " : "add ") +
                   record.role_member().member()}};
    case Record::kBlockedUser:
      return {{"alter", "user/" + record.blocked_user().user(),
               record.blocked_user().removed() ? "unblock" : "block"}};
    case Record::kSchema:
      return AuditedSchema(record.schema());
    case Record::kQuota:
      return AuditedQuota(record.quota());
    case Record::kAuthorization:
      if (record.authorization().mode() == v1::AUTHORIZATION_MODE_UNSPECIFIED)
        break;
      return {
          {"alter", "cluster",
           "authorization " + access::TextOf(record.authorization().mode())}};
    case Record::kBrokerChange:
    case Record::kUnregisterBroker:
    case Record::kVoters:
    case Record::kMirror:
    case Record::kFeatureLevel:
      return {{"alter", "cluster", record.ShortDebugString()}};
    case Record::kBootstrap:
      if (record.bootstrap().administrators().empty()) break;
      return {{"alter", "role/admin",
               "begin with authorization on for " +
                   absl::StrJoin(record.bootstrap().administrators(), "; ")}};
    case Record::kRegisterBroker:
    case Record::kProducerIds:
    case Record::kRemotePartition:
    case Record::kRemoteStore:
    case Record::kLeader:
    case Record::kNoOp:
    case Record::KIND_NOT_SET:
      break;
  }
  return std::nullopt;
}

}  // namespace

std::vector<env::AuditLine> AuditLinesOf(const CommittedStep& step) {
  std::vector<env::AuditLine> lines;
  if (step.entry == nullptr) return lines;
  const internal::v1::MetadataEntry& entry = step.entry->entry;
  for (const internal::v1::ClusterRecord& record : entry.records()) {
    if (!entry.has_origin() && !record.has_bootstrap()) continue;
    const std::optional<AuditedChange> change = AuditedRecord(step, record);
    if (!change.has_value()) continue;
    if (!lines.empty() && lines.back().operation == change->operation &&
        lines.back().resource == change->resource &&
        lines.back().detail == change->detail) {
      lines.back().count = lines.back().count.value_or(1) + 1;
      continue;
    }
    lines.push_back({.time = absl::FromUnixMillis(entry.time_ms()),
                     .event = "change",
                     .principal = entry.origin().principal(),
                     .address = entry.origin().host(),
                     .call = entry.origin().call(),
                     .operation = change->operation,
                     .resource = change->resource,
                     .outcome = "applied",
                     .detail = change->detail,
                     .request_id = entry.origin().request_id(),
                     .metadata_version = step.entry->offset.value()});
  }
  return lines;
}

}  // namespace barnabas::controller
