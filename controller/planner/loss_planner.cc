#include "controller/planner/loss_planner.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "controller/planner/item_error.h"
#include "metadata/image/features.h"
#include "metadata/view/health_view.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {

void PlanReportedLosses(const PlanContext& context, BrokerId broker,
                        const internal::v1::BrokerHeartbeat& heartbeat,
                        Records& records) {
  if (heartbeat.losses().empty()) return;
  std::set<std::pair<std::string, std::string>> stored;
  for (const auto& loss : context.image.reported_losses())
    stored.emplace(loss.subject(), loss.message());
  for (internal::v1::LossReportRecord loss : heartbeat.losses()) {
    const std::string sender = "broker " + broker.ToString();
    if (loss.subject().empty()) loss.set_subject(sender);
    if (stored.size() >= kReportedLossesMax &&
        !stored.contains({loss.subject(), loss.message()})) {
      loss.set_subject(sender);
      loss.set_message("it has found more losses than are listed");
      loss.set_hint("read its log");
    }
    if (!stored.emplace(loss.subject(), loss.message()).second) continue;
    loss.set_time_ms(context.now_ms);
    *records.emplace_back().mutable_loss_report() = std::move(loss);
  }
}

absl::StatusOr<command::Planned<v1::ConfirmLossesResponse>> PlanConfirmLosses(
    const PlanContext& context, const v1::ConfirmLossesRequest& request) {
  RETURN_IF_ERROR(image::RequireLevel(context.image, image::kSafeguardsLevel,
                                      "confirming a loss"));
  if (request.all() != request.subjects().empty()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "exactly one of `subjects` and `all` must be set",
                     "barnabas cluster health shows the subjects");
  }
  if (!request.all())
    RETURN_IF_ERROR(CheckItemCount("subjects", request.subjects_size()));
  std::map<std::string, int32_t> counts;
  for (const std::string& subject : request.subjects()) counts[subject] = 0;
  v1::ConfirmLossesResponse response;
  const auto try_confirm = [&](const std::string& subject, int64_t time_ms) {
    if (!request.all() && !counts.contains(subject)) return false;
    if (request.has_until_ms() && time_ms > request.until_ms()) return false;
    ++counts[subject];
    response.set_newest_ms(std::max(response.newest_ms(), time_ms));
    return true;
  };
  Records records;
  context.image.ForEachTopic([&](const image::TopicState& topic) {
    int32_t index = 0;
    for (const image::PartitionState& partition : topic.partitions) {
      const TopicPartition key{topic.id, PartitionIndex(index++)};
      image::RecordLoss loss = partition.loss;
      if (!view::IsReported(loss, context.now_ms) ||
          !try_confirm("topic " + topic.name, loss.time_ms))
        continue;
      loss.report = internal::v1::RecordLoss::REPORT_CONFIRMED;
      loss.WriteTo(AddPartitionChange(key, records)->mutable_loss());
    }
  });
  for (internal::v1::LossReportRecord loss : context.image.reported_losses()) {
    if (!try_confirm(loss.subject(), loss.time_ms())) continue;
    loss.set_confirmed(true);
    *records.emplace_back().mutable_loss_report() = std::move(loss);
  }
  for (const auto& [subject, count] : counts) {
    v1::ConfirmedLosses* const result = response.add_results();
    result->set_subject(subject);
    result->set_losses(count);
    if (count > 0) continue;
    *result->mutable_error() = ToProto(MakeError(
        ErrorCode::kNothingToChange,
        "no loss is reported for \"" + subject + "\"",
        "barnabas cluster health shows the subjects, such as 'topic orders'"));
  }
  return FinishPlan(context, request.validate_only(), std::move(records),
                    std::move(response));
}

}  // namespace barnabas::planner
