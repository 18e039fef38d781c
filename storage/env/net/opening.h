// Finds the protocol of a new connection from its first bytes, without reading
// them.
#ifndef BARNABAS_STORAGE_ENV_NET_OPENING_H_
#define BARNABAS_STORAGE_ENV_NET_OPENING_H_

#include <cstdint>
#include <string_view>

namespace barnabas::env {

// A listener begins at most this many TLS handshakes per second. Each takes
// about a millisecond of processor time, before the client is known.
inline constexpr int32_t kHandshakesPerSecondMax = 500;

enum class Opening { kPreface, kTls, kTooFew, kHttp1, kOther, kGone };

// `preface` has at most 64 bytes. An empty one matches all but TLS. Does not
// block.
Opening PeekOpening(int descriptor, std::string_view preface);

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_NET_OPENING_H_
