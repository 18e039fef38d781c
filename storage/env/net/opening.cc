#include "storage/env/net/opening.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string>

namespace barnabas::env {
namespace {

// The type of the first TLS record (RFC 8446, section 5.1).
constexpr char kHandshakeRecord = 22;

bool LooksLikeHttp1(std::string_view bytes) {
  for (std::string_view method : {"GET ", "POST ", "HEAD ", "PUT ", "DELETE ",
                                  "OPTIONS ", "PATCH ", "CONNECT ", "TRACE "}) {
    if (bytes.substr(0, method.size()) == method) return true;
  }
  return false;
}

}  // namespace

Opening PeekOpening(int descriptor, std::string_view preface) {
  std::array<char, 64> buffer;
  const size_t wanted = std::clamp<size_t>(preface.size(), 1, buffer.size());
  const ssize_t got =
      recv(descriptor, buffer.data(), wanted, MSG_PEEK | MSG_DONTWAIT);
  if (got == 0) return Opening::kGone;
  if (got < 0) {
    return errno == EAGAIN || errno == EINTR ? Opening::kTooFew
                                             : Opening::kGone;
  }
  const std::string_view bytes(buffer.data(), static_cast<size_t>(got));
  if (preface.empty() && bytes.front() != kHandshakeRecord)
    return Opening::kPreface;
  if (bytes == preface.substr(0, bytes.size())) {
    return bytes.size() == wanted ? Opening::kPreface : Opening::kTooFew;
  }
  if (bytes.front() == kHandshakeRecord) return Opening::kTls;
  return LooksLikeHttp1(bytes) ? Opening::kHttp1 : Opening::kOther;
}

Opening PeekAfterPreface(int descriptor, std::string_view preface) {
  const Opening tls =
      PeekOpening(descriptor, std::string(preface) + kHandshakeRecord);
  if (tls == Opening::kOther) return PeekOpening(descriptor, preface);
  return tls == Opening::kPreface ? Opening::kTls : tls;
}

bool TrySkipPreface(int descriptor, std::string_view preface) {
  std::string skipped(preface);
  return PeekOpening(descriptor, preface) == Opening::kPreface &&
         recv(descriptor, skipped.data(), skipped.size(), MSG_DONTWAIT) ==
             std::ssize(preface);
}

absl::Status SendPreface(int descriptor, std::string_view preface) {
  // The buffer of a new connection is empty, so it takes all bytes.
  if (send(descriptor, preface.data(), preface.size(), MSG_NOSIGNAL) < 0)
    return absl::UnavailableError(std::strerror(errno));
  return absl::OkStatus();
}

}  // namespace barnabas::env
