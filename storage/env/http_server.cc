#include "storage/env/http_server.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/listener.h>
#include <event2/thread.h>
#include <glog/logging.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/net/opening.h"
#include "storage/env/net/refusal_log.h"
#include "storage/env/net/socket_address.h"
#include "storage/env/system_clock.h"

namespace barnabas::env {
namespace {

constexpr int kSweepsPerSecond = 5;
constexpr timeval kSweep = {0, 1000 * 1000 / kSweepsPerSecond};
// OpenListeningSocket has already called listen.
constexpr int kListensAlready = 0;
constexpr int kForbidden = 403;

HttpReply ErrorReply(int status, const std::string& text) {
  HttpReply reply;
  reply.status = status;
  reply.body = text + "\n";
  return reply;
}

const char* ReasonPhrase(int status) {
  switch (status) {
    case HTTP_OK:
      return "OK";
    case HTTP_BADREQUEST:
      return "Bad Request";
    case kForbidden:
      return "Forbidden";
    case HTTP_NOTFOUND:
      return "Not Found";
    case HTTP_BADMETHOD:
      return "Method Not Allowed";
    case HTTP_ENTITYTOOLARGE:
      return "Content Too Large";
    case HTTP_SERVUNAVAIL:
      return "Service Unavailable";
    default:
      return "";
  }
}

// Returns the path in the target of a request, or an empty string.
std::string PathOfTarget(const std::string& target) {
  const std::unique_ptr<evhttp_uri, decltype(&evhttp_uri_free)> uri(
      evhttp_uri_parse_with_flags(target.c_str(), EVHTTP_URI_NONCONFORMANT),
      evhttp_uri_free);
  const char* path = uri == nullptr ? nullptr : evhttp_uri_get_path(uri.get());
  return path == nullptr ? "" : path;
}

// One request and its reply.
class HttpConnection {
 public:
  // `close` destroys this object.
  HttpConnection(const HttpServer::Options* options, event_base* base,
                 int descriptor, std::function<void(const std::string&)> refuse,
                 std::function<void()> close)
      : options_(*options),
        idle_(absl::ToTimeval(options->idle_timeout)),
        descriptor_(descriptor),
        refuse_(std::move(refuse)),
        close_(std::move(close)),
        first_byte_(event_new(
            base, descriptor, EV_READ,
            [](auto, auto, void* self) {
              static_cast<HttpConnection*>(self)->ChooseProtocol();
            },
            this)) {
    event_add(first_byte_, &idle_);
  }
  ~HttpConnection() {
    event_free(first_byte_);
    if (stream_ != nullptr) {
      bufferevent_free(stream_);
    } else {
      close(descriptor_);
    }
  }

 private:
  void Close() { std::exchange(close_, nullptr)(); }
  void ChooseProtocol();
  void Read();
  void OnLine(const std::string& line);
  HttpReply Route();
  void Reply(const HttpReply& reply);
  void OnWritten();

  const HttpServer::Options& options_;
  const timeval idle_;
  const int descriptor_;
  const std::function<void(const std::string&)> refuse_;
  std::function<void()> close_;

