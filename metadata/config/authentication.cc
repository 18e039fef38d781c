#include "metadata/config/authentication.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "metadata/access/principal.h"

namespace barnabas::config {
namespace {

constexpr int kIssuersMax = 8;
constexpr size_t kPrefixBytesMax = 64;

bool IsHttpsUrl(std::string_view url) {
  constexpr std::string_view kScheme = "https://";
  if (!url.starts_with(kScheme)) return false;
  url.remove_prefix(kScheme.size());
  const std::string_view host = url.substr(0, url.find_first_of("/?#"));
  return !host.empty() && host.find('@') == host.npos &&
         std::all_of(url.begin(), url.end(), absl::ascii_isgraph);
}

// RFC 6901, section 3.
bool IsJsonPointer(const std::string& text) {
  return text.empty() ||
         (text.starts_with('/') &&
          absl::StrReplaceAll(text, {{"~0", ""}, {"~1", ""}}).find('~') ==
              text.npos);
}

// Adds the errors of one issuer to a list.
struct IssuerFaults {
  int index;
  std::vector<std::string>& list;

  void Add(const char* field, const std::string& what) const {
    list.push_back(absl::StrCat("\"", KeyOfIssuer(index, field), "\" ", what));
  }
};

void CheckIssuerNames(const v1::TokenIssuer& issuer,
                      const IssuerFaults& faults) {
  if (issuer.issuer().empty())
    faults.Add("issuer", "is missing: write the claim iss of the tokens");
  const std::string& prefix = issuer.prefix();
  if (!issuer.has_prefix()) {
    faults.Add("prefix",
               "is missing: write one such as \"sso:\", or \"\" for none");
  } else if (!prefix.empty() &&
             (!prefix.ends_with(':') || prefix.find('=') != prefix.npos ||
              prefix.size() > kPrefixBytesMax ||
              !access::CheckCredentialName(prefix).ok())) {
    faults.Add("prefix", absl::StrCat("must end with ':', and have at most ",
                                      kPrefixBytesMax,
                                      " bytes of printable text without '='"));
  }
  if (!IsJsonPointer(issuer.subject_claim()))
    faults.Add("subject_claim", "is not a JSON pointer such as /sub");
  if (!IsJsonPointer(issuer.groups_claim()))
    faults.Add("groups_claim", "is not a JSON pointer such as /groups");
  if (!IsJsonPointer(issuer.audience_claim()))
    faults.Add("audience_claim", "is not a JSON pointer such as /aud");
  if (issuer.groups_required() && issuer.groups_claim().empty())
    faults.Add("groups_required", "has no effect without \"groups_claim\"");
}

void CheckKeySource(const v1::TokenIssuer& issuer, const IssuerFaults& faults) {
  const bool url = !issuer.keys_url().empty();
  if (!issuer.keys_file().empty()) {
    if (url) faults.Add("keys_url", "and \"keys_file\" are both set");
    if (!issuer.ca_file().empty())
      faults.Add("ca_file", "has no effect with \"keys_file\"");
  } else if (url) {
    if (!IsHttpsUrl(issuer.keys_url()))
      faults.Add("keys_url", "is not of the form https://HOST/PATH");
  } else if (!issuer.issuer().empty() && !IsHttpsUrl(issuer.issuer())) {
    faults.Add(
        "issuer",
        "is not an HTTPS URL, so it needs \"keys_url\" or \"keys_file\"");
  }
  if (!url && !issuer.bearer_file().empty())
    faults.Add("bearer_file",
               "needs \"keys_url\", because the token is sent only there");
}

void CheckDistinctIssuers(const v1::TokenIssuer& earlier,
                          const v1::TokenIssuer& issuer,
                          const IssuerFaults& faults) {
  if (!issuer.issuer().empty() && issuer.issuer() == earlier.issuer())
    faults.Add("issuer", "is that of an earlier entry");
  if (!issuer.has_prefix() || !earlier.has_prefix()) return;
  const std::string& own = issuer.prefix();
  const std::string& other = earlier.prefix();
  if (own.empty() == other.empty() &&
      (own.starts_with(other) || other.starts_with(own))) {
    faults.Add("prefix",
               absl::StrCat("is \"", own, "\" and an earlier one is \"", other,
                            "\", so both issuers could name the same user"));
  }
}

}  // namespace

std::string KeyOfIssuer(int index, const char* field) {
  return absl::StrCat("authentication.issuers[", index, "].", field);
}

std::vector<std::string> AuthenticationFaults(
    const v1::NodeAuthentication& section) {
  if (!section.passwords() && section.issuers().empty()) {
    return {
        "\"authentication\" turns on no method: add \"passwords: true\" or "
        "\"issuers\", or remove the section"};
  }
  if (section.issuers_size() > kIssuersMax) {
    return {absl::StrCat("\"authentication.issuers\" has ",
                         section.issuers_size(), " entries, at most ",
                         kIssuersMax)};
  }
  std::vector<std::string> list;
  for (int i = 0; i < section.issuers_size(); ++i) {
    const IssuerFaults faults{i, list};
    CheckIssuerNames(section.issuers(i), faults);
    CheckKeySource(section.issuers(i), faults);
    for (int earlier = 0; earlier < i; ++earlier)
      CheckDistinctIssuers(section.issuers(earlier), section.issuers(i),
                           faults);
  }
  return list;
}

}  // namespace barnabas::config
