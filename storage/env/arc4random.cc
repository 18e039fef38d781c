// Debian's libevent and libstdc++ call these two functions of glibc 2.36. The
// portable programs define them, so that they start with glibc 2.34.
#include <glog/logging.h>
#include <sys/random.h>

#include <cerrno>
#include <cstdint>
#include <cstdlib>

// NOLINTBEGIN(readability-*): glibc has chosen the names.
extern "C" void arc4random_buf(void* buffer, size_t size) noexcept {
  for (size_t filled = 0; filled < size;) {
    const ssize_t added =
        getrandom(static_cast<char*>(buffer) + filled, size - filled, 0);
    PCHECK(added >= 0 || errno == EINTR) << "the kernel gives no random bytes";
    if (added > 0) filled += static_cast<size_t>(added);
  }
}

extern "C" uint32_t arc4random() noexcept {
  uint32_t number = 0;
  arc4random_buf(&number, sizeof(number));
  return number;
}
// NOLINTEND(readability-*)
