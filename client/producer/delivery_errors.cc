#include "client/producer/delivery_errors.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::client {

absl::Status ExpiryOf(const absl::Status& refused, absl::Duration age) {
  const std::string late =
      absl::StrCat("not acknowledged within ", absl::FormatDuration(age));
  if (!refused.ok()) return WithContext(refused, late);
  return MakeError(ErrorCode::kRequestTimedOut, late,
                   "see whether the partition has a leader: barnabas topic "
                   "describe; or whether a quota applies: barnabas quota list");
}

absl::Status PerhapsStored(const absl::Status& why) {
  const std::string hint = HintOf(why);
  return MakeError(
      ErrorCode::kRequestTimedOut,
      absl::StrCat(why.message(),
                   "; an attempt to send the record got no answer, so it may "
                   "have been stored"),
      hint.empty() ? "check whether it was stored before sending it again"
                   : hint);
}

}  // namespace barnabas::client
