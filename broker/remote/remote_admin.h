// RemoteAdmin: answers the calls of remote.proto.
//
// Any thread may call it. Its callbacks run on the loop of the context. The
// caller checks the rights.
#ifndef BARNABAS_BROKER_REMOTE_REMOTE_ADMIN_H_
#define BARNABAS_BROKER_REMOTE_REMOTE_ADMIN_H_

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "barnabas/v1/remote.pb.h"

namespace barnabas::broker {

class RemoteContext;
class TopicBackups;

class RemoteAdmin {
 public:
  template <typename Response>
  using Done = std::function<void(absl::StatusOr<Response>)>;
  // It returns true once the caller has given up. Any thread may call it.
  using IsCancelled = std::function<bool()>;
  // For the reads of a backup, and for the other calls that use the store.
  static constexpr int kReadsMax = 32;
  static constexpr int kCallsMax = 4;

  RemoteAdmin(RemoteContext* context, TopicBackups* backups)
      : context_(context), backups_(backups) {}

  void Describe(const Done<v1::DescribeRemoteResponse>& done);
  void ListPoints(const Done<v1::ListPointsResponse>& done);
  void Verify(bool full, const IsCancelled& is_cancelled,
              const Done<v1::VerifyRemoteResponse>& done);
  void Check(const Done<v1::CheckRemoteResponse>& done);
  void Reclaim(bool validate_only, const Done<v1::ReclaimRemoteResponse>& done);
  void DescribeBackup(const v1::DescribeBackupRequest& request,
                      const IsCancelled& is_cancelled,
                      const Done<v1::DescribeBackupResponse>& done);
  void ReadBackup(const v1::ReadBackupRequest& request,
                  const Done<v1::ReadBackupResponse>& done);

 private:
  // Runs `work` on the loop, with the callback that ends the call.
  template <typename Response, typename Work>
  void Admit(const Done<Response>& done, Work work);

  RemoteContext* const context_;
  TopicBackups* const backups_;

  int calls_ = 0;
  int reads_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_REMOTE_ADMIN_H_
