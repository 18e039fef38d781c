// Finds the protocol of a new connection from its first bytes, and sends these.
#ifndef BARNABAS_STORAGE_ENV_NET_OPENING_H_
#define BARNABAS_STORAGE_ENV_NET_OPENING_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"

namespace barnabas::env {

// A listener begins at most this many TLS handshakes per second. Each takes
// about a millisecond of processor time, before the client is known.
inline constexpr int32_t kHandshakesPerSecondMax = 500;

enum class Opening { kPreface, kTls, kTooFew, kHttp1, kOther, kGone };

// `preface` has at most 64 bytes. An empty one matches all but TLS. It neither
// blocks nor consumes bytes.
Opening PeekOpening(int descriptor, std::string_view preface);
// The same for a protocol whose TLS begins after its preface. kPreface means
// that another byte follows the preface.
Opening PeekAfterPreface(int descriptor, std::string_view preface);
// Reads the preface if the connection begins with it, and returns whether it
// does.
bool TrySkipPreface(int descriptor, std::string_view preface);

// Sends the first bytes of a connection. An error is absl's Unavailable.
absl::Status SendPreface(int descriptor, std::string_view preface);

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_NET_OPENING_H_
