// Support for functions that replace a function of a shared library, call the
// original, and describe its synchronization to ThreadSanitizer.
#ifndef BARNABAS_TESTS_SANITIZE_INTERPOSITION_H_
#define BARNABAS_TESTS_SANITIZE_INTERPOSITION_H_

#include <dlfcn.h>
#include <sanitizer/tsan_interface.h>

#include <cstdio>
#include <cstdlib>

namespace barnabas::sanitize {

// Returns the library's definition of a mangled name, or ends the program.
template <typename Function>
Function* Real(const char* name) {
  void* const found = dlsym(RTLD_NEXT, name);
  if (found == nullptr) {
    std::fprintf(stderr, "no loaded library defines %s\n", name);
    std::abort();
  }
  return reinterpret_cast<Function*>(found);
}

}  // namespace barnabas::sanitize

#endif  // BARNABAS_TESTS_SANITIZE_INTERPOSITION_H_
