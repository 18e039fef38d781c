// The file "cluster-metadata", in which a broker keeps its newest metadata.
//
// It is replaced atomically. Numbers are little-endian.
//
//    0  8  "BNBSMETA"     8  4  version 1     12  4  CRC-32C of the rest
//   16     the image (metadata/image/snapshot_bytes.h)
//
// Both functions block. Errors: CORRUPT_LOG; those of env::FileSystem.
#ifndef BARNABAS_STORAGE_LOG_METADATA_FILE_H_
#define BARNABAS_STORAGE_LOG_METADATA_FILE_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/env/file.h"

namespace barnabas::log {

// Name of the file in the data directory.
inline constexpr char kMetadataFileName[] = "cluster-metadata";

// Returns the bytes of the image.
absl::StatusOr<std::string> ReadMetadataFile(env::FileSystem* files,
                                             const std::string& directory);

absl::Status WriteMetadataFile(env::FileSystem* files,
                               const std::string& directory,
                               const std::string& image);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_METADATA_FILE_H_
