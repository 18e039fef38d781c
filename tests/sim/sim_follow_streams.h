// SimFollowStreams: the simulated streams on which brokers copy partitions.
//
// It takes the place of gRPC between LeaderLinks and LeaderFeed, and of the
// service that owns the feeds. Messages keep their wire format. Batches that
// the tap of the client takes may overtake other messages, as with gRPC's
// threads. If a process ends, its peers are notified, except after a power
// cut or behind a cut link: then they notice the silence.
#ifndef BARNABAS_TESTS_SIM_SIM_FOLLOW_STREAMS_H_
#define BARNABAS_TESTS_SIM_SIM_FOLLOW_STREAMS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/partition/partition_table.h"
#include "broker/replication/catch_up_limit.h"
#include "broker/requests/buffer_pool.h"
#include "client/rpc/byte_stream.h"
#include "proto/types/ids.h"
#include "storage/env/event_loop.h"
#include "tests/sim/controller_checker.h"
#include "tests/sim/sim_links.h"

namespace barnabas::sim {

class SimFollowStreams {
 public:
  // A running process of a broker.
  struct Process {
    BrokerId id;
    // "host:port" of its peer listener.
    std::string endpoint;
    std::string cluster_id;
    std::shared_ptr<env::EventLoop> loop;
    broker::PartitionTable* table = nullptr;
    broker::BufferPool* buffers = nullptr;
    broker::CatchUpLimit* limit = nullptr;
  };

  // Both must outlive the object.
  SimFollowStreams(SimLinks* links, ControllerChecker* checker)
      : links_(links), checker_(checker) {}

  void Add(const Process& process);
  // Ends all streams of the process. Call it after its loops have stopped and
  // before its table is destroyed. `silently`: nobody is notified.
  void Remove(BrokerId id, bool silently);

  // Opens a stream from the process `from`, for LeaderLinks.
  std::unique_ptr<rpc::ByteStream> Dial(
      BrokerId from, const std::string& endpoint,
      std::shared_ptr<env::EventLoop> loop, rpc::ByteStreamEvents* events,
      std::shared_ptr<rpc::ByteStreamTap> tap);

 private:
  struct Connection;
  class Client;
  struct Server {
    Process process;
    // The latest stream of each follower.
    std::map<BrokerId, std::weak_ptr<Connection>> by_follower;
  };

  SimLinks* const links_;
  ControllerChecker* const checker_;
  std::map<BrokerId, std::shared_ptr<Server>> servers_;
  std::vector<std::weak_ptr<Connection>> connections_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_SIM_FOLLOW_STREAMS_H_
