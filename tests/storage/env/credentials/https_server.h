// HttpsServer: serves given responses on loopback, and records the requests.
//
// It has its own CA, and serves one connection at a time. Thread-safe.
#ifndef BARNABAS_TESTS_STORAGE_ENV_CREDENTIALS_HTTPS_SERVER_H_
#define BARNABAS_TESTS_STORAGE_ENV_CREDENTIALS_HTTPS_SERVER_H_

#include <fcntl.h>
#include <glog/logging.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "storage/env/net/socket_address.h"
#include "storage/env/random.h"
#include "storage/env/system_clock.h"
#include "storage/env/tls/certificate_maker.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::credentials {

class HttpsServer {
 public:
  explicit HttpsServer(const std::string& certified_host = "127.0.0.1") {
    CHECK(std::signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    const absl::Time begin = env::SystemClock().Wall() - absl::Hours(1);
    const absl::Time end = begin + absl::Hours(2);
    const tls::CertifiedKey ca = tls::MakeCa(begin, end).value();
    const auto issued = tls::MakeCertificate(ca, {.name = "issuer",
                                                  .not_before = begin,
                                                  .not_after = end,
                                                  .hosts = {certified_host}});
    CHECK(tls::SaveCertificate(folder_, issued.value(), ca.certificate).ok());
    SSL_CTX_use_certificate_chain_file(context_.get(), Path("tls.crt").c_str());
    SSL_CTX_use_PrivateKey_file(context_.get(), Path("tls.key").c_str(),
                                SSL_FILETYPE_PEM);
    fcntl(listener_, F_SETFL, 0);
    thread_ = std::thread([this] {
      for (int next = 0; (next = accept(listener_, nullptr, nullptr)) >= 0;
           close(next))
        Answer(next);
    });
  }
  ~HttpsServer() {
    shutdown(listener_, SHUT_RDWR);
    thread_.join();
    close(listener_);
  }

  std::string Url(const std::string& path,
                  const std::string& host = "127.0.0.1") const {
    return absl::StrCat("https://", host, ":",
                        env::LocalAddress(listener_).port(), path);
  }
  // Its folder contains ca.crt.
  std::string Path(const std::string& file) const {
    return folder_ + "/" + file;
  }
  void Serve(const std::string& path, const std::string& body,
             const std::string& status = "200 OK") {
    ServeRaw(path, absl::StrCat("HTTP/1.1 ", status, "\r\nContent-Length: ",
                                body.size(), "\r\n\r\n", body));
  }
  // Other paths get no response.
  void ServeRaw(const std::string& path, const std::string& response) {
    const absl::MutexLock lock(&mutex_);
    responses_[path] = response;
  }
  std::vector<std::string> requests() {
    const absl::MutexLock lock(&mutex_);
    return requests_;
  }
  // Waits for `count` further requests.
  void AwaitRequests(size_t count) {
    const absl::MutexLock lock(&mutex_);
    count += requests_.size();
    const auto arrived = [&] { return requests_.size() >= count; };
    mutex_.Await(absl::Condition(&arrived));
  }

 private:
  void Answer(int descriptor) {
    const tls::Owned<SSL, SSL_free> ssl(SSL_new(context_.get()));
    SSL_set_fd(ssl.get(), descriptor);
    if (SSL_accept(ssl.get()) != 1) return;
    std::string request;
    char byte = 0;
    while (!request.ends_with("\r\n\r\n")) {
      if (SSL_read(ssl.get(), &byte, 1) != 1) return;
      request += byte;
    }
    absl::ReleasableMutexLock lock(&mutex_);
    requests_.push_back(request);
    const std::string response =
        responses_[request.substr(4, request.find(' ', 4) - 4)];
    lock.Release();
    if (response.empty()) {
      SSL_read(ssl.get(), &byte, 1);
    } else {
      SSL_write(ssl.get(), response.data(), static_cast<int>(response.size()));
    }
  }

  const std::string folder_ =
      absl::StrCat(testing::TempDir(), "/https-", env::RandomSeed());
  const int listener_ = env::OpenListeningSocket("127.0.0.1", 0).value();
  const tls::Owned<SSL_CTX, SSL_CTX_free> context_{
      SSL_CTX_new(TLS_server_method())};

  absl::Mutex mutex_;
  std::map<std::string, std::string> responses_;
  std::vector<std::string> requests_;
  std::thread thread_;
};

}  // namespace barnabas::credentials

#endif  // BARNABAS_TESTS_STORAGE_ENV_CREDENTIALS_HTTPS_SERVER_H_
