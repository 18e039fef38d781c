// Removes what helps to guess passwords from metadata, before it is shown.
#ifndef BARNABAS_TOOLS_CLI_INSPECT_SECRETS_H_
#define BARNABAS_TOOLS_CLI_INSPECT_SECRETS_H_

#include "barnabas/internal/v1/cluster_record.pb.h"

namespace barnabas::cli {

// Clears salts and keys. Returns whether the entry had a key.
inline bool ClearSecrets(internal::v1::MetadataEntry* entry) {
  bool found = false;
  for (internal::v1::ClusterRecord& record : *entry->mutable_records()) {
    if (!record.authorization().salt_key().empty()) {
      record.mutable_authorization()->clear_salt_key();
      found = true;
    }
    if (!record.has_scram_credential()) continue;
    for (v1::ScramVerifier& verifier :
         *record.mutable_scram_credential()->mutable_verifiers()) {
      found |= !verifier.stored_key().empty();
      verifier.clear_salt();
      verifier.clear_stored_key();
      verifier.clear_server_key();
    }
  }
  return found;
}

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_INSPECT_SECRETS_H_
