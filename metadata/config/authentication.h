// Validates the section `authentication` of a broker's node file.
//
// In a valid section, two issuers cannot produce the same principal, and each
// key has an effect. No file or URL is opened.
#ifndef BARNABAS_METADATA_CONFIG_AUTHENTICATION_H_
#define BARNABAS_METADATA_CONFIG_AUTHENTICATION_H_

#include <string>
#include <vector>

#include "barnabas/v1/config.pb.h"

namespace barnabas::config {

// Returns all errors. Each names its key.
std::vector<std::string> AuthenticationFaults(
    const v1::NodeAuthentication& section);

// "authentication.issuers[0].prefix"
std::string KeyOfIssuer(int index, const char* field);

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_AUTHENTICATION_H_
