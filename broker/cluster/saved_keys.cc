#include "broker/cluster/saved_keys.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/credentials/scram.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"

namespace barnabas::broker {
namespace {

constexpr char kSavedKeysVersion[] = "1";

std::string KeysFileNameOf(const v1::TokenIssuer& issuer) {
  const std::string hash =
      credentials::Digest(credentials::Hash::kSha256,
                          absl::StrCat(issuer.issuer(), "\n", issuer.keys_url(),
                                       "\n", issuer.keys_file()));
  return log::kIssuerKeysPrefix + absl::BytesToHexString(hash.substr(0, 8));
}

}  // namespace

SavedKeys::SavedKeys(Place place, const v1::TokenIssuer& issuer)
    : place_(std::move(place)), name_(KeysFileNameOf(issuer)) {}

absl::StatusOr<std::optional<std::string>> SavedKeys::Read() {
  const std::string path = log::JoinPath(place_.directory, name_);
  ASSIGN_OR_RETURN(const auto text, log::ReadSmallFile(place_.files, path));
  if (!text.has_value()) return std::nullopt;
  ASSIGN_OR_RETURN(const log::KeyValues lines, log::OpenText(*text, path));
  std::string keys;
  if (log::ValueOf(lines, "version") != kSavedKeysVersion ||
      !absl::Base64Unescape(log::ValueOf(lines, "keys").value_or(""), &keys)) {
    return MakeError(ErrorCode::kUnsupportedFormat,
                     path + " has an unknown format",
                     "the broker replaces it when it has loaded the keys");
  }
  saved_ = std::move(keys);
  return saved_;
}

absl::Status SavedKeys::Save(const std::string& keys) {
  if (saved_ == keys) return absl::OkStatus();
  const std::string path = log::JoinPath(place_.directory, name_);
  if (!saved_.has_value() && !place_.permitted()) return absl::OkStatus();
  // A JWK set may contain private keys by mistake.
  absl::Status written =
      log::ReplaceFile(place_.files, place_.directory, name_,
                       log::SealText({{"version", kSavedKeysVersion},
                                      {"keys", absl::Base64Escape(keys)}}),
                       /*secret=*/true);
  saved_ = written.ok() ? std::optional(keys) : std::nullopt;
  if (written.ok() || !place_.files->Exists(path)) return written;
  RETURN_IF_ERROR(place_.files->RemoveFile(path));
  RETURN_IF_ERROR(place_.files->SyncDirectory(place_.directory));
  return written;
}

}  // namespace barnabas::broker
