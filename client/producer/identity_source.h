// IdentitySource: gets the producer id and epoch from the cluster.
//
// It calls InitProducer until it succeeds, with backoff and one call at a time.
// If a newer identity is needed, it gets the next epoch of the same id, or a
// new id. It runs on the loop. last_status() is the last error.
#ifndef BARNABAS_CLIENT_PRODUCER_IDENTITY_SOURCE_H_
#define BARNABAS_CLIENT_PRODUCER_IDENTITY_SOURCE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/producer.pb.h"
#include "client/client_options.h"
#include "client/producer/sequencer.h"
#include "client/rpc/channel_pool.h"
#include "storage/env/event_loop.h"

namespace barnabas::client {

class IdentitySource {
 public:
  struct Deps {
    ClientOptions options;
    std::shared_ptr<rpc::ChannelPool> channels;
    std::shared_ptr<env::EventLoop> loop;
    uint64_t seed = 0;
    // Returns the node to call; the argument is the number of failed attempts.
    std::function<std::string(int)> endpoint;
    // Called after every attempt, also a failed one.
    std::function<void()> on_attempt;
  };

  explicit IdentitySource(Deps deps);
  ~IdentitySource();

  const ProducerIdentity& current() const { return current_; }
  const absl::Status& last_status() const { return last_status_; }

  // Requests an identity newer than `stale`. current() changes later.
  void Renew(const ProducerIdentity& stale);
  // A transactional producer gets its identities from its coordinator instead.
  void Set(const ProducerIdentity& identity) { current_ = identity; }

 private:
  struct LifetimeToken {
    IdentitySource* source = nullptr;
  };

  void Ask();
  void OnAnswer(const absl::StatusOr<v1::InitProducerResponse>& answer);

  const Deps deps_;
  const std::shared_ptr<LifetimeToken> alive_;

  ProducerIdentity current_;
  absl::Status last_status_;
  bool asking_ = false;
  int failures_ = 0;
  env::TimerId timer_ = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_IDENTITY_SOURCE_H_
