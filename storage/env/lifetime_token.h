// LifetimeToken: tells late callbacks whether their object can still be used.
//
// An object has the token as a member. Its callbacks capture `this` and the
// result of Watch, and return at once unless `alive()` is true.
//
// Any thread may call Watch, and copy or destroy a Watcher. A Watcher does not
// keep the object alive. Therefore `alive`, Expire and the destructor must run
// on the object's event loop, or after that loop has stopped.
#ifndef BARNABAS_STORAGE_ENV_LIFETIME_TOKEN_H_
#define BARNABAS_STORAGE_ENV_LIFETIME_TOKEN_H_

#include <atomic>
#include <memory>
#include <utility>

namespace barnabas::env {

class LifetimeToken {
 public:
  class Watcher {
   public:
    explicit Watcher(std::shared_ptr<const std::atomic<bool>> alive)
        : alive_(std::move(alive)) {}

    bool alive() const { return *alive_; }

   private:
    std::shared_ptr<const std::atomic<bool>> alive_;
  };

  LifetimeToken() = default;
  LifetimeToken(const LifetimeToken&) = delete;
  LifetimeToken& operator=(const LifetimeToken&) = delete;
  ~LifetimeToken() { Expire(); }

  Watcher Watch() const { return Watcher(alive_); }
  // Ends the lifetime early, also for watchers that are created later.
  void Expire() { *alive_ = false; }

 private:
  const std::shared_ptr<std::atomic<bool>> alive_ =
      std::make_shared<std::atomic<bool>>(true);
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_LIFETIME_TOKEN_H_
