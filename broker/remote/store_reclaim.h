// ReclaimStore: takes the store back from the clusters that were restored from
// it.
//
//   1. It checks that they have written no floor, and verifies its own point.
//   2. It writes the object that stops them.
//   3. It checks the floors again. A sweep writes its floor before it checks
//      its claim, so one of the two notices the other.
//   4. It writes the object that revokes their claims.
//
// It can be repeated after any error. Call it on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_STORE_RECLAIM_H_
#define BARNABAS_BROKER_REMOTE_STORE_RECLAIM_H_

#include "barnabas/v1/remote.pb.h"
#include "broker/remote/remote_context.h"

namespace barnabas::broker {

void ReclaimStore(RemoteContext* context, bool validate_only,
                  const archive::Result<v1::ReclaimRemoteResponse>& done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_STORE_RECLAIM_H_
