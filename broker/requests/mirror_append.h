// Carries out Mirrors.MirrorAppend. The caller has checked the right.
//
// A reading loop checks the batches. Each partition then appends its batches in
// one step, and waits for its in-sync replicas. Thread-safe.
#ifndef BARNABAS_BROKER_REQUESTS_MIRROR_APPEND_H_
#define BARNABAS_BROKER_REQUESTS_MIRROR_APPEND_H_

#include <functional>

#include "absl/status/status.h"
#include "barnabas/v1/mirrors.pb.h"
#include "broker/requests/broker_context.h"

namespace barnabas::broker {

// Request and response must exist until `done` is called, once, on any thread.
void MirrorAppend(const BrokerContext* context,
                  const v1::MirrorAppendRequest* request,
                  v1::MirrorAppendResponse* response,
                  std::function<void(const absl::Status&)> done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_MIRROR_APPEND_H_
