#include "broker/requests/topic_lookup.h"

#include <glog/logging.h>

#include <numeric>
#include <string>

#include "absl/strings/str_cat.h"
#include "broker/requests/broker_context.h"
#include "broker/transaction/transaction_records.h"
#include "metadata/view/topic_access.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

absl::Status CheckStarted(const image::ClusterImage& image) {
  if (image.version() >= LogIndex(0)) return absl::OkStatus();
  return MakeError(ErrorCode::kBrokerNotAvailable,
                   "the broker is starting and has no metadata yet",
                   "try again in a moment; empty nodes wait for barnabas "
                   "quorum begin or barnabas cluster restore");
}

absl::Status Authorize(const access::Caller& caller, v1::Operation operation,
                       const image::ClusterImage& image,
                       const access::Resource& resource) {
  RETURN_IF_ERROR(CheckStarted(image));
  return access::Check(image.rules(), caller, operation, resource);
}

absl::Status AuthorizeTransaction(const access::Caller& caller,
                                  const image::ClusterImage& image,
                                  const std::string& id) {
  if (id.empty()) return absl::OkStatus();
  if (!id.starts_with(kRelayIdPrefix))
    return Authorize(caller, v1::OPERATION_WRITE, image,
                     access::TransactionalId(id));
  // Below level 10, brokers use them on the client listeners.
  if (caller.listener == kPeerListener ||
      image.rules().mode == v1::AUTHORIZATION_MODE_OFF)
    return CheckStarted(image);
  return transaction::CheckNotReserved(id);
}

absl::StatusOr<const image::TopicState*> FindTopic(
    const access::Caller& caller, v1::Operation operation,
    const image::ClusterImage& image, const v1::TopicRef& topic) {
  RETURN_IF_ERROR(CheckStarted(image));
  RETURN_IF_ERROR(view::CheckTopic(image, caller, operation, topic));
  return view::ResolveTopic(image, topic);
}

absl::StatusOr<std::vector<int32_t>> NamedPartitions(
    absl::Span<const int32_t> named, const image::TopicState& topic) {
  if (named.size() > static_cast<size_t>(kPartitionsPerTopicMax)) {
    return MakeError(
        ErrorCode::kLimitExceeded,
        absl::StrCat("the request names ", named.size(),
                     " partitions; the limit is ", kPartitionsPerTopicMax),
        "name each partition once");
  }
  std::vector<int32_t> wanted(named.begin(), named.end());
  if (wanted.empty()) {
    wanted.resize(topic.partitions.size());
    std::iota(wanted.begin(), wanted.end(), 0);
  }
  return wanted;
}

absl::StatusOr<std::shared_ptr<Partition>> FindPartition(
    const PartitionTable& table, const image::ClusterImage& image,
    const image::TopicState& topic, int32_t partition) {
  const int32_t count = static_cast<int32_t>(topic.partitions.size());
  if (partition < 0 || partition >= count) {
    return MakeError(
        ErrorCode::kUnknownPartition,
        absl::StrCat("topic ", topic.name, " has no partition ", partition,
                     "; its ", count, " partitions are numbered from 0"),
        absl::StrCat("`barnabas topic describe ", topic.name, " -p`"));
  }
  std::shared_ptr<Partition> found =
      table.Find({topic.id, PartitionIndex(partition)});
  if (found != nullptr) return found;
  const image::PartitionState& state = topic.partitions[partition];
  return NotLedHere(table.LeadershipOf(image, state), PartitionIndex(partition),
                    topic.name);
}

v1::Operation DeclaredOperation(const google::protobuf::Descriptor* request) {
  const auto* const service = request->file()->service(0);
  for (int i = 0; i < service->method_count(); ++i) {
    if (service->method(i)->input_type() == request)
      return service->method(i)->options().GetExtension(v1::right).operation();
  }
  LOG(FATAL) << "each request has a method in its file";
}

}  // namespace barnabas::broker
