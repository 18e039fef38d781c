#include "metadata/access/subject_spelling.h"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "metadata/access/principal.h"

namespace barnabas::access {
namespace {

constexpr std::array kSharedKeywords = {"CN", "C",  "L",  "ST",
                                        "O",  "OU", "DC", "UID"};

struct ParsedSubject {
  // Each attribute is "TYPE=VALUE", or "=VALUE" if the type has two spellings.
  std::vector<std::multiset<std::string>> parts;
  // The types that `parts` leaves out.
  bool has_openssl_keyword = false;
  std::multiset<std::string> java_types;
};

// Takes the hexadecimal digits of a DER value.
std::string ContentOfDer(const std::string& digits) {
  const std::string der = absl::HexStringToBytes(digits);
  if (der.size() < 2) return digits;
  const auto length = static_cast<unsigned char>(der[1]);
  return der.substr(
      std::min<size_t>(der.size(), length < 0x80 ? 2 : 2 + length - 0x80));
}

ParsedSubject ParseSubject(const std::string& principal) {
  ParsedSubject subject;
  for (size_t i = principal.find(':'); i < principal.size();) {
    if (principal[i++] != '+') subject.parts.emplace_back();
    const size_t equals = std::min(principal.find('=', i), principal.size());
    std::string type = principal.substr(i, equals - i);
    std::string value;
    for (i = equals + 1;
         i < principal.size() && principal[i] != ',' && principal[i] != '+';
         ++i) {
      if (principal[i] == '\\') ++i;
      value += principal[i];
    }
    if (!value.empty() && principal[equals + 1] == '#')
      value = ContentOfDer(value.substr(1));
    if (type == "STREET" || absl::ascii_isdigit(type[0])) {
      subject.java_types.insert(type);
      type.clear();
    } else if (std::count(kSharedKeywords.begin(), kSharedKeywords.end(),
                          type) == 0) {
      subject.has_openssl_keyword = true;
      type.clear();
    }
    subject.parts.back().insert(absl::StrCat(type, "=", value));
  }
  return subject;
}

}  // namespace

bool LooksLikeAlias(const std::string& one, const std::string& other) {
  if (one == other || !IsSubject(one) || !IsSubject(other)) return false;
  const ParsedSubject first = ParseSubject(one);
  const ParsedSubject second = ParseSubject(other);
  if (first.parts != second.parts) return false;
  if (first.has_openssl_keyword) return !second.has_openssl_keyword;
  return second.has_openssl_keyword || first.java_types == second.java_types;
}

}  // namespace barnabas::access
