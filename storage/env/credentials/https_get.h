// Fetches a small document over HTTPS, with libevent.
//
// It checks the certificate and the host name, follows no redirect and uses no
// proxy. It blocks the calling thread, and the process must ignore SIGPIPE. An
// error names the URL and the cause, and never contains the bearer token.
#ifndef BARNABAS_STORAGE_ENV_CREDENTIALS_HTTPS_GET_H_
#define BARNABAS_STORAGE_ENV_CREDENTIALS_HTTPS_GET_H_

#include <atomic>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/units.h"

namespace barnabas::credentials {

struct HttpsRequest {
  std::string url = {};
  // The CAs of the system if empty.
  std::string ca_file = {};
  // If set, its content is sent as a bearer token.
  std::string bearer_file = {};
  // For each address of the host. At most four are tried.
  absl::Duration timeout = absl::Seconds(5);
  // Setting it ends the call, but does not interrupt the resolver. May be null.
  const std::atomic<bool>* cancelled = nullptr;
  // "USER:PASSWORD", if the server needs them.
  std::string basic = {};
  // Whether the URL may begin with http://.
  bool permits_http = false;
  int64_t body_bytes_max = kMiB;
  // If set, the request is a POST with this URL-encoded body.
  std::string form = {};
};

struct HttpsResponse {
  int status = 0;
  std::string body;
};

// Initialises libevent. Call it before starting a thread that calls HttpsGet.
void PrepareHttpsGet();

// Returns a response with any status.
absl::StatusOr<HttpsResponse> HttpsFetch(const HttpsRequest& request);
// Returns the body of a response with status 200.
absl::StatusOr<std::string> HttpsGet(const HttpsRequest& request);

}  // namespace barnabas::credentials

#endif  // BARNABAS_STORAGE_ENV_CREDENTIALS_HTTPS_GET_H_
