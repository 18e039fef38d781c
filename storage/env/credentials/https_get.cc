#include "storage/env/credentials/https_get.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/thread.h>
#include <glog/logging.h>
#include <netdb.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/env/system_clock.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::credentials {
namespace {

constexpr int kHttpsPort = 443;
constexpr size_t kAddressesMax = 4;
constexpr size_t kUrlBytesShown = 300;
// How often a transfer checks its timeout and its cancellation.
constexpr timeval kCheckInterval = {0, 50'000};

using TlsContext = tls::Owned<SSL_CTX, SSL_CTX_free>;

struct Target {
  // Without brackets.
  std::string host;
  uint16_t port = kHttpsPort;
  bool plain = false;
  std::string path;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string form;
};

struct Response {
  bool ended = false;
  bool too_large = false;
  // 0 without a complete response.
  int status = 0;
  std::string body;
};

absl::Status GetFailure(
    const std::string& what,
    const std::string& hint =
        "check the URL, and that this node can reach it without a proxy") {
  return MakeError(ErrorCode::kBrokerNotAvailable, what, hint);
}

absl::StatusOr<Target> TargetOf(const HttpsRequest& request) {
  const tls::Owned<evhttp_uri, evhttp_uri_free> uri(
      evhttp_uri_parse(request.url.c_str()));
  const bool plain = request.permits_http && request.url.starts_with("http://");
  if ((!plain && !request.url.starts_with("https://")) || uri == nullptr ||
      evhttp_uri_get_host(uri.get()) == nullptr ||
      *evhttp_uri_get_host(uri.get()) == '\0' ||
      evhttp_uri_get_userinfo(uri.get()) != nullptr)
    return GetFailure("the URL is not accepted", "use https://HOST/PATH");
  Target target;
  target.plain = plain;
  if (plain) target.port = 80;
  std::string authority = evhttp_uri_get_host(uri.get());
  target.host = authority.starts_with('[')
                    ? authority.substr(1, authority.size() - 2)
                    : authority;
  if (const int port = evhttp_uri_get_port(uri.get()); port >= 0) {
    target.port = static_cast<uint16_t>(port);
    absl::StrAppend(&authority, ":", port);
  }
  target.path = evhttp_uri_get_path(uri.get());
  if (target.path.empty()) target.path = "/";
  if (const char* query = evhttp_uri_get_query(uri.get()))
    absl::StrAppend(&target.path, "?", query);
  target.headers = {{"Host", authority},
                    {"Accept", "*/*"},
                    {"User-Agent", "barnabas"},
                    {"Connection", "close"}};
  target.form = request.form;
  if (!target.form.empty())
    target.headers.emplace_back("Content-Type",
                                "application/x-www-form-urlencoded");
  if (!request.basic.empty())
    target.headers.emplace_back("Authorization",
                                "Basic " + absl::Base64Escape(request.basic));
  if (request.bearer_file.empty()) return target;
  ASSIGN_OR_RETURN(tls::PemFile bearer, tls::ReadPemFile(request.bearer_file));
  absl::StripAsciiWhitespace(&bearer.text);
  if (bearer.text.empty() ||
      !std::all_of(bearer.text.begin(), bearer.text.end(), absl::ascii_isgraph))
    return GetFailure(bearer.path + " does not contain a token",
                      "store one token there, on one line");
  target.headers.emplace_back("Authorization", "Bearer " + bearer.text);
  return target;
}

absl::StatusOr<std::vector<std::string>> AddressesOf(const std::string& host) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &wanted, &found))
    return GetFailure(
        absl::StrCat("the host cannot be resolved: ", gai_strerror(error)));
  const tls::Owned<addrinfo, freeaddrinfo> owner(found);
  std::vector<std::string> addresses;
  for (; found != nullptr && addresses.size() < kAddressesMax;
       found = found->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (getnameinfo(found->ai_addr, found->ai_addrlen, text.data(), text.size(),
                    nullptr, 0, NI_NUMERICHOST) == 0)
      addresses.emplace_back(text.data());
  }
  return addresses;
}

