#include "tools/kafka_client/broker_pool.h"

#include <algorithm>
#include <atomic>
#include <thread>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"

namespace barnabas::kafka_client {
namespace {

constexpr size_t kParallelCallsMax = 32;
constexpr size_t kIdleConnectionsMax = 512;
// Load balancers drop idle connections without notice, some after four minutes.
constexpr absl::Duration kIdleTimeMax = absl::Minutes(2);
constexpr absl::Duration kFailureMemory = absl::Minutes(2);
// The preferred broker changes, because an isolated one never gets new
// metadata.
constexpr absl::Duration kPreferenceTime = absl::Seconds(30);

// Sorts by a time that other threads may change meanwhile.
template <typename T, typename TimeOf>
void SortByTime(std::vector<T>& items, TimeOf time_of) {
  std::multimap<absl::Duration, T> sorted;
  for (const T& item : items) sorted.emplace(time_of(item), item);
  items.clear();
  for (const auto& [time, item] : sorted) items.push_back(item);
}

}  // namespace

void InParallel(size_t count, absl::FunctionRef<void(size_t)> work) {
  std::atomic<size_t> next = 0;
  const auto run = [&] {
    for (size_t i = next++; i < count; i = next++) work(i);
  };
  std::vector<std::thread> threads;
  while (threads.size() + 1 < std::min(count, kParallelCallsMax))
    threads.emplace_back(run);
  run();
  for (std::thread& thread : threads) thread.join();
}

absl::Status BrokerPool::Use(int32_t broker, Traffic traffic, Work work) {
  if (broker == kAnyBroker) return UseAny(traffic, work);
  if (EndpointOf(broker).empty()) RETURN_IF_ERROR(Refresh());
  const std::string endpoint = EndpointOf(broker);
  if (endpoint.empty())
    return MakeError(ErrorCode::kBrokerNotAvailable,
                     absl::StrCat("the source has no live broker ", broker),
                     "start that broker, or wait for new leaders");
  const Attempt attempt = UseEndpoint(endpoint, traffic, timeout(), work);
  if (attempt.answered) return attempt.status;
  return WithContext(attempt.status,
                     absl::StrCat("broker ", broker,
                                  " of the source, advertised as ", endpoint));
}

absl::Status BrokerPool::UseAny(Traffic traffic, Work work) {
  std::vector<std::string> endpoints;
  for (const int32_t broker : Brokers())
    endpoints.push_back(EndpointOf(broker));
  std::erase(endpoints, "");
  for (const std::string& endpoint : bootstrap_) {
    if (std::count(endpoints.begin(), endpoints.end(), endpoint) == 0)
      endpoints.push_back(endpoint);
  }
  SortByTime(endpoints,
             [&](const std::string& each) { return LastFailure(each); });
  const absl::Duration deadline = Now() + 2 * timeout();
  absl::Status failure;
  for (const std::string& endpoint : endpoints) {
    const Attempt attempt = UseEndpoint(
        endpoint, traffic,
        endpoint == endpoints.back() ? timeout() : timeout() / 5, work);
    if (attempt.answered) return attempt.status;
    // A refusal says more than a broker that is down.
    if (failure.ok() ||
        (IsRetriable(CodeOf(failure)) && !IsRetriable(CodeOf(attempt.status))))
      failure = WithContext(attempt.status, "the source at " + endpoint);
    if (Now() >= deadline) break;
  }
  return failure;
}

BrokerPool::Attempt BrokerPool::UseEndpoint(const std::string& endpoint,
                                            Traffic traffic,
                                            absl::Duration greeting_timeout,
                                            Work work) {
  absl::Status status;
  std::unique_ptr<BrokerConnection> connection = TakeIdle(endpoint, traffic);
  if (connection != nullptr) {
    status = work(*connection);
    if (connection->broken() && absl::IsUnavailable(status)) connection.reset();
  }
  if (connection == nullptr) {
    auto opened = connector_.Open(endpoint, greeting_timeout);
    status = opened.ok() ? work(**opened) : opened.status();
    if (opened.ok()) connection = *std::move(opened);
  }
  const absl::Duration now = Now();
  const absl::MutexLock lock(&mutex_);
  std::erase_if(failures_, [&](const auto& failure) {
    return failure.first == endpoint || now - failure.second > kFailureMemory;
  });
  if (connection == nullptr || connection->broken()) {
    failures_[endpoint] = now;
    // Each of the other connections could cost another timeout.
    idle_.remove_if(
        [&](const Idle& idle) { return idle.endpoint == endpoint; });
    return {status, false};
  }
  idle_.push_front({endpoint, traffic, now, std::move(connection)});
  if (idle_.size() > kIdleConnectionsMax) idle_.pop_back();
  return {status, true};
}

std::unique_ptr<BrokerConnection> BrokerPool::TakeIdle(
    const std::string& endpoint, Traffic traffic) {
  const absl::MutexLock lock(&mutex_);
  while (!idle_.empty() && Now() - idle_.back().since > kIdleTimeMax)
    idle_.pop_back();
  for (auto at = idle_.begin(); at != idle_.end(); ++at) {
    if (at->traffic != traffic || at->endpoint != endpoint) continue;
    std::unique_ptr<BrokerConnection> connection = std::move(at->connection);
    idle_.erase(at);
    return connection->expiring() ? nullptr : std::move(connection);
  }
  return nullptr;
}

std::string BrokerPool::EndpointOf(int32_t broker) {
  const absl::MutexLock lock(&mutex_);
  const auto found = endpoints_.find(broker);
  return found == endpoints_.end() ? "" : found->second;
}

absl::Duration BrokerPool::LastFailure(const std::string& endpoint) {
  const absl::MutexLock lock(&mutex_);
  const auto found = failures_.find(endpoint);
  return found == failures_.end() ? -absl::InfiniteDuration() : found->second;
}

std::vector<int32_t> BrokerPool::Brokers() {
  std::vector<int32_t> brokers;
  {
    const absl::MutexLock lock(&mutex_);
    for (const auto& [broker, endpoint] : endpoints_) brokers.push_back(broker);
  }
  if (brokers.empty()) return brokers;
  std::rotate(brokers.begin(),
              brokers.begin() + Now() / kPreferenceTime % std::ssize(brokers),
              brokers.end());
  SortByTime(brokers,
             [&](int32_t each) { return LastFailure(EndpointOf(each)); });
  return brokers;
}

absl::StatusOr<kafka::MetadataResponse> BrokerPool::Metadata(
    int32_t broker, const std::optional<std::vector<std::string>>& topics) {
  kafka::MetadataRequest request{.allow_auto_topic_creation = false};
  if (topics) {
    for (const std::string& name : *topics)
      request.topics->push_back({.name = name});
  } else {
    request.topics.reset();
  }
  ASSIGN_OR_RETURN(kafka::MetadataResponse response, Call(broker, request));
  RETURN_IF_ERROR(connector_.Confirm(response));
  std::map<int32_t, std::string> endpoints;
  for (const auto& each : response.brokers) {
    if (each.node_id < 0 || each.host.empty() || each.port < 1 ||
        each.port > 65535 ||
        !endpoints
             .emplace(each.node_id,
                      JoinHostPort(Printable(each.host), each.port))
             .second)
      return WrongResponse(
          absl::StrCat("has an invalid address for broker ", each.node_id));
  }
  const absl::MutexLock lock(&mutex_);
  endpoints_ = std::move(endpoints);
  return response;
}

absl::Status BrokerPool::Refresh() {
  return Metadata(kAnyBroker, std::vector<std::string>()).status();
}

}  // namespace barnabas::kafka_client
