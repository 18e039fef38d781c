#include "client/serving/access/metrics_filter.h"

#include <functional>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "metadata/access/principal.h"

namespace barnabas::rpc {

void FilterMetrics(std::function<KnownRules()> rules, bool common_name,
                   env::HttpServer::Options* options) {
  options->common_name = common_name;
  options->filter = [rules = std::move(rules)](
                        const env::PeerCertificate& certificate,
                        const std::string& peer, std::string body) {
    const access::Identity who{access::PrincipalOfCertificate(certificate.user)
                                   .value_or(access::kAnonymous),
                               {},
                               access::HostOfPeer(peer),
                               access::AliasOfCertificate(certificate.alias)};
    const KnownRules known = rules();
    if (known.current.ok() &&
        access::MaySee(*known.rules, who, access::Cluster()))
      return body;
    std::string kept;
    for (const absl::string_view line :
         absl::StrSplit(body, '\n', absl::SkipEmpty())) {
      if (!absl::StrContains(line, "topic=\"") &&
          !absl::StrContains(line, "group=\""))
        absl::StrAppend(&kept, line, "\n");
    }
    return kept;
  };
}

}  // namespace barnabas::rpc
