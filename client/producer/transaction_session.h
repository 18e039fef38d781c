// TransactionSession: the calls of a transactional producer to its coordinator.
//
// It keeps the producer id and epoch of the present transaction, and remembers
// whether that can still be committed. The methods block. One thread at a time
// may call them, but CheckSending is thread-safe.
#ifndef BARNABAS_CLIENT_PRODUCER_TRANSACTION_SESSION_H_
#define BARNABAS_CLIENT_PRODUCER_TRANSACTION_SESSION_H_

#include <atomic>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/admin/transaction_admin.h"
#include "client/producer/producer_options.h"
#include "client/producer/sequencer.h"

namespace barnabas::client {

class TransactionSession {
 public:
  explicit TransactionSession(const ProducerOptions& options);

  absl::Status Init();
  ProducerIdentity identity() const;
  // Fails while the outcome of the last transaction is unknown.
  absl::Status CheckSending() const;

  absl::Status AddOffsets(v1::AddOffsetsRequest offsets);
  bool has_offsets() const { return has_offsets_; }
  // The transaction can no longer be committed.
  void OnFailure(const absl::Status& why) { failure_.Update(why); }
  // See Producer. All records must have their result.
  absl::Status Commit(bool await_visible);
  absl::Status Abort();

 private:
  absl::Status End(bool commit, bool await_visible);

  TransactionAdmin admin_;
  const absl::Duration timeout_;

  v1::TransactionRef transaction_;
  bool has_offsets_ = false;
  absl::Status failure_;
  std::atomic<bool> in_doubt_ = false;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_TRANSACTION_SESSION_H_