  event* const first_byte_;
  bufferevent* stream_ = nullptr;
  bool tls_ = false;
  int64_t received_bytes_ = 0;
  std::string method_;
  std::string path_;
  bool replied_ = false;
};

void HttpConnection::ChooseProtocol() {
  // With a preface of one byte, too few bytes mean a timeout.
  const Opening opening = PeekOpening(descriptor_, "G");
  if (opening == Opening::kGone || opening == Opening::kTooFew) return Close();
  tls_ = opening == Opening::kTls;
  event_base* const base = event_get_base(first_byte_);
  if (!tls_) {
    stream_ = bufferevent_socket_new(base, descriptor_, BEV_OPT_CLOSE_ON_FREE);
  } else if (options_.tls != nullptr) {
    stream_ = options_.tls->Accept(base, descriptor_, refuse_);
  } else {
    refuse_(kTlsRefused);
  }
  if (stream_ == nullptr) return Close();
  bufferevent_setcb(
      stream_,
      [](auto, void* self) { static_cast<HttpConnection*>(self)->Read(); },
      [](auto, void* self) { static_cast<HttpConnection*>(self)->OnWritten(); },
      [](auto, auto what, void* self) {
        if (what != BEV_EVENT_CONNECTED)
          static_cast<HttpConnection*>(self)->Close();
      },
      this);
  bufferevent_set_timeouts(stream_, &idle_, &idle_);
  bufferevent_enable(stream_, EV_READ | EV_WRITE);
}

void HttpConnection::Read() {
  evbuffer* const input = bufferevent_get_input(stream_);
  const auto unread = [input] {
    return static_cast<int64_t>(evbuffer_get_length(input));
  };
  if (replied_) {
    received_bytes_ += unread();
    evbuffer_drain(input, unread());
    if (received_bytes_ > kMiB) Close();
    return;
  }
  while (!replied_) {
    size_t size = 0;
    const std::unique_ptr<char, decltype(&std::free)> line(
        evbuffer_readln(input, &size, EVBUFFER_EOL_CRLF), std::free);
    received_bytes_ += static_cast<int64_t>(size);
    if (received_bytes_ + (line == nullptr ? unread() : 0) >
        options_.header_bytes_max) {
      return Reply(ErrorReply(HTTP_BADREQUEST, "the headers are too large"));
    }
    if (line == nullptr) return;
    OnLine(std::string(line.get(), size));
  }
}

void HttpConnection::OnLine(const std::string& line) {
  if (method_.empty()) {
    const std::vector<std::string> words =
        absl::StrSplit(line, ' ', absl::SkipEmpty());
    if (words.size() != 3 || !words[2].starts_with("HTTP/1.")) {
      return Reply(ErrorReply(HTTP_BADREQUEST, "this port speaks HTTP/1"));
    }
    method_ = words[0];
    path_ = PathOfTarget(words[1]);
    return;
  }
  if (line.empty()) return Reply(Route());
  const std::string lower = absl::AsciiStrToLower(line);
  absl::string_view value = lower;
  int64_t bytes = 0;
  if (absl::ConsumePrefix(&value, "content-length:") &&
      absl::SimpleAtoi(value, &bytes) && bytes > options_.body_bytes_max) {
    Reply(ErrorReply(HTTP_ENTITYTOOLARGE, "the body is too large"));
  }
}

HttpReply HttpConnection::Route() {
  if (!tls_ && !options_.plaintext) {
    refuse_(kPlaintextRefused);
    return ErrorReply(HTTP_BADREQUEST, "this port requires TLS; use https");
  }
  if (method_ != "GET" && method_ != "HEAD")
    return ErrorReply(HTTP_BADMETHOD, "use GET or HEAD");
  const auto route = options_.routes.find(path_);
  if (route == options_.routes.end()) {
    std::string text = "not found; try";
    for (const auto& [known, unused] : options_.routes) text += " " + known;
    return ErrorReply(HTTP_NOTFOUND, text);
  }
  if (tls_ && options_.restricted.contains(path_) &&
      !options_.tls->Permits(stream_)) {
    refuse_("it has no certificate, and one is required for " + path_);
    return ErrorReply(kForbidden, path_ + " requires a client certificate");
  }
  HttpReply reply = route->second();
  if (options_.filter != nullptr && options_.restricted.contains(path_)) {
    reply.body = options_.filter(
        tls_ ? options_.tls->Peer(stream_, options_.common_name)
             : PeerCertificate(),
        PeerAddress(descriptor_).ToString(), std::move(reply.body));
  }
  return reply;
}

void HttpConnection::Reply(const HttpReply& reply) {
  replied_ = true;
  std::string text =
      absl::StrCat("HTTP/1.1 ", reply.status, " ", ReasonPhrase(reply.status),
                   "\r\nContent-Type: ", reply.content_type,
                   "\r\nContent-Length: ", reply.body.size(),
                   "\r\nAllow: GET, HEAD\r\nConnection: close",
                   "\r\nCache-Control: no-store\r\n\r\n");
  if (method_ != "HEAD") text += reply.body;
  // A client may close its direction before it has read the reply.
  bufferevent_disable(stream_, EV_READ);
  bufferevent_write(stream_, text.data(), text.size());
}

// The client closes first. Closing a socket with unread data would reset the
// connection, and the client could lose the reply.
void HttpConnection::OnWritten() {
  if (!replied_ || evbuffer_get_length(bufferevent_get_output(stream_)) > 0)
    return;
  if (tls_) options_.tls->EndOutput(stream_);
  shutdown(descriptor_, SHUT_WR);
  bufferevent_enable(stream_, EV_READ);
}

class EventHttpServer final : public HttpServer {
 public:
  EventHttpServer(const Options& options, int listening);
  ~EventHttpServer() override;

  int32_t port() const override { return port_; }

 private:
  struct Accepted {
    std::unique_ptr<HttpConnection> connection;
    absl::Duration since;
  };

  void Add(int descriptor);
  void Sweep();
  // Further connections wait in the kernel's queue until there is room.
  void AcceptIfRoom();

