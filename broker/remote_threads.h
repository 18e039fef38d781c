// RemoteThreads: the object store of the node file, and the threads of the
// RemoteAgent. BrokerProcess opens it and passes it to the BrokerCore.
#ifndef BARNABAS_BROKER_REMOTE_THREADS_H_
#define BARNABAS_BROKER_REMOTE_THREADS_H_

#include <memory>

#include "absl/status/statusor.h"
#include "barnabas/v1/config.pb.h"
#include "broker/remote_plane.h"
#include "storage/env/clock.h"
#include "storage/env/posix_file.h"

namespace barnabas::broker {

// Fails if the node file names a bucket wrongly; the bucket itself may be away.
// `logs` is the file system of the partitions. All arguments must outlive the
// result.
absl::StatusOr<std::unique_ptr<RemoteFactory>> OpenRemoteThreads(
    const v1::BrokerNodeConfig* config, const env::Clock* clock,
    const env::PosixFileSystem* logs);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_THREADS_H_
