// MetadataWatch: notifies a client of metadata changes with a WatchMetadata
// stream.
//
// The messages of the stream only trigger a refresh of the metadata.
// ClusterView, which owns this object, also refreshes periodically, so a
// missing stream only causes delays. There is at most one stream, and the next
// Follow opens it again after it has ended. All methods and callbacks run on
// the loop. Nothing is reported after Stop.
//
// Servers are asked for heartbeats. A server that has sent one and is then
// silent for kSilenceMax has failed or is cut off, so its stream is ended.
// Older servers send none, and their streams may be silent for any time.
#ifndef BARNABAS_CLIENT_METADATA_WATCH_H_
#define BARNABAS_CLIENT_METADATA_WATCH_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "client/rpc/channel_pool.h"
#include "storage/env/event_loop.h"

namespace barnabas::client {

class MetadataWatch {
 public:
  static constexpr absl::Duration kHeartbeat = absl::Seconds(1);
  static constexpr absl::Duration kSilenceMax = absl::Milliseconds(2500);

  struct Deps {
    std::shared_ptr<rpc::ChannelPool> channels;
    std::shared_ptr<env::EventLoop> loop;
    // Called after a change, or when a stream breaks that was open for some
    // time. Must not destroy this object.
    std::function<void()> on_change;
    // Called after the stream was ended because its server was silent. Must not
    // destroy this object.
    std::function<void()> on_silence;
  };

  explicit MetadataWatch(Deps deps) : deps_(std::move(deps)) {}
  ~MetadataWatch() { Stop(); }
  MetadataWatch(const MetadataWatch&) = delete;
  MetadataWatch& operator=(const MetadataWatch&) = delete;

  // Watches `topics` for changes after `version`. Opens a stream to `endpoint`
  // unless there is one for these topics. Stops if there are no topics.
  void Follow(const std::string& endpoint, const std::set<std::string>& topics,
              int64_t version);
  void Stop();
  // The server of the last stream.
  const std::string& endpoint() const { return endpoint_; }

 private:
  class Call;

  void OnMessageReceived(const Call* call, bool is_heartbeat);
  void Ended(const Call* call, bool expired);

  const Deps deps_;
  std::string endpoint_;
  std::set<std::string> topics_;
  std::shared_ptr<Call> call_;
  absl::Duration opened_;
  // Whether the server of call_ sends heartbeats.
  bool has_heartbeats_ = false;
  env::TimerId silence_timer_ = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_METADATA_WATCH_H_
