#include "tools/cli/dev/dev_store.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "re2/re2.h"
#include "storage/env/posix_file.h"
#include "storage/log/checkpoint_file.h"
#include "storage/object/object_store.h"

namespace barnabas::cli {
namespace {

// The names of broker/archive/catalog.h and storage/remote/object_ref.h.
constexpr char kStoreFolderPattern[] =
    R"((claims|floors|points|bundles|\.incoming|[\w-]{22}(/\d+)?)/)";
constexpr char kStoreClaimPattern[] = R"(claims/\d{20}(\.[\w-]{22}){2})";
constexpr char kStoreObjectPattern[] =
    R"(claims/\d{20}-(stopped|revoked)(-\d+){2}|)"
    R"(floors/\d{20}|bundles/\d{20}-[0-9a-f]{16}|)"
    R"(points/\d{20}(-\d+){4}-(complete|partial)-[0-9a-f]{64}|)"
    R"([\w-]{22}/\d+/\d{20}-[0-9a-f]{16}-[0-9a-f]{64})";
constexpr char kStoreUploadPattern[] = R"(\.incoming/\d+-\d+)";
// The contents of the object `identity`.
constexpr char kStoreMark[] = "Barnabas\n";

// Returns the names in the folders that brokers create. The name of such a
// folder ends with a slash, and precedes its contents. Links are not followed.
absl::StatusOr<std::vector<std::string>> ListStore(env::FileSystem& files,
                                                   const std::string& root) {
  const RE2 is_folder(kStoreFolderPattern);
  std::vector<std::string> names = {""};
  for (size_t i = 0; i < names.size(); ++i) {
    const std::string folder = names[i];
    if (i > 0 && !RE2::FullMatch(folder, is_folder)) continue;
    ASSIGN_OR_RETURN(const auto entries, files.List(root + folder));
    for (const std::string& entry : entries) {
      const std::string name = folder + entry;
      std::error_code error;
      const auto status = std::filesystem::symlink_status(root + name, error);
      if (error) return env::PosixError(error.value(), "stat", root + name);
      names.push_back(std::filesystem::is_directory(status) ? name + "/"
                                                            : name);
    }
  }
  return names;
}

std::vector<std::string> NamesLike(const RE2& pattern,
                                   std::vector<std::string> names) {
  std::erase_if(names, [&](const std::string& name) {
    return !RE2::FullMatch(name, pattern);
  });
  return names;
}

}  // namespace

std::string StoreFolder(const DevCluster& cluster) {
  return cluster.data + "/remote";
}

absl::Status DeleteStore(const DevCluster& cluster) {
  env::PosixFileSystem files;
  const std::string root = StoreFolder(cluster) + "/";
  const std::string identity = root + object::kIdentityName;
  if (!files.Exists(identity)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto names, ListStore(files, root));
  const auto claims = NamesLike(kStoreClaimPattern, names);
  const auto objects = NamesLike(kStoreObjectPattern, names);
  const auto mark = log::ReadSmallFile(&files, identity);
  const bool marked = mark.ok() && *mark == kStoreMark;
  const auto is_own = [&](const std::string& claim) {
    return absl::StrContains(claim, absl::StrCat(".", cluster.cluster_id, "."));
  };
  // `remote check` marks a store without claiming it.
  const bool owned = claims.empty() ? marked && objects.empty()
                                    : std::ranges::all_of(claims, is_own);
  if (!owned) return absl::OkStatus();

  // The claims go last, because a repeated call needs them.
  for (const auto& kind :
       {objects, NamesLike(kStoreUploadPattern, names), claims}) {
    for (const std::string& name : kind)
      RETURN_IF_ERROR(files.RemoveFile(root + name));
  }
  if (marked) RETURN_IF_ERROR(files.RemoveFile(identity));
  // rmdir fails for the folders that contain other files.
  auto folders = NamesLike(kStoreFolderPattern, names);
  std::ranges::reverse(folders);
  for (const std::string& folder : folders) ::rmdir((root + folder).c_str());
  ::rmdir(StoreFolder(cluster).c_str());
  return absl::OkStatus();
}

}  // namespace barnabas::cli
