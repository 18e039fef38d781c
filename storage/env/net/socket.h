// Socket: a connection that transfers bytes without blocking.
//
// It is plaintext or TLS, or a replacement in tests. All methods and events run
// on one event loop. A transfer of 0 bytes means that the socket is not ready.
// After an error, which is absl's Unavailable, only destroy the socket. That
// closes the connection.
#ifndef BARNABAS_STORAGE_ENV_NET_SOCKET_H_
#define BARNABAS_STORAGE_ENV_NET_SOCKET_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "storage/env/file.h"
#include "storage/env/net/peer_certificate.h"

namespace barnabas::env {

class Poller;

// The events that the owner of a socket waits for.
struct Interest {
  bool read = true;
  bool write = false;
  // The owner knows that this many bytes will come, and need not be woken for
  // fewer.
  int32_t read_bytes = 1;
};

struct Readiness {
  bool read = false;
  bool write = false;
  // Nothing can be sent any more. It is reported regardless of the interest.
  bool broken = false;
};

class SocketEvents {
 public:
  virtual ~SocketEvents() = default;
  // It may destroy the socket.
  virtual void OnReady(Readiness readiness) = 0;
};

class Socket {
 public:
  virtual ~Socket() = default;

  // Call it first. `events` must outlive the socket.
  virtual absl::Status Start(SocketEvents* events) = 0;
  virtual void SetInterest(Interest interest) = 0;

  // The end of the stream is an error.
  virtual absl::StatusOr<size_t> Receive(char* buffer, size_t size) = 0;
  // Whether Receive may return bytes for which no event will come.
  virtual bool HasBuffered() const { return false; }

  // Returns the number of bytes that were sent. The next call must begin with
  // the remaining ones. No part is empty.
  virtual absl::StatusOr<size_t> Send(
      absl::Span<const std::string_view> parts) = 0;
  // Whether SendFile may be called.
  virtual bool sends_files() const = 0;
  // It is an error if the file ends before `position`.
  virtual absl::StatusOr<size_t> SendFile(const File& file, int64_t position,
                                          size_t size) = 0;
  // While a socket is corked, it sends only full packets.
  virtual void Cork(bool /*corked*/) {}

  // Whether a TLS handshake is not complete yet.
  virtual bool InHandshake() const { return false; }
  virtual PeerCertificate Peer(bool /*common_name*/) const { return {}; }
};

// Takes ownership of a connected, non-blocking descriptor. The process must
// ignore SIGPIPE. Until Start, any thread may own the socket.
std::unique_ptr<Socket> MakeTcpSocket(int descriptor, Poller* poller);

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_NET_SOCKET_H_
