// ScriptedCluster: brokers in the test's process whose behaviour the test
// defines.
//
// They are real gRPC servers on loopback with the services that clients need,
// and keep logs in memory. Tests can make them refuse batches, break streams,
// move leaders, stop and start brokers, be silent, and withhold credit. One
// lock protects everything except gRPC.
#ifndef BARNABAS_TESTS_CLIENT_SCRIPTED_SCRIPTED_CLUSTER_H_
#define BARNABAS_TESTS_CLIENT_SCRIPTED_SCRIPTED_CLUSTER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "barnabas/v1/consumer.pb.h"
#include "barnabas/v1/discovery.pb.h"
#include "proto/types/error_code.h"
#include "tests/client/scripted/scripted_partition.h"

namespace barnabas::testing_client {

// How a broker handles one batch of a produce frame.
struct Fate {
  enum class Kind {
    kStore,
    // Refuse it with `code` and do not store it.
    kRefuse,
    // End the stream without a response, before or after storing the batch.
    kTearBefore,
    kTearAfter,
    // Store it and never respond.
    kSwallow,
    // Store it and acknowledge it twice.
    kAcknowledgeTwice,
  };
  Kind kind = Kind::kStore;
  ErrorCode code = ErrorCode::kUnspecified;
  // Indexes of the records in the refusal.
  std::vector<int32_t> records = {};
};

struct ProducedBatch {
  std::string topic;
  int32_t partition = 0;
  int broker = 0;
  // Number of batches in the whole cluster so far, including this one.
  int64_t count = 0;
  record::BatchHeader header;
  // The values of all its records.
  std::vector<std::string> values;
};

struct ScriptedTopic {
  std::string id;
  std::vector<ScriptedPartition> partitions;
  // The largest accepted batch; 0 for no limit. `tells_bytes_max` determines
  // whether Discovery reports it.
  int64_t batch_bytes_max = 0;
  bool tells_bytes_max = false;
};

// State shared by all brokers.
struct ScriptedState {
  absl::Mutex mutex;
  // Signalled when logs, leaders or brokers change.
  absl::CondVar changed;
  std::map<std::string, ScriptedTopic> topics ABSL_GUARDED_BY(mutex);
  // Client port of each broker; 0 while it is stopped.
  std::vector<int> ports ABSL_GUARDED_BY(mutex);
  // The host that brokers advertise.
  std::string host ABSL_GUARDED_BY(mutex) = "127.0.0.1";
  std::function<Fate(const ProducedBatch&)> fate ABSL_GUARDED_BY(mutex);
  int64_t produced ABSL_GUARDED_BY(mutex) = 0;
  int64_t refused ABSL_GUARDED_BY(mutex) = 0;
  int64_t credit_bytes ABSL_GUARDED_BY(mutex) = 16 * 1024 * 1024;
  // Whether the credit of the first frame of a produce stream is not returned.
  bool keeps_credit ABSL_GUARDED_BY(mutex) = false;
  // The most credit that a frame has used, with the credit that was kept.
  int64_t credit_used_max ABSL_GUARDED_BY(mutex) = 0;
  int64_t heartbeat_ms ABSL_GUARDED_BY(mutex) = 100;
  bool silent ABSL_GUARDED_BY(mutex) = false;
  // Brokers that accept connections and requests but do nothing, like a process
  // after SIGSTOP.
  std::set<int> paused ABSL_GUARDED_BY(mutex);
  // Whether WatchMetadata waits for changes, which are never reported.
  // Otherwise it is unimplemented, and clients refresh their metadata when it
  // ends.
  bool has_watch ABSL_GUARDED_BY(mutex) = false;
  int64_t next_producer ABSL_GUARDED_BY(mutex) = 1;
  // The number of replicas in acknowledgements.
  int32_t replicas ABSL_GUARDED_BY(mutex) = 0;
  // The rack of each broker; none if absent. All brokers have in-sync replicas
  // of all partitions.
  std::map<int, std::string> racks ABSL_GUARDED_BY(mutex);
  // The log end of all partitions on brokers that do not lead them; that of the
  // leader if absent.
  std::optional<int64_t> replica_end ABSL_GUARDED_BY(mutex);
  bool refuses_replica_reads ABSL_GUARDED_BY(mutex) = false;
  // Leaders do not report offsets yet, as after an election.
  bool hides_offsets ABSL_GUARDED_BY(mutex) = false;
  // If set, records from this offset on differ from those that were read in
  // earlier leader epochs.
  std::optional<int64_t> divergence ABSL_GUARDED_BY(mutex);
  // All requests for fetch sessions, with their broker.
  std::vector<std::pair<int, v1::AddSession>> sessions ABSL_GUARDED_BY(mutex);
  // The heartbeat interval that the last produce stream has asked for.
  int64_t heartbeat_asked_ms ABSL_GUARDED_BY(mutex) = 0;
  // Counters.
  int64_t streams_opened ABSL_GUARDED_BY(mutex) = 0;
  int64_t frame_bytes_max ABSL_GUARDED_BY(mutex) = 0;
  int64_t identities ABSL_GUARDED_BY(mutex) = 0;
  // The DescribeCluster calls that each broker got.
  std::map<int, int64_t> described ABSL_GUARDED_BY(mutex);
  // The ListOffsets calls that each broker got.
  std::map<int, int64_t> listed ABSL_GUARDED_BY(mutex);

  // Waits while `broker` is paused.
  void AwaitResumed(int broker) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  ScriptedTopic* FindById(const std::string& id, std::string* name)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
};

class ScriptedBroker;

class ScriptedCluster {
 public:
  explicit ScriptedCluster(int brokers = 1);
  ~ScriptedCluster();

  std::string Endpoint(int broker) const;

  // Adds a topic. The brokers lead its partitions in turn.
  void AddTopic(const std::string& name, int partitions);
  void DeleteTopic(const std::string& name);
  void MoveLeader(const std::string& topic, int32_t partition, int broker);
  // Closes all connections. Start uses the same port again.
  void Stop(int broker);
  void Start(int broker);
  // See ScriptedState::paused.
  void Pause(int broker);
  void Resume(int broker);
  // Sends GoAway on all streams, which end at the client's next message.
  void GoAway(int broker);

  void SetFate(std::function<Fate(const ProducedBatch&)> fate);
  // Calls `change` with the lock held, for changes that have no method.
  void Change(const std::function<void(ScriptedState*)>& change);

  // Waits until `condition` holds. It is checked, with the lock held, after
  // each change.
  void Await(const std::function<bool(const ScriptedState&)>& condition);

  std::vector<std::string> Values(const std::string& topic, int32_t partition);

 private:
  const std::shared_ptr<ScriptedState> state_;
  std::vector<std::unique_ptr<ScriptedBroker>> brokers_;
  std::vector<int> ports_;
};

}  // namespace barnabas::testing_client

#endif  // BARNABAS_TESTS_CLIENT_SCRIPTED_SCRIPTED_CLUSTER_H_
