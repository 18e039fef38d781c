// BucketAddress: where the requests for the objects of a store go.
//
// Without an endpoint, the bucket is at AWS and is a part of the host name.
// With an endpoint, it is the first part of the path. remote.addressing can
// choose either form. Errors are INVALID_NODE_FILE.
#ifndef BARNABAS_STORAGE_OBJECT_BUCKET_ADDRESS_H_
#define BARNABAS_STORAGE_OBJECT_BUCKET_ADDRESS_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/object/http_client.h"

namespace barnabas::object {

struct BucketAddress {
  // `url` is "s3://BUCKET" or "s3://BUCKET/PREFIX". Either `endpoint` or
  // `region` may be empty.
  static absl::StatusOr<BucketAddress> Parse(std::string_view url,
                                             std::string_view endpoint,
                                             std::string_view region,
                                             std::string_view addressing = "");

  std::string bucket;
  // It is empty or ends with '/'.
  std::string prefix;
  std::string region;
  std::string origin;
  // "/BUCKET", or empty if the origin names the bucket.
  std::string path;
};

// Returns the host name of a service of AWS.
std::string AwsHost(const std::string& service, const std::string& region);

// Returns a GET of an http or https URL. An error names `setting`, but not the
// URL, which may have a password.
absl::StatusOr<HttpRequest> RequestFor(std::string_view url,
                                       const std::string& setting);

// Parses remote.proxy, which may be empty. An error does not repeat it.
absl::StatusOr<HttpProxy> ParseProxy(std::string_view url);

}  // namespace barnabas::object

#endif  // BARNABAS_STORAGE_OBJECT_BUCKET_ADDRESS_H_
