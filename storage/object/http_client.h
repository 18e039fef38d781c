// HttpClient: sends many HTTP requests at once, and reuses its connections.
//
// Any thread may call Send. The callback runs once on the client's thread,
// unless the client is destroyed first. It gets a response with any status, or
// REMOTE_UNAVAILABLE with the cause. The callers limit the number of requests.
//
// The client checks certificates and host names, and follows no redirect. It
// ignores the proxy variables of the environment. The process must ignore
// SIGPIPE.
#ifndef BARNABAS_STORAGE_OBJECT_HTTP_CLIENT_H_
#define BARNABAS_STORAGE_OBJECT_HTTP_CLIENT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/units.h"

namespace barnabas::object {

// The names are in lower case.
using HttpHeaders = std::map<std::string, std::string>;

struct HttpRequest {
  std::string method = "GET";
  // As in "https://host:port".
  std::string origin = {};
  // Both are already encoded.
  std::string path = "/";
  std::string query = {};
  HttpHeaders headers = {};
  // May be null.
  std::shared_ptr<const std::string> body = nullptr;
  int64_t response_bytes_max = 64 * kKiB;
  // It is true for the local services that provide keys.
  bool bypasses_proxy = false;
};

struct HttpResponse {
  int status = 0;
  std::string body = {};
  HttpHeaders headers = {};
  // The proxy that may have answered in place of the server, or empty.
  std::string proxy = {};
};

class HttpClient {
 public:
  using Answered = std::function<void(absl::StatusOr<HttpResponse>)>;

  virtual ~HttpClient() = default;
  virtual void Send(HttpRequest request, Answered done) = 0;
};

struct HttpProxy {
  // As in "http://host:port". Without it, no proxy is used.
  std::string origin = {};
  // "USER:PASSWORD" with percent-encoding, or empty.
  std::string login = {};
};

struct HttpOptions {
  // The CAs of the system if empty.
  std::string ca_file = {};
  // How long connecting may take, and how long a transfer may stay below 1 KiB
  // a second. It counts in whole seconds.
  absl::Duration patience = absl::Seconds(15);
  HttpProxy proxy = {};
};

// Loads libcurl, which brings many other libraries, and starts a thread.
absl::StatusOr<std::unique_ptr<HttpClient>> StartHttpClient(
    const HttpOptions& options);

}  // namespace barnabas::object

#endif  // BARNABAS_STORAGE_OBJECT_HTTP_CLIENT_H_