absl::StatusOr<TlsContext> ContextTrusting(const std::string& ca_file) {
  ASSIGN_OR_RETURN(
      const tls::PemFile file,
      tls::ReadPemFile(ca_file.empty() ? tls::SystemCaFile() : ca_file));
  ASSIGN_OR_RETURN(const auto cas, tls::ParseCertificates(file));
  TlsContext context(SSL_CTX_new(TLS_client_method()));
  CHECK(context != nullptr) << "OpenSSL lacks TLS: " << tls::TakeOpenSslError();
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  // Some servers end a body by closing the socket. Truncated JSON is invalid.
  SSL_CTX_set_options(context.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  // A trusted CA need not be a root.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context.get()),
                              X509_V_FLAG_PARTIAL_CHAIN);
  for (const tls::OwnedCertificate& ca : cas) {
    CHECK(X509_STORE_add_cert(SSL_CTX_get_cert_store(context.get()),
                              ca.get()) == 1)
        << "no memory for a CA";
  }
  return context;
}

void OnResponse(evhttp_request* request, void* argument) {
  Response& response = *static_cast<Response*>(argument);
  response.ended = true;
  if (request == nullptr) return;
  response.status = evhttp_request_get_response_code(request);
  evbuffer* const body = evhttp_request_get_input_buffer(request);
  response.body.resize(evbuffer_get_length(body));
  evbuffer_copyout(body, response.body.data(), response.body.size());
}

absl::Status SendGet(const Target& target, evhttp_connection* connection,
                     Response* response) {
  evhttp_connection_set_max_headers_size(connection, 64 * kKiB);
  evhttp_request* const get = evhttp_request_new(OnResponse, response);
  CHECK(get != nullptr) << "no memory for a request";
  evhttp_request_set_error_cb(get,
                              [](evhttp_request_error error, void* argument) {
                                static_cast<Response*>(argument)->too_large =
                                    error == EVREQ_HTTP_DATA_TOO_LONG;
                              });
  for (const auto& [name, value] : target.headers)
    evhttp_add_header(evhttp_request_get_output_headers(get), name.c_str(),
                      value.c_str());
  CHECK(evbuffer_add(evhttp_request_get_output_buffer(get), target.form.data(),
                     target.form.size()) == 0)
      << "no memory for a request";
  if (evhttp_make_request(
          connection, get,
          target.form.empty() ? EVHTTP_REQ_GET : EVHTTP_REQ_POST,
          target.path.c_str()) == 0)
    return absl::OkStatus();
  return GetFailure("no connection can be opened");
}

