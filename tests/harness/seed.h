// The seed of the tests that choose their cases at random.
#ifndef BARNABAS_TESTS_HARNESS_SEED_H_
#define BARNABAS_TESTS_HARNESS_SEED_H_

#include <glog/logging.h>

#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <string>

#include "absl/strings/numbers.h"

namespace barnabas::harness {

// Returns BARNABAS_SEED, or else the number in seed.txt. The working directory
// must be the root of the runfiles or of the source tree.
inline uint64_t Seed() {
  const char* const chosen = std::getenv("BARNABAS_SEED");
  std::string text = chosen == nullptr ? "" : chosen;
  if (text.empty()) std::ifstream("tests/harness/seed.txt") >> text;
  uint64_t seed = 0;
  CHECK(absl::SimpleAtoi(text, &seed))
      << "BARNABAS_SEED or tests/harness/seed.txt must contain a number";
  return seed;
}

}  // namespace barnabas::harness

#endif  // BARNABAS_TESTS_HARNESS_SEED_H_
