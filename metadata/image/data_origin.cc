#include "metadata/image/data_origin.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::image {
namespace {

std::string FirstStartOf(const ClusterImage& image) {
  return image.first_start_id().IsNil() ? ""
                                        : image.first_start_id().ToString();
}

std::string FirstStartText(const std::string& id) {
  return id.empty() ? "a first start without an id" : "first start " + id;
}

absl::Status AnotherFirstStart(const ClusterImage& image,
                               const internal::v1::DataOrigin& origin) {
  return MakeError(
      ErrorCode::kInconsistentClusterId,
      absl::StrCat("the data of this broker belongs to ",
                   FirstStartText(origin.first_start_id()), " of cluster ",
                   image.cluster_id().ToString(),
                   ", but the controllers belong to ",
                   FirstStartText(FirstStartOf(image)),
                   " and do not know its topics; no partition was changed"),
      "start the controllers with their earlier data directories, or give this "
      "broker an empty one; if these directories are lost, start the "
      "controllers with empty ones and run barnabas quorum recover");
}

}  // namespace

absl::Status CheckFirstStartId(const ClusterImage& image,
                               const internal::v1::DataOrigin& origin) {
  if (image.first_start_id().IsNil() || origin.first_start_id().empty() ||
      origin.first_start_id() == FirstStartOf(image)) {
    return absl::OkStatus();
  }
  return AnotherFirstStart(image, origin);
}

absl::Status CheckDataOrigin(const ClusterImage& image, BrokerId broker,
                             const internal::v1::DataOrigin& origin) {
  if (image.first_start_id().IsNil() == origin.first_start_id().empty()) {
    return CheckFirstStartId(image, origin);
  }
  const BrokerState* const known = image.FindBroker(broker);
  const bool registered =
      known != nullptr && known->directory.ToString() == origin.directory_id();
  if (registered || !origin.has_partitions()) return absl::OkStatus();
  return AnotherFirstStart(image, origin);
}

}  // namespace barnabas::image
