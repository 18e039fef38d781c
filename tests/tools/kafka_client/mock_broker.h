// MockBroker: answers Kafka's requests on a free loopback port, as a test says.
//
// Each connection has a thread, on which the answers are computed. The methods
// are thread-safe. At first it is broker 1, the only one of the cluster "one".
#ifndef BARNABAS_TESTS_TOOLS_KAFKA_CLIENT_MOCK_BROKER_H_
#define BARNABAS_TESTS_TOOLS_KAFKA_CLIENT_MOCK_BROKER_H_

#include <glog/logging.h>

#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "tools/kafka_client/messages.h"

namespace barnabas::kafka_client {

class MockBroker {
 public:
  MockBroker();
  ~MockBroker();

  // Offers a request to later connections. `answer` fills in the response.
  template <typename Request>
  void On(const std::function<void(const Request&,
                                   typename Usage<Request>::Response&)>& answer,
          kafka::Version newest = Request::kApi.newest) {
    const absl::MutexLock lock(&mutex_);
    apis_[Request::kApi.key] = {
        newest, [answer](std::string_view bytes, kafka::Version version) {
          const kafka::Format format = Request::kApi.FormatOf(version);
          Request request;
          CHECK(kafka::Decoder(bytes.substr(format.flexible), format)
                    .Decode(request));
          typename Usage<Request>::Response response;
          answer(request, response);
          kafka::Encoder encoder(format);
          if (format.flexible) encoder.out().EndStructure({});
          CHECK(encoder.Encode(response));
          return encoder.out().Take();
        }};
  }
  template <typename Request>
  void Answer(const typename Usage<Request>::Response& fixed,
              kafka::Version newest = Request::kApi.newest) {
    On<Request>([fixed](const auto&, auto& response) { response = fixed; },
                newest);
  }
  // Changes each later frame before it is sent.
  void Distort(std::function<void(std::string&)> distort);
  void CloseConnections();

  kafka::MetadataResponse Metadata() const;
  int32_t port() const;
  std::string address() const { return "127.0.0.1:" + std::to_string(port()); }
  int connections() const { return connections_; }
  int requests() const { return requests_; }

 private:
  struct Served {
    kafka::Version newest = 0;
    std::function<std::string(std::string_view, kafka::Version)> answer;
  };

  void Accept();
  void Serve(int socket);

  const int listener_;
  std::atomic<int> connections_ = 0;
  std::atomic<int> requests_ = 0;

  absl::Mutex mutex_;
  std::map<int16_t, Served> apis_ ABSL_GUARDED_BY(mutex_);
  std::function<void(std::string&)> distort_ ABSL_GUARDED_BY(mutex_);
  std::vector<int> sockets_ ABSL_GUARDED_BY(mutex_);
  std::thread acceptor_;
};

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TESTS_TOOLS_KAFKA_CLIENT_MOCK_BROKER_H_
