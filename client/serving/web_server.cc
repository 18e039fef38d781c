#include "client/serving/web_server.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/keyvalq_struct.h>
#include <event2/listener.h>
#include <event2/thread.h>
#include <glog/logging.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/host_port.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/env/net/socket_address.h"
#include "storage/env/thread_pool.h"

namespace barnabas::rpc {
namespace {

// What all connections together may buffer of requests and replies.
constexpr size_t kBufferedBytesMax = 128 * kMiB;
constexpr size_t kUnsentBytesMax = kMiB;
constexpr size_t kWrittenPieceBytes = 64 * kKiB;
constexpr timeval kWebPatience = {30, 0};
constexpr timeval kWebSweep = {0, 200'000};

// Runs tasks on the thread of `base`, in order, at its lowest priority.
void PostToBase(event_base* base, std::function<void()> task) {
  struct Posted {
    std::function<void()> task;
    event* trigger = nullptr;
  };
  const auto run = [](evutil_socket_t, int16_t, void* argument) {
    const std::unique_ptr<Posted> own(static_cast<Posted*>(argument));
    event_free(own->trigger);
    own->task();
  };
  auto* const posted = new Posted{std::move(task)};
  posted->trigger = CHECK_NOTNULL(event_new(base, -1, 0, run, posted));
  event_priority_set(posted->trigger, event_base_get_npriorities(base) - 1);
  event_active(posted->trigger, EV_TIMEOUT, 0);
}

// One request and its reply. The handler calls the methods of WebReply, and the
// thread of libevent all others. libevent keeps the request until End.
class WebExchange final : public WebReply {
 public:
  WebExchange(event_base* base, evhttp_request* request)
      : base_(base), request_(request) {
    evhttp_connection_set_closecb(
        connection(),
        [](evhttp_connection*, void* self) {
          static_cast<WebExchange*>(self)->Cancel();
        },
        this);
    bufferevent_set_timeouts(stream(), nullptr, &kWebPatience);
  }

  void SetHead(int status, std::string content_type) override {
    if (written_) return;
    status_ = status;
    content_type_ = std::move(content_type);
  }

  absl::Status Write(std::string_view bytes) override {
    written_ = true;
    while (!bytes.empty()) {
      std::string piece(bytes.substr(0, kWrittenPieceBytes));
      bytes.remove_prefix(piece.size());
      const auto has_room = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
        return cancelled_ || unsent_ < kUnsentBytesMax;
      };
      const absl::MutexLock lock(&mutex_, absl::Condition(&has_room));
      if (cancelled_) return absl::CancelledError("the client has left");
      unsent_ += piece.size();
      PostToBase(base_, [this, piece = std::move(piece)] { Send(piece); });
    }
    return absl::OkStatus();
  }

  void Cancel() {
    const absl::MutexLock lock(&mutex_);
    cancelled_ = true;
  }

  void End() {
    Send("");
    Release();
    evhttp_send_reply_end(request_);
  }

  // Instead of Write and End.
  void Answer(const WebAnswer& answer) {
    Release();
    for (const auto& [name, value] : answer.headers)
      evhttp_add_header(evhttp_request_get_output_headers(request_),
                        name.c_str(), value.c_str());
    if (evhttp_request_get_command(request_) != EVHTTP_REQ_HEAD)
      evbuffer_add(evhttp_request_get_output_buffer(request_),
                   answer.body.data(), answer.body.size());
    evhttp_send_reply(request_, answer.status, nullptr, nullptr);
  }

  // Null after the connection has ended.
  bufferevent* stream() const {
    return connection() == nullptr
               ? nullptr
               : evhttp_connection_get_bufferevent(connection());
  }

 private:
  evhttp_connection* connection() const {
    return evhttp_request_get_connection(request_);
  }

  void Release() {
    if (connection() != nullptr) {
      evhttp_connection_set_closecb(connection(), nullptr, nullptr);
      bufferevent_set_timeouts(stream(), &kWebPatience, &kWebPatience);
    }
  }

  void Send(const std::string& piece) {
    if (connection() == nullptr) return;
    if (!std::exchange(begun_, true)) {
      evhttp_add_header(evhttp_request_get_output_headers(request_),
                        "Content-Type", content_type_.c_str());
      evhttp_send_reply_start(request_, status_, nullptr);
    }
    const std::unique_ptr<evbuffer, decltype(&evbuffer_free)> buffer(
        evbuffer_new(), evbuffer_free);
    evbuffer_add(buffer.get(), piece.data(), piece.size());
    buffered_ += piece.size();
    evhttp_send_reply_chunk_with_cb(
        request_, buffer.get(),
        [](evhttp_connection*, void* argument) {
          auto& self = *static_cast<WebExchange*>(argument);
          const absl::MutexLock lock(&self.mutex_);
          self.unsent_ -= std::exchange(self.buffered_, 0);
        },
        this);
  }

  event_base* const base_;
  evhttp_request* const request_;

  // The handler sets these before its first write.
  int status_ = HTTP_OK;
  std::string content_type_ = "application/json";
  bool written_ = false;
  // Only on the thread of libevent.
  bool begun_ = false;
  size_t buffered_ = 0;
  // Taken before the lock of libevent.
  absl::Mutex mutex_;
  size_t unsent_ ABSL_GUARDED_BY(mutex_) = 0;
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
};

// HTTP/1.0 has no chunks, so only the end of the connection can end a streamed
// reply. With keep-alive, libevent would announce an empty body instead.
// HTTP/1.1 keeps its connection without this header.
void IgnoreKeepAlive(evhttp_request* native) {
  evkeyvalq* const headers = evhttp_request_get_input_headers(native);
  while (const char* const value = evhttp_find_header(headers, "Connection")) {
    if (!absl::StartsWithIgnoreCase(value, "keep-alive")) return;
    evhttp_remove_header(headers, "Connection");
  }
}

// A proxy that replaces "/prefix" with "/" sends "//app.js", which libevent
// takes for the name of a host.
std::string RequestPath(evhttp_request* native) {
  const char* target = evhttp_request_get_uri(native);
  if (target[0] != '/')
    target = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(native));
  std::string path = "/";
  for (const char c : std::string_view(target == nullptr ? "" : target)) {
    if (c == '?') break;
    if (c != '/' || path.back() != '/') path.push_back(c);
  }
  return path;
}

WebRequest RequestFrom(evhttp_request* native) {
  WebRequest request;
  const evhttp_cmd_type method = evhttp_request_get_command(native);
  request.method = method == EVHTTP_REQ_POST     ? "POST"
                   : method == EVHTTP_REQ_PUT    ? "PUT"
                   : method == EVHTTP_REQ_DELETE ? "DELETE"
                                                 : "GET";
  if (const char* const query =
          std::strchr(evhttp_request_get_uri(native), '?')) {
    for (const auto each : absl::StrSplit(query + 1, '&')) {
      const std::pair<std::string, std::string> parts =
          absl::StrSplit(each, absl::MaxSplits('=', 1));
      request.parameters[parts.first] = UrlDecoded(parts.second, true);
    }
  }
  char* host = nullptr;
  uint16_t port = 0;
  evhttp_connection_get_peer(evhttp_request_get_connection(native), &host,
                             &port);
  request.peer = JoinHostPort(host, port);
  request.path = RequestPath(native);
  for (const evkeyval* header =
           evhttp_request_get_input_headers(native)->tqh_first;
       header != nullptr; header = header->next.tqe_next) {
    const auto [at, added] = request.headers.try_emplace(
        absl::AsciiStrToLower(header->key), header->value);
    if (!added) absl::StrAppend(&at->second, ",", header->value);
  }
  evbuffer* const body = evhttp_request_get_input_buffer(native);
  request.body.resize(evbuffer_get_length(body));
  evbuffer_remove(body, request.body.data(), request.body.size());
  return request;
}

class EventWebServer final : public WebServer {
 public:
  EventWebServer(Options options, int listening)
      : options_(std::move(options)),
        port_(env::LocalAddress(listening).port()) {
    if (!IsApi())
      handlers_.emplace(
          env::ThreadPool::Options{"console", 48, options_.connections_max});
    // With TLS, libevent reports a finished write in a later callback. If the
    // end of a streamed reply came in between, it would count as sent, and be
    // lost. Sockets have the middle priority, so their callbacks precede the
    // tasks.
    if (!IsApi()) event_base_priority_init(base_, 3);
    evhttp_set_allowed_methods(
        http_, EVHTTP_REQ_GET | EVHTTP_REQ_HEAD | EVHTTP_REQ_POST |
                   (IsApi() ? EVHTTP_REQ_PUT | EVHTTP_REQ_DELETE : 0));
    // A sign-on proxy adds large cookies and tokens.
    evhttp_set_max_headers_size(http_, 64 * kKiB);
    evhttp_set_max_body_size(http_, options_.body_bytes_max);
    // A client reads the status 413 only after it has sent its whole body.
    if (IsApi()) evhttp_set_flags(http_, EVHTTP_SERVER_LINGERING_CLOSE);
    evhttp_set_timeout_tv(http_, &kWebPatience);
    evhttp_set_bevcb(
        http_,
        [](event_base*, void* self) {
          return static_cast<EventWebServer*>(self)->NewStream();
        },
        this);
    evhttp_set_gencb(
        http_,
        [](evhttp_request* request, void* self) {
          static_cast<EventWebServer*>(self)->OnRequest(request);
        },
        this);
    // Accepted sockets inherit it. The end of a reply would wait 40 ms
    // otherwise.
    const int on = 1;
    setsockopt(listening, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    listener_ = evhttp_bound_socket_get_listener(
        CHECK_NOTNULL(evhttp_accept_socket_with_handle(http_, listening)));
    // Without free descriptors, it accepts again at the next sweep.
    evconnlistener_set_error_cb(listener_, [](evconnlistener* listener, void*) {
      evconnlistener_disable(listener);
    });
    sweep_ = event_new(
        base_, -1, EV_PERSIST,
        [](auto, auto, void* self) {
          static_cast<EventWebServer*>(self)->Sweep();
          static_cast<EventWebServer*>(self)->LimitBuffers();
        },
        this);
    event_add(sweep_, &kWebSweep);
    thread_ = std::thread([this] { event_base_dispatch(base_); });
  }

  ~EventWebServer() override {
    PostToBase(base_, [this] {
      stopping_ = true;
      for (const auto& exchange : exchanges_) exchange->Cancel();
    });
    if (!IsApi()) handlers_->Stop();
    PostToBase(base_, [this] {
      if (!IsApi() || exchanges_.empty()) event_base_loopbreak(base_);
    });
    thread_.join();
    evhttp_free(http_);
    for (bufferevent* stream : streams_) bufferevent_decref(stream);
    event_free(sweep_);
    event_base_free(base_);
  }

  int32_t port() const override { return port_; }

 private:
  bool IsApi() const { return options_.answer != nullptr; }

  bufferevent* NewStream() {
    Sweep();
    // The browser shows why a handshake has failed.
    bufferevent* const stream =
        options_.tls == nullptr
            ? bufferevent_socket_new(base_, -1, BEV_OPT_CLOSE_ON_FREE)
            : options_.tls->Accept(base_, -1, [](const std::string&) {});
    // libevent then uses plaintext, which OnRequest refuses.
    if (stream == nullptr) return nullptr;
    // A browser would ask its user to choose a certificate.
    if (options_.tls != nullptr && !IsApi())
      SSL_set_verify(bufferevent_openssl_get_ssl(stream), SSL_VERIFY_NONE,
                     nullptr);
    // libevent continues to read while a request is being answered.
    bufferevent_setwatermark(stream, EV_READ, 0,
                             options_.body_bytes_max + kMiB);
    if (IsApi()) CountReceived(bufferevent_get_input(stream));
    bufferevent_incref(stream);
    streams_.push_back(stream);
    return stream;
  }

  // libevent moves a body in chunks out of the input before it is complete.
  void CountReceived(evbuffer* input) {
    received_[input] = 0;
    evbuffer_add_cb(
        input,
        [](evbuffer* buffer, const evbuffer_cb_info* change, void* self) {
          auto& received = static_cast<EventWebServer*>(self)->received_;
          if (received.contains(buffer)) received[buffer] += change->n_added;
        },
        this);
  }

  void Forget(bufferevent* stream) {
    received_.erase(bufferevent_get_input(stream));
    bufferevent_decref(stream);
  }

  // libevent 2.1 does not report the end of a connection without a request. It
  // does remove the callbacks of its stream.
  void Sweep() {
    std::erase_if(streams_, [this](bufferevent* stream) {
      bufferevent_event_cb on_event = nullptr;
      bufferevent_getcb(stream, nullptr, nullptr, &on_event, nullptr);
      if (on_event == nullptr) Forget(stream);
      return on_event == nullptr;
    });
    evconnlistener_enable(listener_);

    if (streams_.size() < options_.connections_max) return;
    std::set<bufferevent*> busy;
    for (const auto& each : exchanges_) busy.insert(each->stream());
    const auto idle = std::ranges::find_if(
        streams_, [&](bufferevent* stream) { return !busy.contains(stream); });
    if (idle == streams_.end()) {
      evconnlistener_disable(listener_);
      return;
    }
    shutdown(bufferevent_getfd(*idle), SHUT_RDWR);
    Forget(*idle);
    streams_.erase(idle);
  }

  // Closes the newest connections with large buffers. Small requests therefore
  // continue while clients do not finish or do not read large ones.
  void LimitBuffers() {
    if (!IsApi()) return;
    size_t total = 0;
    for (bufferevent* const stream : streams_) {
      const size_t bytes = received_[bufferevent_get_input(stream)] +
                           evbuffer_get_length(bufferevent_get_output(stream));
      total += bytes;
      if (total > kBufferedBytesMax && bytes > kWrittenPieceBytes)
        shutdown(bufferevent_getfd(stream), SHUT_RDWR);
    }
  }

  void AnswerRequest(WebRequest request,
                     const std::shared_ptr<WebExchange>& exchange) {
    if (options_.tls != nullptr) {
      request.lacks_certificate = !options_.tls->Permits(exchange->stream());
      if (SSL_get0_peer_certificate(
              bufferevent_openssl_get_ssl(exchange->stream())) != nullptr)
        request.certificate =
            options_.tls->Peer(exchange->stream(), options_.common_name);
    }
    options_.answer(std::move(request), [this, exchange](WebAnswer answer) {
      PostToBase(base_, [this, exchange, answer = std::move(answer)] {
        if (bufferevent* const stream = exchange->stream()) {
          evbuffer* const input = bufferevent_get_input(stream);
          if (received_.contains(input))
            received_[input] = evbuffer_get_length(input);
        }
        exchange->Answer(answer);
        exchanges_.erase(exchange);
        if (stopping_ && exchanges_.empty())
          event_base_loopexit(base_, nullptr);
      });
    });
  }

  void OnRequest(evhttp_request* native) {
    if (!IsApi()) IgnoreKeepAlive(native);
    for (const auto& [name, value] : options_.headers)
      evhttp_add_header(evhttp_request_get_output_headers(native), name.c_str(),
                        value.c_str());
    const auto exchange = std::make_shared<WebExchange>(base_, native);
    const auto end = [this, exchange] {
      exchange->End();
      exchanges_.erase(exchange);
    };
    exchanges_.insert(exchange);
    const bool permitted =
        !stopping_ &&
        (options_.tls == nullptr ||
         bufferevent_openssl_get_ssl(exchange->stream()) != nullptr);
    if (permitted && IsApi())
      return AnswerRequest(RequestFrom(native), exchange);
    if (permitted &&
        handlers_->Run([this, exchange, end, request = RequestFrom(native)] {
          options_.handle(request, *exchange);
          PostToBase(base_, end);
        }))
      return;
    exchange->SetHead(HTTP_SERVUNAVAIL, "text/plain");
    end();
  }

  const Options options_;
  const int32_t port_;
  event_base* const base_ = CHECK_NOTNULL(event_base_new());
  evhttp* const http_ = CHECK_NOTNULL(evhttp_new(base_));

  // Only on the thread of libevent.
  evconnlistener* listener_ = nullptr;
  event* sweep_ = nullptr;
  std::vector<bufferevent*> streams_;
  // By input: the bytes of the requests that are not answered yet.
  std::map<evbuffer*, size_t> received_;
  std::set<std::shared_ptr<WebExchange>> exchanges_;
  bool stopping_ = false;

  std::optional<env::ThreadPool> handlers_;
  std::thread thread_;
};

}  // namespace

std::string UrlDecoded(const std::string& text, bool plus_is_space) {
  size_t size = 0;
  const std::unique_ptr<char, decltype(&std::free)> decoded(
      CHECK_NOTNULL(evhttp_uridecode(text.c_str(), plus_is_space, &size)),
      std::free);
  return std::string(decoded.get(), size);
}

absl::StatusOr<std::unique_ptr<WebServer>> WebServer::Start(Options options) {
  ASSIGN_OR_RETURN(const int listening,
                   env::OpenListeningSocket(options.host, options.port));
  evthread_use_pthreads();
  return std::make_unique<EventWebServer>(std::move(options), listening);
}

}  // namespace barnabas::rpc
