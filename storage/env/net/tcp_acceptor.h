// TcpAcceptor: a listening socket that tolerates misbehaving clients.
//
// It accepts connections on its own thread, waits until a connection has sent
// the first bytes of its protocol (`preface`), and passes the descriptor to its
// owner with `take`. It keeps a duplicate of each descriptor, to close the
// connection if necessary and to notice when it ends.
//
// With `tls`, a connection may begin with a TLS handshake instead. At most
// `handshakes_per_second_max` of these are passed on. While others wait for
// their turn, further connections stay in the kernel's queue.
//
// `watch` reports each new connection once, and then, at most once per period,
// which connections received data. A connection costs nothing while it is
// silent and two system calls per period otherwise. Data that its owner reads
// before this thread looks is reported together with the next data.
//
// Start and Stop are called by the owner, everything else from any thread.
// `take` and `watch` run on the acceptor's thread and must not block. Binding
// can fail with ADDRESS_IN_USE, with the process that uses the port if known,
// PERMISSION_DENIED (low ports) or INVALID_NODE_FILE (address of another
// machine). A started acceptor does not fail: without free file descriptors it
// uses a spare one to reject clients, and continues when others are free again.
// At most `connections_max` connections are open, and none waits longer than
// `preface_timeout` for its first bytes.
#ifndef BARNABAS_STORAGE_ENV_NET_TCP_ACCEPTOR_H_
#define BARNABAS_STORAGE_ENV_NET_TCP_ACCEPTOR_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/limits.h"
#include "storage/env/metrics.h"
#include "storage/env/net/opening.h"
#include "storage/env/net/refusal_log.h"

namespace barnabas::env {

// Counts of connections so far.
struct AcceptorFacts {
  int32_t open = 0;
  // Those that have not sent their first bytes.
  int32_t waiting = 0;
  int64_t accepted = 0;
  // Rejected because connections_max were open.
  int64_t over_limit = 0;
  // Rejected because there was no free file descriptor.
  int64_t out_of_descriptors = 0;
  // Rejected because they sent other first bytes, or none in time.
  int64_t wrong_preface = 0;
  int64_t preface_timeouts = 0;
};

// An open connection that was passed on.
struct OpenConnection {
  uint64_t id = 0;
  // For example "127.0.0.1:54321".
  std::string peer;
  absl::Duration age;
  bool tls = false;
  // Only for `take`: it has sent Options::second_preface.
  bool second_protocol = false;
};

// Bytes that a connection has received since it was opened.
struct ConnectionTraffic {
  uint64_t id = 0;
  std::string peer;
  int64_t received_bytes = 0;
  // Those that have not been read.
  int64_t unread_bytes = 0;
  // Bytes sent to the peer, including retransmissions.
  int64_t sent_bytes = 0;
};

// Changes since the last round.
struct TrafficRound {
  absl::Duration now;
  // Connections that received data.
  std::vector<ConnectionTraffic> active;
  // Connections that were closed.
  std::vector<uint64_t> ended;
};

class TcpAcceptor {
 public:
  // Processes one round. Returns true to get the next one even if nothing
  // happens.
  using Watch = absl::AnyInvocable<bool(const TrafficRound& round)>;

  struct Options {
    // Name for logs and threads: "client" or "peer".
    std::string name;
    std::string host;
    int32_t port = 0;
    int32_t connections_max = kConnectionsMax;
    // Without it, the kernel refuses connections until Listen is called.
    bool listens = true;
    // The first bytes of the protocol. If empty, all bytes but those of TLS are
    // accepted, and only a listener with `tls` waits for them.
    std::string preface;
    // The first bytes of another protocol, if not empty. They are consumed, and
    // TLS begins after them. `watch` does not get the traffic of this protocol.
    std::string second_preface;
    absl::Duration preface_timeout = absl::Seconds(5);
    // Sent to a client that uses HTTP/1 before its connection is closed. May be
    // empty.
    std::string http1_answer;
    // Logged for a client that sends other first bytes. May be empty.
    std::string other_protocol;
    // A listener on a loopback address uses Reno as its congestion control.
    // Loopback has no congestion, and the pacing of BBR costs more processor
    // time than sendfile itself.
    bool unpaced_on_loopback = false;
    absl::Duration watch_period = absl::Milliseconds(50);
    // The accepted protocols.
    bool plaintext = true;
    bool tls = false;
    int32_t handshakes_per_second_max = kHandshakesPerSecondMax;
    // Gets the clients that use the other protocol. May be null.
    std::shared_ptr<RefusalLog> refusals;
  };
  // Takes ownership of a connected, non-blocking descriptor.
  using Take = absl::AnyInvocable<void(int descriptor,
                                       const OpenConnection& connection)>;

  // Binds and listens. Connections wait in the kernel until Start.
  static absl::StatusOr<std::unique_ptr<TcpAcceptor>> Bind(
      const Options& options);

  virtual ~TcpAcceptor() = default;

  // See Options::listens. Call it before Start.
  virtual absl::Status Listen() = 0;
  // `watch` may be null.
  virtual void Start(Take take, Watch watch) = 0;
  // Closes the listening socket and the connections that have not been passed
  // on. The others continue and are still monitored.
  virtual void StopAccepting() = 0;

  virtual int32_t port() const = 0;
  // The listening socket, or -1. Call it before Start.
  virtual int descriptor() const { return -1; }
  virtual AcceptorFacts facts() const = 0;
  virtual std::vector<OpenConnection> Connections() const = 0;
  // Closes one connection and discards its unread data. Returns false if it
  // does not exist any more.
  virtual bool Shut(uint64_t connection) = 0;
};

// Registers barnabas_connections and the counters of refused connections. The
// arguments must outlive the registry.
void RegisterListenerMetrics(const std::string& name,
                             const TcpAcceptor* acceptor,
                             const RefusalLog* refusals,
                             std::function<int64_t()> offenders,
                             Registry* registry);

// Returns how many connections fit into `share` of a quarter of the memory.
int32_t ConnectionsThatFit(int64_t connection_bytes, double share);

// Raises RLIMIT_NOFILE to the hard limit and returns the new limit.
int64_t RaiseDescriptorLimit();

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_NET_TCP_ACCEPTOR_H_
