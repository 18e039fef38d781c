#include "tests/storage/object/sim_store.h"

#include <algorithm>

#include "proto/types/error.h"

namespace barnabas::object {

void SimStore::MaybeDamage(std::string* bytes, int bit) {
  if (bytes->empty() || !DrawFault()) return;
  char& byte = (*bytes)[random_() % bytes->size()];
  byte = static_cast<char>(byte ^ bit);
}

void SimStore::Call(const std::function<void()>& change,
                    const std::function<void()>& answer, const Done& fail) {
  loop_->After(absl::Milliseconds(1 + random_() % 50), [=, this] {
    if (away)
      return fail(MakeError(ErrorCode::kRemoteUnavailable, "the store is away",
                            "start the store"));
    if (DrawFault()) {
      loop_->After(absl::Milliseconds(random_() % late_ms_max), change);
      return fail(
          MakeError(ErrorCode::kRemoteUnavailable, "the call timed out"));
    }
    change();
    answer();
  });
}

void SimStore::Put(const std::string& name, std::string bytes, Done done) {
  if (on_put != nullptr) on_put(name);
  MaybeDamage(&bytes, 4);
  Call([=, this] { objects[name] = bytes; }, [=] { done(absl::OkStatus()); },
       done);
}

void SimStore::Get(const std::string& name, ByteRange range, Downloaded done) {
  ++gets;
  const auto answer = [=, this] {
    const auto found = objects.find(name);
    if (found == objects.end()) return done(std::nullopt);
    std::string bytes = found->second.substr(
        std::min<size_t>(range.position, found->second.size()), range.size);
    MaybeDamage(&bytes, 8);
    done(bytes);
  };
  Call([] {}, answer, done);
}

void SimStore::List(const std::string& folder, const std::string& /*token*/,
                    Listed done) {
  const auto answer = [=, this] {
    Listing listing;
    for (const auto& [name, bytes] : objects) {
      if (folder.empty() || name.starts_with(folder + "/"))
        listing.objects.push_back({name, std::ssize(bytes)});
    }
    done(listing);
  };
  Call([] {}, answer, done);
}

void SimStore::Delete(const std::string& name, Done done) {
  Call([=, this] { objects.erase(name); }, [=] { done(absl::OkStatus()); },
       done);
}

}  // namespace barnabas::object
