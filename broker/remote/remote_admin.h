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

class RemoteAdmin {
 public:
  template <typename Response>
  using Done = std::function<void(absl::StatusOr<Response>)>;
  // For the calls that use the store.
  static constexpr int kCallsMax = 4;

  explicit RemoteAdmin(RemoteContext* context) : context_(context) {}

  void Describe(const Done<v1::DescribeRemoteResponse>& done);
  void ListPoints(const Done<v1::ListPointsResponse>& done);
  void Verify(const Done<v1::VerifyRemoteResponse>& done);
  void Check(const Done<v1::CheckRemoteResponse>& done);

 private:
  // Runs `work` on the loop, with the callback that ends the call.
  template <typename Response, typename Work>
  void Admit(const Done<Response>& done, Work work);

  RemoteContext* const context_;

  int calls_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_REMOTE_ADMIN_H_
