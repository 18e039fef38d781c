// WebServer: HTTP/1.0 and 1.1 with libevent, for handlers that block and
// stream.
//
// It accepts GET, HEAD and POST with 64 KiB of headers and 2 MiB of body.
// Beyond 256 connections, it closes the oldest one that has no running request.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_WEB_SERVER_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_WEB_SERVER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/env/http_server.h"

namespace barnabas::cli {

struct WebRequest {
  bool is_post = false;
  // It has no query and no repeated slashes.
  std::string path;
  // The names are in lower case. Repeated headers are joined with commas.
  std::map<std::string, std::string> headers;
  std::string body;

  std::string Header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? "" : found->second;
  }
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
  struct Options {
    std::string host;
    int32_t port = 0;
    // Null for plaintext.
    std::shared_ptr<env::HttpTls> tls;
    // Sent with each reply.
    std::map<std::string, std::string> headers;
    // Runs on a pool of threads. The reply ends when it returns.
    std::function<void(const WebRequest&, WebReply&)> handle;
  };

  // The process must ignore SIGPIPE. Errors: those of OpenListeningSocket.
  static absl::StatusOr<std::unique_ptr<WebServer>> Start(Options options);
  // Closes the connections and waits for the handlers.
  virtual ~WebServer() = default;
  virtual int32_t port() const = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_WEB_SERVER_H_
