// Shows certificates in all formats of -o, one row for each.
#ifndef BARNABAS_TOOLS_CLI_SECURITY_CERTIFICATE_TABLE_H_
#define BARNABAS_TOOLS_CLI_SECURITY_CERTIFICATE_TABLE_H_

#include <vector>

#include "absl/time/time.h"
#include "storage/env/tls/certificate.h"
#include "tools/cli/output/document.h"

namespace barnabas::cli {

// The state of a certificate says only whether `now` is in its period.
Document CertificateTable(const std::vector<tls::Certificate>& certificates,
                          absl::Time now);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SECURITY_CERTIFICATE_TABLE_H_
