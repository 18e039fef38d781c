#include "tests/tools/kafka_client/mock_broker.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "storage/env/net/socket_address.h"

namespace barnabas::kafka_client {

MockBroker::MockBroker()
    : listener_(env::OpenListeningSocket("127.0.0.1", 0).value()) {
  CHECK(fcntl(listener_, F_SETFL, 0) == 0);
  On<kafka::ApiVersionsRequest>([this](const auto&, auto& response) {
    const absl::MutexLock lock(&mutex_);
    for (const auto& [key, api] : apis_)
      response.api_keys.push_back({key, 0, api.newest});
  });
  Answer<kafka::MetadataRequest>(Metadata());
  acceptor_ = std::thread([this] { Accept(); });
}

MockBroker::~MockBroker() {
  shutdown(listener_, SHUT_RDWR);
  acceptor_.join();
  for (const int socket : sockets_) close(socket);
  close(listener_);
}

int32_t MockBroker::port() const { return env::LocalAddress(listener_).port(); }

kafka::MetadataResponse MockBroker::Metadata() const {
  return {.brokers = {{1, "127.0.0.1", port()}}, .cluster_id = "one"};
}

void MockBroker::Distort(std::function<void(std::string&)> distort) {
  const absl::MutexLock lock(&mutex_);
  distort_ = std::move(distort);
}

void MockBroker::CloseConnections() {
  const absl::MutexLock lock(&mutex_);
  for (const int socket : sockets_) shutdown(socket, SHUT_RDWR);
}

void MockBroker::Accept() {
  std::vector<std::thread> threads;
  for (int socket; (socket = accept(listener_, nullptr, nullptr)) >= 0;) {
    const absl::MutexLock lock(&mutex_);
    ++connections_;
    sockets_.push_back(socket);
    threads.emplace_back([this, socket] { Serve(socket); });
  }
  CloseConnections();
  for (std::thread& thread : threads) thread.join();
}

void MockBroker::Serve(int socket) {
  std::string bytes;
  const auto receive = [&](uint32_t size) {
    bytes.resize(size);
    return recv(socket, bytes.data(), size, MSG_WAITALL) == size;
  };
  while (receive(4) && receive(kafka::Reader(bytes).Int<uint32_t>())) {
    ++requests_;
    kafka::Reader in(bytes);
    const auto key = in.Int<int16_t>();
    const auto version = in.Int<int16_t>();
    const auto correlation = in.Int<int32_t>();
    in.KeyText();
    absl::ReleasableMutexLock lock(&mutex_);
    const Served api = apis_.at(key);
    const auto distort = distort_;
    lock.Release();
    CHECK(version <= api.newest) << "the client keeps to the offered versions";
    const std::string body = api.answer(in.Bytes(in.bytes_left()), version);
    kafka::Writer out;
    out.Int(static_cast<int32_t>(body.size() + 4));
    out.Int(correlation);
    std::string frame = out.Take() + body;
    if (distort) distort(frame);
    if (send(socket, frame.data(), frame.size(), MSG_NOSIGNAL) < 0) return;
  }
}

}  // namespace barnabas::kafka_client
