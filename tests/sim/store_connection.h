// StoreConnection: the calls of one run of a broker to the simulated store.
//
// Requests still take effect after the run has ended, but get no answer.

#ifndef BARNABAS_TESTS_SIM_STORE_CONNECTION_H_
#define BARNABAS_TESTS_SIM_STORE_CONNECTION_H_

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "storage/object/object_store.h"

namespace barnabas::sim {

class StoreConnection final : public object::ObjectStore {
 public:
  explicit StoreConnection(object::ObjectStore* store) : store_(store) {}

  void Put(const std::string& name, std::string bytes, Done done) override {
    store_->Put(name, std::move(bytes), Keep(std::move(done)));
  }
  void Get(const std::string& name, object::ByteRange range,
           Downloaded done) override {
    store_->Get(name, range, Keep(std::move(done)));
  }
  void List(const std::string& folder, const std::string& token,
            Listed done) override {
    store_->List(folder, token, Keep(std::move(done)));
  }
  void Delete(const std::string& name, Done done) override {
    store_->Delete(name, Keep(std::move(done)));
  }
  void Close() { callbacks_.clear(); }

 private:
  template <typename Result>
  std::function<void(Result)> Keep(std::function<void(Result)> done) {
    const auto kept =
        std::make_shared<std::function<void(Result)>>(std::move(done));
    callbacks_.insert(kept);
    return [this, weak = std::weak_ptr(kept)](Result result) {
      const auto callback = weak.lock();
      if (callback == nullptr) return;
      callbacks_.erase(callback);
      (*callback)(std::move(result));
    };
  }

  object::ObjectStore* const store_;
  std::set<std::shared_ptr<void>> callbacks_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_STORE_CONNECTION_H_