// After BROKER_NOT_AVAILABLE, another address could give a better result.
absl::StatusOr<Response> GetFrom(const std::string& address,
                                 const Target& target, SSL_CTX* context,
                                 const HttpsRequest& request) {
  Response response;
  const tls::Owned<event_base, event_base_free> base(event_base_new());
  tls::Owned<SSL, SSL_free> ssl(SSL_new(context));
  if (base == nullptr || ssl == nullptr)
    return GetFailure("no connection can be opened",
                      "check the limit of open files");
  const char* const host = target.host.c_str();
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl.get()), host) != 1 &&
      (SSL_set1_host(ssl.get(), host) != 1 ||
       SSL_set_tlsext_host_name(ssl.get(), host) != 1))
    return GetFailure("the host name is invalid: " + tls::TakeOpenSslError());
  // The connection owns the stream, which owns a second reference to `ssl`.
  if (!target.plain) SSL_up_ref(ssl.get());
  bufferevent* const stream =
      target.plain
          ? bufferevent_socket_new(base.get(), -1, BEV_OPT_CLOSE_ON_FREE)
          : bufferevent_openssl_socket_new(
                base.get(), -1, ssl.get(), BUFFEREVENT_SSL_CONNECTING,
                BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS);
  CHECK(stream != nullptr) << "no memory for a stream";
  const tls::Owned<evhttp_connection, evhttp_connection_free> connection(
      evhttp_connection_base_bufferevent_new(base.get(), nullptr, stream,
                                             address.c_str(), target.port));
  const tls::Owned<event, event_free> tick(event_new(
      base.get(), -1, EV_PERSIST, [](auto, auto, void*) {}, nullptr));
  CHECK(connection != nullptr && tick != nullptr &&
        event_add(tick.get(), &kCheckInterval) == 0)
      << "no memory for a connection";
  evhttp_connection_set_max_body_size(connection.get(), request.body_bytes_max);
  RETURN_IF_ERROR(SendGet(target, connection.get(), &response));
  const env::SystemClock clock;
  while (!response.ended) {
    if (event_base_loop(base.get(), EVLOOP_ONCE) != 0) break;
    if (request.cancelled != nullptr && *request.cancelled)
      return MakeError(ErrorCode::kShuttingDown, "the request was cancelled");
    if (!response.ended && clock.Monotonic() > request.timeout)
      return GetFailure("there is no complete response after " +
                        absl::FormatDuration(request.timeout));
  }
  ERR_clear_error();
  if (response.status != 0 || response.too_large) return response;
  const auto verdict = SSL_get_verify_result(ssl.get());
  if (verdict == X509_V_OK)
    return GetFailure(absl::StrCat(
        "the connection was refused or closed, or the server does not use ",
        target.plain ? "plain HTTP" : "HTTPS"));
  return MakeError(ErrorCode::kUnauthenticated,
                   absl::StrCat("the server's certificate is refused: ",
                                X509_verify_cert_error_string(verdict)),
                   "check the host name and \"ca_file\"");
}

absl::StatusOr<HttpsResponse> GetResponse(const HttpsRequest& request) {
  ASSIGN_OR_RETURN(const Target target, TargetOf(request));
  ASSIGN_OR_RETURN(const TlsContext context,
                   target.plain ? TlsContext(SSL_CTX_new(TLS_client_method()))
                                : ContextTrusting(request.ca_file));
  ASSIGN_OR_RETURN(const auto addresses, AddressesOf(target.host));
  absl::StatusOr<Response> response = GetFailure("the host has no address");
  for (const std::string& address : addresses) {
    response = GetFrom(address, target, context.get(), request);
    if (CodeOf(response.status()) != ErrorCode::kBrokerNotAvailable) break;
  }
  RETURN_IF_ERROR(response.status());
  if (response->too_large)
    return GetFailure(absl::StrCat("the response is larger than ",
                                   request.body_bytes_max / kMiB, " MiB"),
                      "check the URL");
  return HttpsResponse{response->status, std::move(response->body)};
}

absl::Status WithUrl(const absl::Status& status, const HttpsRequest& request) {
  return WithContext(status,
                     absl::CEscape(request.url.substr(0, kUrlBytesShown)));
}

}  // namespace

void PrepareHttpsGet() {
  // HttpServer does the same, which must not happen during a transfer.
  CHECK(evthread_use_pthreads() == 0) << "libevent lacks threads";
}

absl::StatusOr<HttpsResponse> HttpsFetch(const HttpsRequest& request) {
  absl::StatusOr<HttpsResponse> response = GetResponse(request);
  if (response.ok()) return response;
  return WithUrl(response.status(), request);
}

absl::StatusOr<std::string> HttpsGet(const HttpsRequest& request) {
  ASSIGN_OR_RETURN(HttpsResponse response, HttpsFetch(request));
  if (response.status == HTTP_OK) return std::move(response.body);
  return WithUrl(
      GetFailure(absl::StrCat("the response has the status ", response.status),
                 response.status / 100 == 3
                     ? "use the final URL, because redirects are not followed"
                     : "check the server, the URL and \"bearer_file\""),
      request);
}

}  // namespace barnabas::credentials
