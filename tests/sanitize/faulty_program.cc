// Commits one fault, so that reports_test.sh can check that it is reported.
//
//   faulty_program none|address|leak|undefined|races

#include <atomic>
#include <climits>
#include <string_view>
#include <thread>

namespace {

// Without `volatile`, the compiler would remove the faults.
int* volatile block = nullptr;
alignas(8) volatile int first_number = INT_MAX;
alignas(8) volatile int second_number = 0;

void RaceTwice() {
  // A relaxed flag separates the writes in time, but does not synchronize.
  std::atomic<bool> written = false;
  std::thread other([&written] {
    first_number = 1;
    second_number = 1;
    written.store(true, std::memory_order_relaxed);
  });
  while (!written.load(std::memory_order_relaxed)) std::this_thread::yield();
  first_number = 2;
  second_number = 2;
  other.join();
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view fault = argc == 2 ? argv[1] : "";
  if (fault == "address") {
    block = new int[1];
    block[1] = 0;
  } else if (fault == "leak") {
    for (int i = 0; i < 100; ++i) block = new int;
  } else if (fault == "undefined") {
    first_number = first_number + 1;
  } else if (fault == "races") {
    RaceTwice();
  } else if (fault != "none") {
    return 2;
  }
  return 0;
}
