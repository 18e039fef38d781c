// CountedStore: an ObjectStore that counts the calls and bytes of another one.
#ifndef BARNABAS_BROKER_REMOTE_COUNTED_STORE_H_
#define BARNABAS_BROKER_REMOTE_COUNTED_STORE_H_

#include <string>

#include "storage/env/metrics.h"
#include "storage/object/object_store.h"

namespace barnabas::broker {

class CountedStore final : public object::ObjectStore {
 public:
  CountedStore(object::ObjectStore* store, env::Registry* registry);

  void Put(const std::string& name, std::string bytes, Done done) override;
  void Get(const std::string& name, object::ByteRange range,
           Downloaded done) override;
  void List(const std::string& folder, const std::string& token,
            Listed done) override;
  void Delete(const std::string& name, Done done) override;

 private:
  template <typename Result>
  std::function<void(Result)> Counting(env::Counter* calls,
                                       std::function<void(Result)> done);

  object::ObjectStore* const store_;
  env::Counter* const puts_;
  env::Counter* const gets_;
  env::Counter* const lists_;
  env::Counter* const deletes_;
  env::Counter* const errors_;
  env::Counter* const sent_;
  env::Counter* const received_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_COUNTED_STORE_H_
