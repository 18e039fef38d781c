// StoreRoute: the path from one broker to the simulated store.
//
// While it is blocked, all new calls of that broker fail, as with a wrong key
// or a missing mount. Other brokers still reach the store.
#ifndef BARNABAS_TESTS_SIM_STORE_ROUTE_H_
#define BARNABAS_TESTS_SIM_STORE_ROUTE_H_

#include <string>
#include <utility>

#include "tests/storage/object/sim_store.h"

namespace barnabas::sim {

class StoreRoute final : public object::ObjectStore {
 public:
  StoreRoute(object::ObjectStore* store, env::EventLoop* loop)
      : store_(store), unreachable_(loop, /*seed=*/0) {
    unreachable_.away = true;
  }

  void Put(const std::string& name, std::string bytes, Done done) override {
    Target().Put(name, std::move(bytes), std::move(done));
  }
  void Get(const std::string& name, object::ByteRange range,
           Downloaded done) override {
    Target().Get(name, range, std::move(done));
  }
  void List(const std::string& folder, const std::string& token,
            Listed done) override {
    Target().List(folder, token, std::move(done));
  }
  void Delete(const std::string& name, Done done) override {
    Target().Delete(name, std::move(done));
  }

  bool blocked() const { return blocked_; }
  void set_blocked(bool blocked) { blocked_ = blocked; }

 private:
  object::ObjectStore& Target() { return blocked_ ? unreachable_ : *store_; }

  object::ObjectStore* const store_;
  object::SimStore unreachable_;
  bool blocked_ = false;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_STORE_ROUTE_H_
