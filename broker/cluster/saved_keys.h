// SavedKeys: the last JWK set of one issuer, in the data directory.
//
// The file is "issuer-keys-HASH". The hash covers the issuer and the source of
// its keys, so a changed node file never gets the keys of the former source.
//
//   version=1
//   keys=<the JWK set in base64>
//   checksum=<see log::SealText>
//
// One thread at a time uses the object. Its calls block.
#ifndef BARNABAS_BROKER_CLUSTER_SAVED_KEYS_H_
#define BARNABAS_BROKER_CLUSTER_SAVED_KEYS_H_

#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/config.pb.h"
#include "broker/authentication/issuer_keys.h"
#include "storage/env/file.h"

namespace barnabas::broker {

class SavedKeys final : public IssuerKeys::Store {
 public:
  struct Place {
    env::FileSystem* files = nullptr;
    std::string directory = {};
    // Whether the feature level permits the file. Called from any thread.
    std::function<bool()> permitted = nullptr;
  };

  SavedKeys(Place place, const v1::TokenIssuer& issuer);

  // Returns nullopt without a file. Errors: CORRUPT_LOG, UNSUPPORTED_FORMAT,
  // and those of env::FileSystem.
  absl::StatusOr<std::optional<std::string>> Read() override;
  // Does nothing if the file has these keys, or is not permitted yet. After a
  // failure it removes the file, because that may contain withdrawn keys.
  absl::Status Save(const std::string& keys) override;

 private:
  // Constants.
  const Place place_;
  const std::string name_;

  // The content of the file, if it is known.
  std::optional<std::string> saved_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_SAVED_KEYS_H_
