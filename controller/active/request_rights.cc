#include "controller/active/request_rights.h"

#include "absl/status/status.h"

namespace barnabas::active {

absl::Status CheckItem(const planner::PlanContext& context,
                       const v1::CreateTopic& item) {
  return access::CheckOrCluster(context.image.rules(), context.caller,
                                v1::OPERATION_CREATE,
                                access::Topic(item.name()));
}

absl::Status CheckItem(const planner::PlanContext& context,
                       const v1::AlterTopic& item) {
  return access::Check(context.image.rules(), context.caller,
                       v1::OPERATION_ALTER_CONFIGS, access::Topic(item.name()));
}

absl::Status CheckItem(const planner::PlanContext& context,
                       const v1::AddPartitions& item) {
  return access::Check(context.image.rules(), context.caller,
                       v1::OPERATION_ALTER, access::Topic(item.name()));
}

absl::Status CheckItem(const planner::PlanContext& context,
                       const v1::DeleteTopic& item) {
  if (access::Decide(context.image.rules(), context.caller,
                     v1::OPERATION_DELETE, access::Cluster())
          .allowed)
    return absl::OkStatus();
  return view::CheckTopic(context.image, context.caller, v1::OPERATION_DELETE,
                          item.topic());
}

absl::Status CheckItem(const planner::PlanContext& context,
                       const v1::AlterConfig& item) {
  absl::Status allowed = access::Check(context.image.rules(), context.caller,
                                       v1::OPERATION_ALTER_CONFIGS,
                                       view::ResourceOf(item.scope()));
  // Brokers write the dead letters with their own rights.
  for (const v1::SettingValue& setting : item.settings()) {
    if (allowed.ok() && !setting.value().empty() &&
        setting.key() == "errors.deadletterqueue.topic.name")
      allowed =
          access::Check(context.image.rules(), context.caller,
                        v1::OPERATION_WRITE, access::Topic(setting.value()));
  }
  return allowed;
}

}  // namespace barnabas::active
