// BrokerContext: what the listeners of a broker use, whatever their protocol.
//
// BrokerCore fills it, and each listener completes a copy. All pointers are
// set, and everything outlives the listeners.
#ifndef BARNABAS_BROKER_REQUESTS_BROKER_CONTEXT_H_
#define BARNABAS_BROKER_REQUESTS_BROKER_CONTEXT_H_

#include <memory>
#include <string>

#include "broker/partition/background_check.h"
#include "broker/partition/compactor.h"
#include "broker/partition/data_loops.h"
#include "broker/partition/disk_guard.h"
#include "broker/partition/partition_table.h"
#include "broker/requests/batch_validator.h"
#include "broker/requests/buffer_pool.h"
#include "broker/requests/produce_intake.h"
#include "broker/requests/quota_buckets.h"
#include "broker/requests/replica_fallback.h"
#include "metadata/access/authorizer.h"
#include "metadata/access/caller.h"
#include "proto/types/ids.h"
#include "storage/env/clock.h"

namespace barnabas::broker {

inline constexpr char kClientListener[] = "client";
inline constexpr char kExternalListener[] = "external";
inline constexpr char kPeerListener[] = "peer";

class Authenticator;
class TransactionCalls;

struct BrokerContext {
  BrokerId self;
  const env::Clock* clock = nullptr;
  PartitionTable* table = nullptr;
  ProduceIntake* intake = nullptr;
  BatchValidator* validator = nullptr;
  // Loops for reading, and for timers of streams and calls.
  const DataLoops* reading = nullptr;
  BufferPool* buffers = nullptr;
  Compactor* compactor = nullptr;
  BackgroundCheck* background_check = nullptr;
  // The thread that reads logs to check them.
  env::WorkerPool* checker = nullptr;
  ReplicaFallback* fallback = nullptr;
  const DiskGuard* disk = nullptr;
  std::string data_dir;
  TransactionCalls* transactions = nullptr;
  // The listener on which the services answer.
  std::string listener = kClientListener;
  std::shared_ptr<QuotaBuckets> quotas = std::make_shared<QuotaBuckets>();
  // May be null in tests.
  access::Recorder* recorder = nullptr;
  // Null without the section `authentication`, and on the peer listener.
  Authenticator* authenticator = nullptr;
  // From the node file: whether callers need no credential, and whether the
  // user of a certificate is its common name.
  bool anonymous = true;
  bool common_name = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_BROKER_CONTEXT_H_
