// DevNodes: creates, starts and stops the nodes of a local cluster.
//
// It writes node files, formats new data directories, starts the servers and
// waits until they are ready. A running node is left unchanged, and a formatted
// directory is never formatted again. Errors: the last output of a server that
// has ended; REQUEST_TIMED_OUT (exit 7) if it does not become ready;
// ADDRESS_IN_USE (exit 5) if another process uses its port.
#ifndef BARNABAS_TOOLS_CLI_DEV_DEV_NODES_H_
#define BARNABAS_TOOLS_CLI_DEV_DEV_NODES_H_

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

// Returns the error for a node that has ended, with the end of its log.
absl::Status EndedEarly(const DevCluster& cluster, const DevNode& node);
// Whether the ports that follow from the port base are free. Does not wait.
bool HasFreePorts(const DevCluster& cluster);
// Gives each stopped broker its Kafka port, if the cluster has such listeners.
// The first broker gets the chosen port, or else, with the default port base,
// the usual one if that is free. A usage error if the chosen port is another
// port of the cluster.
absl::Status AssignKafkaPorts(const Session& session, DevCluster* cluster);
// Checks whether a stopped node can be started: ADDRESS_IN_USE (exit 5) if one
// of its ports is in use; DIRECTORY_UNUSABLE if the node is new to DATA and its
// folder contains files. Changes nothing.
absl::Status CheckNode(const Session& session, const DevCluster& cluster,
                       const DevNode& node);
// Creates the directory and node file, and formats the directory if necessary.
absl::Status PrepareNode(const DevCluster& cluster, const DevNode& node);
// Fails if the data directory of the node belongs to another cluster, or if a
// process uses it.
absl::Status CheckMayDelete(const Session& session, const DevCluster& cluster,
                            const DevNode& node);
// Deletes the data directory, the node file and the log of the node.
absl::Status DeleteNode(const DevCluster& cluster, const DevNode& node);
// Starts the server unless it is running. Continues a paused one.
absl::Status StartNode(const Session& session, const DevCluster& cluster,
                       DevNode* node);
// Waits up to a second for the port of the server. After a refused connection,
// gRPC would wait longer than a server needs to start.
void AwaitListener(const Session& session, const DevCluster& cluster,
                   const DevNode& node);
// Waits until the server is ready or has ended, at most for `patience`. Fails
// if a node of another cluster answers on its port.
absl::Status AwaitReady(Session& session, const DevCluster& cluster,
                        const DevNode& node, absl::Duration patience);
// Stops all controllers or all brokers, and saves the state after each. A
// server that has not stopped after 30 s is killed, and this is reported.
absl::Status EndNodes(Session& session, DevCluster* cluster, bool controllers);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_DEV_NODES_H_
