#include "storage/env/tls/java_name.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "storage/env/tls/openssl.h"

namespace barnabas::tls {
namespace {

// The keywords of RFC 2253, section 2.3. Returns null for other types.
const char* KeywordOf(const ASN1_OBJECT* type) {
  switch (const int nid = OBJ_obj2nid(type)) {
    case NID_commonName:
    case NID_countryName:
    case NID_localityName:
    case NID_stateOrProvinceName:
    case NID_organizationName:
    case NID_organizationalUnitName:
    case NID_domainComponent:
    case NID_userId:
      return OBJ_nid2sn(nid);
    case NID_streetAddress:
      return "STREET";
    default:
      return nullptr;
  }
}

std::string DottedText(const ASN1_OBJECT* type) {
  const int size = std::max(OBJ_obj2txt(nullptr, 0, type, /*no_name=*/1), 0);
  std::string text(size, '\0');
  OBJ_obj2txt(text.data(), size + 1, type, /*no_name=*/1);
  return text;
}

// Frees `bytes`. A negative size is a failure of OpenSSL.
std::optional<std::string> TakeBytes(unsigned char* bytes, int size) {
  if (size < 0) {
    ERR_clear_error();
    return std::nullopt;
  }
  std::string text(bytes, bytes + size);
  OPENSSL_free(bytes);
  return text;
}

// Returns nullopt for the types that Java does not print as text.
std::optional<std::string> AttributeText(const ASN1_STRING* value) {
  constexpr auto kTextTypes = B_ASN1_PRINTABLESTRING | B_ASN1_T61STRING |
                              B_ASN1_IA5STRING | B_ASN1_BMPSTRING |
                              B_ASN1_UTF8STRING;
  if ((ASN1_tag2bit(ASN1_STRING_type(value)) & kTextTypes) == 0)
    return std::nullopt;
  unsigned char* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, value);
  return TakeBytes(bytes, size);
}

std::string EscapedForJava(const std::string& text) {
  const size_t first = text.find_first_not_of(' ');
  const size_t last = text.find_last_not_of(' ');
  std::string escaped;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\0') {
      escaped += "\\00";
      continue;
    }
    if (i < first || i > last || absl::StrContains(R"("#+,;<=>\)", text[i]))
      escaped += '\\';
    escaped += text[i];
  }
  return escaped;
}

std::string JavaAttribute(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* const type = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* const value = X509_NAME_ENTRY_get_data(entry);
  const char* const keyword = KeywordOf(type);
  const std::optional<std::string> text = AttributeText(value);
  if (keyword != nullptr && text.has_value())
    return absl::StrCat(keyword, "=", EscapedForJava(*text));
  unsigned char* der = nullptr;
  const int size = i2d_ASN1_PRINTABLE(value, &der);
  return absl::StrCat(
      keyword != nullptr ? keyword : DottedText(type), "=#",
      absl::BytesToHexString(TakeBytes(der, size).value_or("")));
}

}  // namespace

std::string JavaNameText(const X509_NAME* name) {
  std::vector<std::string> parts;
  int previous_set = -1;
  for (int i = 0; i < X509_NAME_entry_count(name); ++i) {
    const X509_NAME_ENTRY* const entry = X509_NAME_get_entry(name, i);
    if (!parts.empty() && X509_NAME_ENTRY_set(entry) == previous_set) {
      absl::StrAppend(&parts.back(), "+", JavaAttribute(entry));
    } else {
      parts.push_back(JavaAttribute(entry));
    }
    previous_set = X509_NAME_ENTRY_set(entry);
  }
  return absl::StrJoin(parts.rbegin(), parts.rend(), ",");
}

}  // namespace barnabas::tls
