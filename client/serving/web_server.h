// WebServer: HTTP/1.0 and 1.1 with libevent, for the console and the schema
// registry.
//
// A request may have 64 KiB of headers. Beyond `connections_max`, the server
// closes the oldest connection that has no running request.
#ifndef BARNABAS_CLIENT_SERVING_WEB_SERVER_H_
#define BARNABAS_CLIENT_SERVING_WEB_SERVER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/units.h"
#include "storage/env/http_server.h"

namespace barnabas::rpc {

struct WebRequest {
  // HEAD counts as "GET".
  std::string method;
  // It has no query and no repeated slashes, and keeps its escapes.
  std::string path;
  std::map<std::string, std::string> parameters;
  // The names are in lower case. Repeated headers are joined with commas.
  std::map<std::string, std::string> headers;
  std::string body;
  // The "host:port" of the client, and its certificate if it has sent one.
  std::string peer;
  std::optional<env::PeerCertificate> certificate;
  // The listener requires a certificate, and the client has sent none.
  bool lacks_certificate = false;

  std::string Header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? "" : found->second;
  }
  std::string Parameter(const std::string& name) const {
    const auto found = parameters.find(name);
    return found == parameters.end() ? "" : found->second;
  }
};

// Replaces the escapes in one part of a path.
std::string UrlDecoded(const std::string& text, bool plus_is_space = false);

struct WebAnswer {
  int status = 200;
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::string body = {};
};

class WebReply {
 public:
  virtual ~WebReply() = default;
  // It has an effect only before the first Write. The default is 200 and JSON.
  virtual void SetHead(int status, std::string content_type) = 0;
  // Waits while 1 MiB is unsent. Returns Cancelled if the client has left, or
  // has read nothing for 30 s. Only a write notices that.
  virtual absl::Status Write(std::string_view bytes) = 0;
};

class WebServer {
 public:
  using Respond = std::function<void(WebAnswer)>;

  struct Options {
    std::string host;
    int32_t port = 0;
    // Null for plaintext.
    std::shared_ptr<env::HttpTls> tls;
    // Sent with each reply.
    std::map<std::string, std::string> headers;
    // Runs on a pool of threads. The reply ends when it returns.
    std::function<void(const WebRequest&, WebReply&)> handle;
    // For an API, instead of `handle`. It also gets PUT, DELETE and the
    // certificates of clients. It runs on the thread of the server and must not
    // block. It responds exactly once, from any thread.
    std::function<void(WebRequest, Respond)> answer;
    // Whether the user of a certificate is its common name.
    bool common_name = false;
    size_t connections_max = 256;
    int64_t body_bytes_max = 2 * kMiB;
  };

  // The process must ignore SIGPIPE. Errors: those of OpenListeningSocket.
  static absl::StatusOr<std::unique_ptr<WebServer>> Start(Options options);
  // Closes the connections and waits for the handlers.
  virtual ~WebServer() = default;
  virtual int32_t port() const = 0;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_WEB_SERVER_H_
