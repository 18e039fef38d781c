// Reads access keys from files and from the responses of services.
//
// A returned key is complete, and can be sent in a header. Errors are
// REMOTE_UNAVAILABLE, and contain no part of the input.
#ifndef BARNABAS_STORAGE_OBJECT_KEY_FORMATS_H_
#define BARNABAS_STORAGE_OBJECT_KEY_FORMATS_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/object/signature.h"

namespace barnabas::object {

// Whether `text` can be the value of a header.
bool IsHeaderValue(std::string_view text);

// Removes white space around the parts, and checks them.
absl::StatusOr<AccessKey> CheckKey(AccessKey key);

// Reads AWS's file `credentials`, or the same names as variables of a shell.
// Lines before the first section belong to the profile "default".
absl::StatusOr<AccessKey> ParseKeyFile(std::string_view text,
                                       const std::string& profile);
// Reads the response of a container's or an instance's service.
absl::StatusOr<AccessKey> ParseKeyJson(std::string_view text);
// Reads the response of AssumeRoleWithWebIdentity.
absl::StatusOr<AccessKey> ParseKeyXml(std::string_view text);

}  // namespace barnabas::object

#endif  // BARNABAS_STORAGE_OBJECT_KEY_FORMATS_H_
