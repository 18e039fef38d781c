// KafkaServer: what the connections of one listener share.
//
// It has the table of APIs, their metrics and the logs of refusals. It outlives
// the connections and their calls. Thread-safe.
#ifndef BARNABAS_BROKER_KAFKA_SERVER_H_
#define BARNABAS_BROKER_KAFKA_SERVER_H_

#include <cstdint>
#include <vector>

#include "broker/kafka/buffer_budget.h"
#include "broker/kafka/context.h"
#include "broker/kafka/served_api.h"
#include "broker/partition/replication_metrics.h"
#include "storage/env/metrics.h"
#include "storage/env/net/refusal_log.h"

namespace barnabas::broker {

class KafkaServer {
 public:
  struct Row : ServedApi {
    env::Counter* requests = nullptr;
  };

  KafkaServer(KafkaContext context, const std::vector<ServedApi>& apis,
              BufferBudget* budget, env::Registry* registry);

  const KafkaContext& context() const { return context_; }
  BufferBudget& budget() const { return *budget_; }
  // Returns null for a key that is not served.
  const Row* Find(int16_t key) const;
  void CountError(const kafka::Api& api, kafka::Error error) const;
  const ProduceStages& stages() const { return stages_; }
  // Both limit the number of their lines.
  env::RefusalLog& closed_log() { return closed_log_; }
  env::RefusalLog& refused_log() { return refused_log_; }

 private:
  const KafkaContext context_;
  BufferBudget* const budget_;
  env::Registry* const registry_;
  const ProduceStages stages_;

  // By key.
  std::vector<Row> rows_;
  env::RefusalLog closed_log_;
  env::RefusalLog refused_log_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_SERVER_H_
