#include "storage/object/http_client.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <glog/logging.h>

#include <algorithm>
#include <array>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/error.h"
#include "proto/types/text.h"

namespace barnabas::object {
namespace {

constexpr size_t kResponseHeaderBytesMax = 64 * kKiB;
constexpr int kIdleConnectionsMax = 128;

// The functions of libcurl. The library is never unloaded.
struct Curl {
  void* library = dlopen("libcurl.so.4", RTLD_NOW);
  std::string error = library == nullptr ? dlerror() : "";

  void* Find(const char* name) {
    if (library == nullptr) return nullptr;
    void* const found = dlsym(library, name);
    if (found == nullptr) error = absl::StrCat("it lacks ", name);
    return found;
  }

#define BARNABAS_CURL(name)       \
  decltype (&curl_##name)(name) = \
      reinterpret_cast<decltype(&curl_##name)>(Find("curl_" #name))
  BARNABAS_CURL(global_init);
  BARNABAS_CURL(easy_init);
  BARNABAS_CURL(easy_setopt);
  BARNABAS_CURL(easy_getinfo);
  BARNABAS_CURL(easy_strerror);
  BARNABAS_CURL(easy_cleanup);
  BARNABAS_CURL(slist_append);
  BARNABAS_CURL(slist_free_all);
  BARNABAS_CURL(multi_init);
  BARNABAS_CURL(multi_setopt);
  BARNABAS_CURL(multi_add_handle);
  BARNABAS_CURL(multi_remove_handle);
  BARNABAS_CURL(multi_perform);
  BARNABAS_CURL(multi_info_read);
  BARNABAS_CURL(multi_poll);
  BARNABAS_CURL(multi_wakeup);
  BARNABAS_CURL(multi_cleanup);
#undef BARNABAS_CURL
};

// One request and its response.
class Transfer {
 public:
  Transfer(const Curl* curl, HttpRequest request, HttpClient::Answered done)
      : curl_(curl), request_(std::move(request)), done_(std::move(done)) {}
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;
  ~Transfer() {
    curl_->easy_cleanup(handle_);
    curl_->slist_free_all(headers_);
  }

  CURL* handle() const { return handle_; }

  CURLcode Prepare(const HttpOptions& options) {
    if (handle_ == nullptr) return CURLE_FAILED_INIT;
    CURLcode result = CURLE_OK;
    const auto set = [&](CURLoption option, auto value) {
      if (result == CURLE_OK)
        result = curl_->easy_setopt(handle_, option, value);
    };
    const std::string url =
        absl::StrCat(request_.origin, request_.path,
                     request_.query.empty() ? "" : "?", request_.query);
    const int64_t patience_s =
        std::max<int64_t>(absl::ToInt64Seconds(options.patience), 1);
    set(CURLOPT_ERRORBUFFER, cause_.data());
    set(CURLOPT_URL, url.c_str());
    set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
    set(CURLOPT_USERAGENT, "barnabas");
    if (!request_.bypasses_proxy) proxy_ = options.proxy.origin;
    set(CURLOPT_PROXY, proxy_.c_str());
    set(CURLOPT_NOPROXY, "");
    set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    if (!proxy_.empty() && !options.proxy.login.empty())
      set(CURLOPT_PROXYUSERPWD, options.proxy.login.c_str());
    set(CURLOPT_NOSIGNAL, 1L);
    // With HTTP/2, all downloads would share the speed of one connection.
    set(CURLOPT_HTTP_VERSION, int64_t{CURL_HTTP_VERSION_1_1});
    set(CURLOPT_CONNECTTIMEOUT, patience_s);
    set(CURLOPT_LOW_SPEED_TIME, patience_s);
    set(CURLOPT_LOW_SPEED_LIMIT, kKiB);
    set(CURLOPT_BUFFERSIZE, 128 * kKiB);
    set(CURLOPT_WRITEFUNCTION, &OnBody);
    set(CURLOPT_WRITEDATA, this);
    set(CURLOPT_HEADERFUNCTION, &OnHeader);
    set(CURLOPT_HEADERDATA, this);
    if (!options.ca_file.empty()) set(CURLOPT_CAINFO, options.ca_file.c_str());
    // libcurl repeats a request by itself if a reused connection has died.
    if (request_.method == "PUT") {
      set(CURLOPT_FRESH_CONNECT, 1L);
      set(CURLOPT_FORBID_REUSE, 1L);
    }
    if (request_.body != nullptr) {
      set(CURLOPT_POSTFIELDSIZE_LARGE, std::ssize(*request_.body));
      set(CURLOPT_POSTFIELDS, request_.body->data());
    }
    for (const auto& [name, value] : request_.headers) {
      headers_ = curl_->slist_append(headers_,
                                     absl::StrCat(name, ": ", value).c_str());
      if (headers_ == nullptr) return CURLE_OUT_OF_MEMORY;
    }
    set(CURLOPT_HTTPHEADER, headers_);
    return result;
  }

  void Finish(CURLcode code) {
    int64_t status = 0;
    if (code == CURLE_OK)
      code = curl_->easy_getinfo(handle_, CURLINFO_RESPONSE_CODE, &status);
    if (code != CURLE_OK) return done_(ErrorOf(code));
    response_.status = static_cast<int>(status);
    if (request_.origin.starts_with("http:")) response_.proxy = proxy_;
    done_(std::move(response_));
  }

 private:
  static size_t OnBody(char* bytes, size_t /*one*/, size_t size, void* self) {
    auto& transfer = *static_cast<Transfer*>(self);
    std::string& body = transfer.response_.body;
    if (body.size() + size > transfer.request_.response_bytes_max) return 0;
    body.append(bytes, size);
    return size;
  }

  static size_t OnHeader(char* bytes, size_t /*one*/, size_t size, void* self) {
    auto& transfer = *static_cast<Transfer*>(self);
    transfer.header_bytes_ += size;
    if (transfer.header_bytes_ > kResponseHeaderBytesMax) return 0;
    const absl::string_view line(bytes, size);
    const size_t colon = line.find(':');
    if (colon == absl::string_view::npos) return size;
    const std::string name = absl::AsciiStrToLower(line.substr(0, colon));
    const std::string value(absl::StripAsciiWhitespace(line.substr(colon + 1)));
    transfer.response_.headers[name] = value;
    if (size_t length = 0; name == "content-length" &&
                           absl::SimpleAtoi(value, &length) &&
                           length <= transfer.request_.response_bytes_max)
      transfer.response_.body.reserve(length);
    return size;
  }

  absl::Status ErrorOf(CURLcode code) const {
    std::string cause =
        cause_[0] == '\0' ? curl_->easy_strerror(code) : ToUtf8(cause_.data());
    const char* hint =
        proxy_.empty()
            ? "check the address, and that the server runs"
            : "check remote.proxy, and that the proxy permits this server";
    if (code == CURLE_WRITE_ERROR) {
      cause = "the response is larger than the request permits";
    } else if (code == CURLE_PEER_FAILED_VERIFICATION ||
               code == CURLE_SSL_CACERT_BADFILE) {
      hint =
          "use the host name in the server's certificate, and name its CA in "
          "remote.ca_file";
    } else if (code == CURLE_SSL_CONNECT_ERROR) {
      hint = "if the server has no TLS, begin its address with http://";
    }
    return MakeError(ErrorCode::kRemoteUnavailable,
                     absl::StrCat(request_.origin,
                                  proxy_.empty() ? "" : " through the proxy ",
                                  proxy_, ": ", cause),
                     hint);
  }

  const Curl* const curl_;
  const HttpRequest request_;
  const HttpClient::Answered done_;

  CURL* const handle_ = curl_->easy_init();
  std::string proxy_;
  curl_slist* headers_ = nullptr;
  std::array<char, CURL_ERROR_SIZE> cause_ = {};
  size_t header_bytes_ = 0;
  HttpResponse response_;
};

class CurlClient final : public HttpClient {
 public:
  CurlClient(Curl curl, HttpOptions options)
      : curl_(std::move(curl)), options_(std::move(options)) {
    CHECK_EQ(curl_.multi_setopt(multi_, CURLMOPT_MAXCONNECTS,
                                int64_t{kIdleConnectionsMax}),
             CURLM_OK);
    thread_ = std::thread([this] { Run(); });
  }

  ~CurlClient() override {
    {
      absl::MutexLock lock(&mutex_);
      stopped_ = true;
    }
    curl_.multi_wakeup(multi_);
    thread_.join();
    for (const auto& [handle, transfer] : running_)
      curl_.multi_remove_handle(multi_, handle);
    curl_.multi_cleanup(multi_);
  }

  void Send(HttpRequest request, Answered done) override {
    absl::MutexLock lock(&mutex_);
    if (stopped_) return;
    queued_.emplace_back(std::move(request), std::move(done));
    curl_.multi_wakeup(multi_);
  }

 private:
  using Queue = std::vector<std::pair<HttpRequest, Answered>>;

  // If a wake-up fails, the poll still ends after a second.
  void Run() {
    while (BeginQueued()) {
      int count = 0;
      CHECK_EQ(curl_.multi_perform(multi_, &count), CURLM_OK);
      while (const CURLMsg* message = curl_.multi_info_read(multi_, &count)) {
        const CURLcode code = message->data.result;
        const auto ended = running_.extract(message->easy_handle);
        curl_.multi_remove_handle(multi_, ended.key());
        ended.mapped()->Finish(code);
      }
      CHECK_EQ(curl_.multi_poll(multi_, nullptr, 0, 1000, nullptr), CURLM_OK);
    }
  }

  // Returns false after the stop.
  bool BeginQueued() {
    Queue queued;
    {
      absl::MutexLock lock(&mutex_);
      if (stopped_) return false;
      queued.swap(queued_);
    }
    for (auto& [request, done] : queued) {
      auto transfer = std::make_unique<Transfer>(&curl_, std::move(request),
                                                 std::move(done));
      if (const CURLcode code = transfer->Prepare(options_); code != CURLE_OK) {
        transfer->Finish(code);
        continue;
      }
      CURL* const handle = transfer->handle();
      CHECK_EQ(curl_.multi_add_handle(multi_, handle), CURLM_OK);
      running_[handle] = std::move(transfer);
    }
    return true;
  }

  const Curl curl_;
  const HttpOptions options_;
  CURLM* const multi_ = curl_.multi_init();

  // No other lock is taken while this one is held.
  absl::Mutex mutex_;
  Queue queued_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;

  // Only the thread uses it.
  std::map<CURL*, std::unique_ptr<Transfer>> running_;
  std::thread thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<HttpClient>> StartHttpClient(
    const HttpOptions& options) {
  Curl curl;
  if (curl.error.empty()) {
    const CURLcode code = curl.global_init(CURL_GLOBAL_DEFAULT);
    if (code == CURLE_OK)
      return std::make_unique<CurlClient>(std::move(curl), options);
    curl.error = curl.easy_strerror(code);
  }
  return MakeError(
      ErrorCode::kUnsupportedFeature,
      absl::StrCat("a bucket needs libcurl, which cannot be loaded: ",
                   curl.error),
      "install libcurl 7.68 or later; Debian's package is libcurl4");
}

}  // namespace barnabas::object