  const Options options_;
  const int32_t port_;

  SystemClock clock_;
  RefusalLog refusals_{"http"};
  event_base* const base_;
  evconnlistener* listener_ = nullptr;
  event* sweep_ = nullptr;
  event* stop_ = nullptr;
  // By descriptor.
  std::map<int, Accepted> connections_;
  int32_t accepted_since_sweep_ = 0;
  std::thread thread_;
};

EventHttpServer::EventHttpServer(const Options& options, int listening)
    : options_(options),
      port_(LocalAddress(listening).port()),
      base_(event_base_new()) {
  CHECK(base_ != nullptr) << "libevent could not allocate memory";
  listener_ = evconnlistener_new(
      base_,
      [](auto, int descriptor, auto, auto, void* self) {
        static_cast<EventHttpServer*>(self)->Add(descriptor);
      },
      this, LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC, kListensAlready,
      listening);
  CHECK(listener_ != nullptr) << "libevent could not use the listening socket";
  // Without free descriptors, stop accepting until the next sweep. The socket
  // would remain ready and keep this thread busy.
  evconnlistener_set_error_cb(listener_, [](evconnlistener* listener, void*) {
    evconnlistener_disable(listener);
  });
  sweep_ = event_new(
      base_, -1, EV_PERSIST,
      [](auto, auto, void* self) {
        static_cast<EventHttpServer*>(self)->Sweep();
      },
      this);
  event_add(sweep_, &kSweep);
  stop_ = event_new(
      base_, -1, 0,
      [](auto, auto, void* base) {
        event_base_loopbreak(static_cast<event_base*>(base));
      },
      base_);
  thread_ = std::thread([this] { event_base_dispatch(base_); });
  pthread_setname_np(thread_.native_handle(), "http");
}

EventHttpServer::~EventHttpServer() {
  event_active(stop_, EV_TIMEOUT, 0);
  thread_.join();
  connections_.clear();
  evconnlistener_free(listener_);
  event_free(sweep_);
  event_free(stop_);
  event_base_free(base_);
}

void EventHttpServer::Add(int descriptor) {
  auto refuse = [this, peer = PeerAddress(descriptor).ToString()](
                    const std::string& cause) { refusals_.Add(peer, cause); };
  auto remove = [this, descriptor] {
    connections_.erase(descriptor);
    AcceptIfRoom();
  };
  connections_[descriptor] = {std::make_unique<HttpConnection>(
                                  &options_, base_, descriptor, refuse, remove),
                              clock_.Monotonic()};
  ++accepted_since_sweep_;
  AcceptIfRoom();
}

void EventHttpServer::Sweep() {
  // The idle timeout starts again with every byte.
  const absl::Duration oldest =
      clock_.Monotonic() - options_.connection_age_max;
  std::erase_if(connections_, [oldest](const auto& entry) {
    return entry.second.since < oldest;
  });
  accepted_since_sweep_ = 0;
  AcceptIfRoom();
}

void EventHttpServer::AcceptIfRoom() {
  if (static_cast<int32_t>(connections_.size()) < options_.connections_max &&
      accepted_since_sweep_ < kHandshakesPerSecondMax / kSweepsPerSecond) {
    evconnlistener_enable(listener_);
  } else {
    evconnlistener_disable(listener_);
  }
}

HttpRoute Probe(std::function<std::string()> fault) {
  return [fault = std::move(fault)] {
    HttpReply reply;
    const std::string why = fault ? fault() : "";
    reply.status = why.empty() ? 200 : 503;
    reply.body = (why.empty() ? "ok" : why) + "\n";
    return reply;
  };
}

}  // namespace

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Start(
    const Options& options) {
  static std::once_flag once;
  std::call_once(once, [] { evthread_use_pthreads(); });
  ASSIGN_OR_RETURN(const int listening,
                   OpenListeningSocket(options.host, options.port));
  return std::make_unique<EventHttpServer>(options, listening);
}

std::map<std::string, HttpRoute> ProbeRoutes(const NodeProbes& probes) {
  std::map<std::string, HttpRoute> routes;
  routes["/livez"] = Probe(probes.live);
  routes["/readyz"] = Probe(probes.ready);
  routes["/startupz"] = Probe(probes.started);
  if (probes.synced) routes["/syncz"] = Probe(probes.synced);
  routes["/metrics"] = [metrics = probes.metrics] {
    HttpReply reply;
    reply.content_type = "text/plain; version=0.0.4; charset=utf-8";
    if (metrics) reply.body = metrics();
    return reply;
  };
  return routes;
}

}  // namespace barnabas::env
