// ChunkWitness: compares a leader's upload with the log of this replica, and
// proposes its manifest to the controllers (O4).
//
//   state       event                                    next
//   idle        a leader asks                            waiting
//   waiting     the records are stable, a slot is free   checking
//               the check cannot begin                   idle
//   checking    the store has the right bytes            committing
//               the check fails                          idle
//   committing  a controller decides                     idle
//
// It refuses a call unless it is idle, so repeated calls use no further memory.
// A *refusal* guarantees that the call has proposed nothing, and permits the
// leader to delete the objects. It runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_CHUNK_WITNESS_H_
#define BARNABAS_BROKER_REMOTE_CHUNK_WITNESS_H_

#include <memory>
#include <utility>

#include "broker/remote/replica_context.h"

namespace barnabas::broker {

class ChunkWitness : public std::enable_shared_from_this<ChunkWitness> {
 public:
  ChunkWitness(std::shared_ptr<ReplicaContext> replica, ChunkSlots* slots)
      : replica_(std::move(replica)), slots_(slots) {}

  // Returns the reason for which it would refuse any upload now, or OK.
  absl::Status CheckAvailable() const;
  // Answers a `witness` call.
  void Serve(const RemoteCall& call, const RemoteReply& reply);

 private:
  enum class State { kIdle, kWaiting, kChecking, kCommitting };

  void Transition(State from, State to);
  absl::Status BeginCheck(const RemoteCall& call, const RemoteReply& reply);
  void Commit(int32_t epoch, LogIndex previous,
              const remote::Uploads::Outcome& checked,
              const RemoteReply& reply);

  const std::shared_ptr<ReplicaContext> replica_;
  RemoteContext* const context_ = replica_->context();
  ChunkSlots* const slots_;

  State state_ = State::kIdle;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_CHUNK_WITNESS_H_
