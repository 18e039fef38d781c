#include "broker/remote/counted_store.h"

#include <utility>

namespace barnabas::broker {
namespace {

env::Counter* StoreCalls(env::Registry* registry, const char* call) {
  return registry->AddCounter("barnabas_remote_requests_total",
                              "Calls to the object store.", {{"call", call}});
}

env::Counter* StoreBytes(env::Registry* registry, const char* call) {
  return registry->AddCounter(
      "barnabas_remote_bytes_total",
      "Bytes that were sent to the object store or requested from it.",
      {{"call", call}});
}

}  // namespace

CountedStore::CountedStore(object::ObjectStore* store, env::Registry* registry)
    : store_(store),
      puts_(StoreCalls(registry, "put")),
      gets_(StoreCalls(registry, "get")),
      lists_(StoreCalls(registry, "list")),
      deletes_(StoreCalls(registry, "delete")),
      errors_(registry->AddCounter(
          "barnabas_remote_errors_total",
          "Calls to the object store that have failed after their retries.")),
      sent_(StoreBytes(registry, "put")),
      received_(StoreBytes(registry, "get")) {}

template <typename Result>
std::function<void(Result)> CountedStore::Counting(
    env::Counter* calls, std::function<void(Result)> done) {
  calls->Increment();
  return [errors = errors_, done = std::move(done)](Result result) {
    if (!result.ok()) errors->Increment();
    done(std::move(result));
  };
}

void CountedStore::Put(const std::string& name, std::string bytes, Done done) {
  sent_->Add(std::ssize(bytes));
  store_->Put(name, std::move(bytes), Counting(puts_, std::move(done)));
}

void CountedStore::Get(const std::string& name, object::ByteRange range,
                       Downloaded done) {
  received_->Add(range.size);
  store_->Get(name, range, Counting(gets_, std::move(done)));
}

void CountedStore::List(const std::string& folder, const std::string& token,
                        Listed done) {
  store_->List(folder, token, Counting(lists_, std::move(done)));
}

void CountedStore::Delete(const std::string& name, Done done) {
  store_->Delete(name, Counting(deletes_, std::move(done)));
}

}  // namespace barnabas::broker
