#include "tools/kafka_client/kafka_source.h"

#include <csignal>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/env/credentials/https_get.h"
#include "tools/kafka_client/admin_calls.h"
#include "tools/kafka_client/broker_pool.h"
#include "tools/kafka_client/client_settings.h"
#include "tools/kafka_client/connector.h"
#include "tools/kafka_client/group_calls.h"
#include "tools/kafka_client/record_calls.h"

namespace barnabas::kafka_client {
namespace {

// It is not in the header, so that callers do not compile Kafka's messages.
class PooledSource final : public KafkaSource {
 public:
  PooledSource(const Options& options, const ClientSettings& settings,
               const std::vector<std::string>& endpoints)
      : bootstrap_(absl::StrJoin(endpoints, ",")),
        connector_(settings, options.cluster_id, options.clock,
                   options.timeout),
        pool_(endpoints, &connector_) {}

  BrokerPool& pool() { return pool_; }
  std::string bootstrap() const override { return bootstrap_; }
  std::string cluster_id() const override { return connector_.cluster_id(); }

  absl::StatusOr<mirror::SourceTopics> Topics(
      const std::vector<std::string>& names, int32_t broker) override {
    const std::set<std::string> unique(names.begin(), names.end());
    std::optional<std::vector<std::string>> asked;
    if (!names.empty()) asked.emplace(unique.begin(), unique.end());
    ASSIGN_OR_RETURN(const auto metadata, pool_.Metadata(broker, asked));
    return TopicsOf(metadata, names);
  }
  Results<mirror::SourceSettings> TopicSettings(
      const std::vector<std::string>& names, int32_t broker) override {
    return ReadTopicSettings(pool_, names, broker);
  }

  Results<int64_t> Bounds(const Positions& positions,
                          mirror::Bound bound) override {
    return ListBounds(pool_, positions, bound);
  }
  Results<mirror::EpochEnd> EndsOfEpochs(const Positions& positions) override {
    return ListEpochEnds(pool_, positions);
  }
  absl::StatusOr<mirror::Fetched> Fetch(
      const Positions& positions, const mirror::FetchLimits& limits) override {
    return FetchBatches(pool_, positions, limits);
  }
  absl::StatusOr<int64_t> NewProducerId() override {
    return InitProducer(pool_);
  }
  Results<int64_t> Produce(
      const Positions& positions,
      const std::vector<std::string_view>& batches) override {
    return ProduceBatches(pool_, positions, batches);
  }

  absl::StatusOr<mirror::SourceGroups> Groups(NameFilter wants_group,
                                              NameFilter wants_topic,
                                              bool stable) override {
    return ReadGroups(pool_, wants_group, wants_topic, stable);
  }
  absl::StatusOr<mirror::CommittedOffsets> Committed(
      const std::string& group) override {
    return ReadGroupOffsets(pool_, group);
  }
  absl::Status Commit(const std::string& group,
                      const mirror::CommittedOffsets& offsets) override {
    return CommitGroupOffsets(pool_, group, offsets);
  }

  absl::StatusOr<std::vector<v1::Acl>> Acls() override {
    return ReadAcls(pool_);
  }
  absl::Status CreateAcls(const std::vector<v1::Acl>& acls) override {
    return AddAcls(pool_, acls);
  }
  absl::Status DeleteAcls(const std::vector<v1::Acl>& acls) override {
    return RemoveAcls(pool_, acls);
  }
  absl::StatusOr<std::vector<v1::Quota>> Quotas() override {
    return ReadQuotas(pool_);
  }
  absl::StatusOr<mirror::Settings> BrokerSettings() override {
    return ReadBrokerSettings(pool_, /*with_defaults=*/true);
  }
  SourceInventory Inventory() override {
    return ReadInventory(pool_, connector_.principal());
  }

 private:
  const std::string bootstrap_;
  Connector connector_;
  BrokerPool pool_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<KafkaSource>> KafkaSource::Connect(
    const Options& options) {
  const auto settings = ParseClientSettings(options.config);
  if (!settings.ok())
    return options.config_path.empty()
               ? settings.status()
               : WithContext(settings.status(), ToUtf8(options.config_path));
  ASSIGN_OR_RETURN(
      const auto endpoints,
      ParseBootstrap(options.bootstrap.empty() ? settings->bootstrap
                                               : options.bootstrap));
  if (settings->sasl && settings->sasl->token_url.starts_with("http")) {
    std::signal(SIGPIPE, SIG_IGN);
    credentials::PrepareHttpsGet();
  }
  auto source = std::make_unique<PooledSource>(options, *settings, endpoints);
  const absl::Status status = source->pool().Refresh();
  if (absl::IsDeadlineExceeded(status))
    return MakeError(ErrorCode::kBrokerNotAvailable, AsStd(status.message()),
                     HintOf(status));
  RETURN_IF_ERROR(status);
  return source;
}

}  // namespace barnabas::kafka_client
