// Signs requests to S3 with AWS Signature Version 4.
//
// The signer of libcurl 7.88 omits a header that S3 requires, and does not sort
// the query.
#ifndef BARNABAS_STORAGE_OBJECT_SIGNATURE_H_
#define BARNABAS_STORAGE_OBJECT_SIGNATURE_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "storage/object/http_client.h"

namespace barnabas::object {

struct AccessKey {
  std::string id;
  std::string secret;
  // Only temporary keys have these.
  std::string token = {};
  absl::Time expires = absl::InfiniteFuture();
};

// Both return the canonical form, which the signature needs.
std::string EncodePath(std::string_view path);
std::string EncodeQuery(const std::map<std::string, std::string>& parameters);

// Adds the headers of the signature, which covers all headers. It does not
// cover a body, because SHA-256 would cost more than the rest of an upload.
HttpRequest Sign(HttpRequest request, const AccessKey& key,
                 const std::string& region, absl::Time now);

}  // namespace barnabas::object

#endif  // BARNABAS_STORAGE_OBJECT_SIGNATURE_H_
