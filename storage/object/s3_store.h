// S3Store: an ObjectStore in a bucket of S3 or of a compatible server.
//
// It repeats a request with back-off after a temporary error. A Put without a
// response is not repeated: the first request could arrive late and damaged,
// and replace an object that was already checked. Its caller takes a new name.
//
// Its work and its callbacks run on `loop`, whose clock dates the signatures.
// Stop the loop and destroy `http` before the store.
#ifndef BARNABAS_STORAGE_OBJECT_S3_STORE_H_
#define BARNABAS_STORAGE_OBJECT_S3_STORE_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "proto/types/backoff.h"
#include "storage/env/event_loop.h"
#include "storage/object/bucket_address.h"
#include "storage/object/http_client.h"
#include "storage/object/key_cache.h"
#include "storage/object/object_store.h"

namespace barnabas::object {

// Returns the headers for remote.sse and remote.sse_kms_key_id, which may be
// empty, or INVALID_NODE_FILE.
absl::StatusOr<HttpHeaders> EncryptionHeaders(const std::string& method,
                                              const std::string& key_id);

class S3Store final : public ObjectStore {
 public:
  static constexpr int kCallsMax = 256;
  static constexpr int kAttemptsMax = 5;
  static constexpr BackoffRange kBackoff{absl::Milliseconds(100),
                                         absl::Seconds(1)};
  // No further attempt begins after this time.
  static constexpr absl::Duration kRetryTimeMax = absl::Seconds(20);

  struct Options {
    BucketAddress address;
    KeySource keys;
    HttpClient* http = nullptr;
    env::EventLoop* loop = nullptr;
    uint64_t seed = 0;
    // Only Put sends these headers, because S3 refuses them in a download.
    HttpHeaders encryption = {};
  };

  explicit S3Store(Options options)
      : options_(std::move(options)),
        keys_(options_.keys, &options_.loop->clock()) {}

  void Put(const std::string& name, std::string bytes, Done done) override;
  void Get(const std::string& name, ByteRange range, Downloaded done) override;
  void List(const std::string& folder, const std::string& token,
            Listed done) override;
  void Delete(const std::string& name, Done done) override;

 private:
  struct Call {
    // Both are for messages.
    const char* verb = "";
    std::string name;
    HttpRequest request;
    // Ends the call and returns OK if the response is a result.
    std::function<absl::Status(HttpResponse&)> accept;
    Done fail;

    int attempts = 0;
    absl::Duration began = {};
  };

  HttpRequest RequestOf(const char* method, const std::string& name) const;
  void Begin(Call call);
  void Attempt(const std::shared_ptr<Call>& call);
  void OnResponse(const std::shared_ptr<Call>& call,
                  absl::StatusOr<HttpResponse> response);
  void OnError(const std::shared_ptr<Call>& call, const absl::Status& status,
               bool repeatable);

  const Options options_;

  std::atomic<int> calls_ = 0;
  KeyCache keys_;
  uint64_t retries_ = 0;
};

}  // namespace barnabas::object

#endif  // BARNABAS_STORAGE_OBJECT_S3_STORE_H_
