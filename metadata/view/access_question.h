// Answers CheckAccess: what the rules decide for a call, and why.
//
// The cluster does not know the token, the address or the certificate of
// another principal. If one of them can change the answer, the response says
// so.
#ifndef BARNABAS_METADATA_VIEW_ACCESS_QUESTION_H_
#define BARNABAS_METADATA_VIEW_ACCESS_QUESTION_H_

#include "absl/status/statusor.h"
#include "barnabas/v1/security.pb.h"
#include "metadata/access/rules.h"

namespace barnabas::view {

absl::StatusOr<v1::CheckAccessResponse> CheckAccess(
    const access::Rules& rules, const access::Caller& caller,
    const v1::CheckAccessRequest& request);

}  // namespace barnabas::view

#endif  // BARNABAS_METADATA_VIEW_ACCESS_QUESTION_H_
