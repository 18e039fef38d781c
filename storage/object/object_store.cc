#include "storage/object/object_store.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/text.h"

namespace barnabas::object {

bool IsObjectName(std::string_view name) {
  char before = '/';
  for (const char each : name) {
    const bool valid = each == '/' || each == '.'
                           ? before != '/'
                           : absl::ascii_isalnum(each) || each == '-' ||
                                 each == '_' || each == '=';
    if (!valid) return false;
    before = each;
  }
  return before != '/' && name.size() <= kNameBytesMax;
}

absl::Status CheckObjectName(std::string_view name) {
  if (IsObjectName(name)) return absl::OkStatus();
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("\"",
                   absl::CHexEscape(AsAbsl(name.substr(0, kNameBytesMax))),
                   "\" is not a valid name in a store"),
      absl::StrCat("use at most ", kNameBytesMax,
                   " letters, digits and -_.=/, and begin no part with a dot"));
}

}  // namespace barnabas::object
