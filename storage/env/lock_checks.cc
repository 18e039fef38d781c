#include "storage/env/lock_checks.h"

#include "absl/synchronization/mutex.h"

namespace barnabas::env {

void StopLockChecks() {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

// With NDEBUG, newer versions of Abseil have an empty, inline ~Mutex. Debian's
// detector then confuses mutexes that had the same address, and aborts correct
// programs. This also concerns tests and the users of the C++ client.
#if defined(NDEBUG) && ABSL_LTS_RELEASE_VERSION >= 20240116
[[gnu::constructor]] static void StopUnreliableLockChecks() {
  StopLockChecks();
}
#endif

}  // namespace barnabas::env
