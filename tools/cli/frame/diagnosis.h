// Finds out why a command cannot connect.
//
// The functions open connections of their own and block for up to about two
// seconds, or ten with a long timeout. So commands call them only after a
// failure, or when they make no progress. A cause that concerns TLS is
// UNAUTHENTICATED (exit 6).
#ifndef BARNABAS_TOOLS_CLI_FRAME_DIAGNOSIS_H_
#define BARNABAS_TOOLS_CLI_FRAME_DIAGNOSIS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/client_options.h"
#include "storage/env/tls/tls_probe.h"

namespace barnabas::cli {

// How long a command waits for its first leader before it looks for a cause.
inline constexpr absl::Duration kDiagnosisDelay = absl::Seconds(1);

// If `failure` says that a node could not be reached, and a probe finds a cause
// other than a node that is down, returns this cause. Otherwise returns
// `failure`. An exit code that was set explicitly is kept.
absl::Status ExplainConnectionFailure(const client::ClientOptions& options,
                                      absl::Status failure);

// Fails if a broker answers at a bootstrap address, while neither it nor any
// other broker can be used at its advertised address, as behind a forwarded
// port. Succeeds if that is not certain.
absl::Status CheckAdvertisedAddresses(const client::ClientOptions& options);

tls::ProbeRequest ProbeRequestFor(const client::ClientOptions& options,
                                  const std::string& endpoint);

// Returns the cause and the next step, or OK if the server accepted the probe.
absl::Status ErrorOfProbe(const tls::ProbeRequest& request,
                          const tls::ProbeResult& result);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_DIAGNOSIS_H_
