// SimStore: an ObjectStore in memory, on simulated time and with faults.
//
// Each call takes a random time. A faulty call fails, has a flipped bit, or
// times out and takes effect up to a minute later.
#ifndef BARNABAS_TESTS_STORAGE_OBJECT_SIM_STORE_H_
#define BARNABAS_TESTS_STORAGE_OBJECT_SIM_STORE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <random>
#include <string>

#include "storage/env/event_loop.h"
#include "storage/object/object_store.h"

namespace barnabas::object {

class SimStore final : public ObjectStore {
 public:
  SimStore(env::EventLoop* loop, uint64_t seed) : loop_(loop), random_(seed) {}

  void Put(const std::string& name, std::string bytes, Done done) override;
  void Get(const std::string& name, ByteRange range, Downloaded done) override;
  void List(const std::string& folder, const std::string& token,
            Listed done) override;
  void Delete(const std::string& name, Done done) override;

  // Tests read and change these between tasks.
  std::map<std::string, std::string> objects;
  bool away = false;
  int fault_percent = 0;
  int64_t gets = 0;
  int64_t late_ms_max = 60'000;
  // Called when an upload begins.
  std::function<void(const std::string& name)> on_put;

 private:
  bool DrawFault() { return random_() % 100 < fault_percent; }
  // Uploads and downloads flip different bits. Nobody could notice damage that
  // a download undoes.
  void MaybeDamage(std::string* bytes, int bit);
  // Runs `answer` or `fail`, and `change` in either case unless the store is
  // away.
  void Call(const std::function<void()>& change,
            const std::function<void()>& answer, const Done& fail);

  env::EventLoop* const loop_;
  std::mt19937_64 random_;
};

}  // namespace barnabas::object

#endif  // BARNABAS_TESTS_STORAGE_OBJECT_SIM_STORE_H_
