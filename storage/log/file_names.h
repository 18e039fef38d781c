// Names of the files in a partition's directory: "<20 digits of an
// offset><suffix>".
#ifndef BARNABAS_STORAGE_LOG_FILE_NAMES_H_
#define BARNABAS_STORAGE_LOG_FILE_NAMES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "proto/types/offsets.h"

namespace barnabas::log {

// Returns "00000000000000000042.log" for 42 and ".log". `state`, such as
// ".swap" or ".deleted", is added at the end.
std::string FileName(Offset offset, std::string_view suffix,
                     std::string_view state = "");

// Returns the offset if `name` consists of its digits and `suffix`, otherwise
// nullopt.
std::optional<Offset> ParseFileName(std::string_view name,
                                    std::string_view suffix);

// Returns "directory/name".
std::string JoinPath(std::string_view directory, std::string_view name);

// Returns a checksum of the last part of the path, which names the partition.
// Files about transactions contain it, so that those of another log are
// recognised.
uint32_t OwnerOf(std::string_view directory);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_FILE_NAMES_H_
