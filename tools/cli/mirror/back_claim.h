// BackClaim: lets one `mirror back` at a time write a topic to the source.
//
// The newest process takes over, so a killed one blocks nothing. A process
// reads the stored positions after Take, and calls Check between storing a
// position and sending its batch. Its successor thus knows every batch that may
// still arrive.
//
// The claim is the `cause` of the topics. Until Release, operators see that the
// return is unfinished. After Take, runners report no late writes.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_BACK_CLAIM_H_
#define BARNABAS_TOOLS_CLI_MIRROR_BACK_CLAIM_H_

#include <string>

#include "absl/status/status.h"
#include "tools/mirror/link.h"

namespace barnabas::cli {

class BackClaim {
 public:
  BackClaim(const mirror::Link& link, mirror::CopiedTopics topics);

  absl::Status Take() const { return Store(cause_); }
  // Asks once. Error: WRONG_MIRROR_STATE if the claim of a topic is lost.
  absl::Status Check() const;
  // Call it when the source is complete.
  absl::Status Release() const { return Store(""); }

 private:
  absl::Status Store(const std::string& cause) const;

  const mirror::Link link_;
  const mirror::CopiedTopics topics_;
  const std::string cause_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_BACK_CLAIM_H_
