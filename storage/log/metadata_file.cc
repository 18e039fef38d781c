#include "storage/log/metadata_file.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>

#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/record/crc32c.h"

namespace barnabas::log {
namespace {

constexpr size_t kSealBytes = 16;
constexpr uint32_t kSavedVersion = 1;
constexpr int64_t kSavedBytesMax = 1024 * kMiB;

// Returns the bytes before `payload`.
std::string SealOf(std::string_view payload) {
  std::string seal = "BNBSMETA";
  for (const uint32_t number : {kSavedVersion, record::Crc32c(payload)}) {
    for (int shift = 0; shift < 32; shift += 8) {
      seal.push_back(static_cast<char>(number >> shift));
    }
  }
  return seal;
}

}  // namespace

absl::StatusOr<std::string> ReadMetadataFile(env::FileSystem* files,
                                             const std::string& directory) {
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   files->Open(JoinPath(directory, kMetadataFileName),
                               env::OpenMode::kRead));
  ASSIGN_OR_RETURN(const int64_t size, file->Size());
  std::string bytes(static_cast<size_t>(std::min(size, kSavedBytesMax)), '\0');
  ASSIGN_OR_RETURN(const size_t read,
                   file->ReadAt(0, bytes.size(), bytes.data()));
  bytes.resize(read);
  const std::string_view payload =
      std::string_view(bytes).substr(std::min(read, kSealBytes));
  if (!bytes.starts_with(SealOf(payload))) {
    return MakeError(ErrorCode::kCorruptLog,
                     "the file is damaged or has another format");
  }
  return std::string(payload);
}

absl::Status WriteMetadataFile(env::FileSystem* files,
                               const std::string& directory,
                               const std::string& image) {
  return ReplaceFile(files, directory, kMetadataFileName, SealOf(image) + image,
                     /*secret=*/true);
}

}  // namespace barnabas::log
