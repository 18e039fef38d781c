// The object store of a local cluster, which is the folder DATA/remote.
//
// That folder may also contain files of the user, or the backup of another
// cluster. Errors are those of env::PosixError.
#ifndef BARNABAS_TOOLS_CLI_DEV_DEV_STORE_H_
#define BARNABAS_TOOLS_CLI_DEV_DEV_STORE_H_

#include <string>

#include "absl/status/status.h"
#include "tools/cli/dev/dev_state.h"

namespace barnabas::cli {

std::string StoreFolder(const DevCluster& cluster);

// Deletes the files that have the names of objects, and the folders that become
// empty. It deletes nothing if the objects may belong to another cluster. The
// brokers must have stopped. A failed call can be repeated.
absl::Status DeleteStore(const DevCluster& cluster);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_DEV_STORE_H_
