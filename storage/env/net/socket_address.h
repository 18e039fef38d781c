// Resolves, binds and prints socket addresses.
//
// A host is a name, an IPv4 address, or an IPv6 address with or without
// brackets. An empty host means all interfaces. IPv4 is preferred. Resolving a
// name can take time.
//
// Errors: INVALID_NODE_FILE for an unknown host or an address of another
// machine; ADDRESS_IN_USE, with the process that uses it if known;
// PERMISSION_DENIED.
#ifndef BARNABAS_STORAGE_ENV_NET_SOCKET_ADDRESS_H_
#define BARNABAS_STORAGE_ENV_NET_SOCKET_ADDRESS_H_

#include <sys/socket.h>

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace barnabas::env {

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;

  const sockaddr* get() const {
    return reinterpret_cast<const sockaddr*>(&storage);
  }
  // For example "127.0.0.1:9292" or "[::1]:9292".
  std::string ToString() const;
  int32_t port() const;
  bool IsLoopback() const;
};

// Returns the first address of `host`.
absl::StatusOr<SocketAddress> Resolve(const std::string& host, int32_t port,
                                      bool to_listen);

// Whether the name server answers that there is no such name. False if it does
// not answer.
bool NameDoesNotExist(const std::string& host);

// Returns a listening, non-blocking socket, which the caller closes. The host
// "::" accepts IPv4 too, and works on a kernel without IPv6. Without
// `listens`, the kernel refuses connections until Listen is called.
absl::StatusOr<int> OpenListeningSocket(const std::string& host, int32_t port,
                                        bool listens = true);
absl::Status Listen(int descriptor, const std::string& host);

// Returns a non-blocking socket, which the caller closes. It becomes writable
// when it has connected or failed. An error is absl's Unavailable.
absl::StatusOr<int> BeginConnecting(const SocketAddress& address);

// Returns the address of a socket and that of its peer. Empty if there is none.
SocketAddress LocalAddress(int descriptor);
SocketAddress PeerAddress(int descriptor);

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_NET_SOCKET_ADDRESS_H_
