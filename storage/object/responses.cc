#include "storage/object/responses.h"

#include <expat.h>

#include <climits>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/text.h"

namespace barnabas::object {
namespace {

constexpr size_t kXmlPathBytesMax = 200;
constexpr size_t kXmlElementsMax = 100'000;
constexpr char kCheckEndpoint[] =
    "check that remote.endpoint is the address of the S3 API, without the "
    "bucket, and that the server supports remote.addressing";

struct XmlReader {
  XML_Parser parser = nullptr;
  std::string path = {};
  std::string text = {};
  XmlElements elements = {};

  static XmlReader& Of(void* self) { return *static_cast<XmlReader*>(self); }
  void Refuse() const { XML_StopParser(parser, XML_FALSE); }

  static void OnBegin(void* self, const char* name,
                      const char** /*attributes*/) {
    XmlReader& reader = Of(self);
    absl::StrAppend(&reader.path, "/", name);
    reader.text.clear();
    if (reader.path.size() > kXmlPathBytesMax ||
        reader.elements.size() > kXmlElementsMax)
      reader.Refuse();
  }
  static void OnText(void* self, const char* bytes, int size) {
    Of(self).text.append(bytes, size);
  }
  static void OnEnd(void* self, const char* /*name*/) {
    XmlReader& reader = Of(self);
    reader.elements.emplace_back(reader.path, std::exchange(reader.text, ""));
    reader.path.resize(reader.path.rfind('/'));
  }
};

// A '+' may mean a space. It stays, because no valid name has either.
std::string Unescape(const std::string& text) {
  std::string plain;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%' && i + 2 < text.size() &&
        absl::ascii_isxdigit(text[i + 1]) &&
        absl::ascii_isxdigit(text[i + 2])) {
      plain += absl::HexStringToBytes(text.substr(i + 1, 2));
      i += 2;
    } else {
      plain += text[i];
    }
  }
  return plain;
}

std::string Printable(std::string_view text) {
  std::string shown(text.substr(0, 300));
  for (char& each : shown) {
    if (!absl::ascii_isprint(each)) each = ' ';
  }
  return std::string(absl::StripAsciiWhitespace(shown));
}

absl::Status BadListing(const char* cause) {
  return MakeError(ErrorCode::kRemoteUnavailable,
                   absl::StrCat("the listing is invalid: ", cause),
                   kCheckEndpoint);
}

std::string HintFor(const Refusal& refusal, const HttpResponse& response,
                    const XmlElements& xml) {
  const std::string& code = refusal.code;
  if (code.empty() && !response.proxy.empty())
    return absl::StrCat("check the login in remote.proxy, and that the proxy ",
                        response.proxy, " reaches remote.endpoint");
  if (code == "NoSuchBucket")
    return "create the bucket, or correct remote.url or remote.addressing";
  if (code == "SecondLevelDomainForbidden" ||
      code == "PathStyleDomainForbidden" || code == "VirtualHostDomainRequired")
    return "set remote.addressing to virtual";
  if (code.starts_with("KMS."))
    return "check remote.sse_kms_key_id, and the state of that key";
  if (code == "RequestTimeTooSkewed")
    return "correct the clock of this machine or of the store";
  if (code == "InvalidObjectState")
    return "restore the archived object, and remove the lifecycle rule that "
           "archives it";
  if (code == "AuthorizationHeaderMalformed" || code == "PermanentRedirect" ||
      code == "TemporaryRedirect" ||
      code == "IllegalLocationConstraintException") {
    const auto header = response.headers.find("x-amz-bucket-region");
    const std::string region = header == response.headers.end()
                                   ? TextOf(xml, "/Error/Region")
                                   : header->second;
    return absl::StrCat(
        "set remote.region to ",
        region.empty() ? "the region of the bucket" : Printable(region));
  }
  if (refusal.concerns_key)
    return "check the key id and the secret that remote.credentials provides";
  if (code == "AccessDenied")
    return "check the key, and allow it s3:GetObject, s3:PutObject, "
           "s3:DeleteObject and s3:ListBucket; if the bucket's policy demands "
           "encryption, set remote.sse";
  return code.empty() && !refusal.temporary ? kCheckEndpoint
                                            : "check the state of the store";
}

}  // namespace

XmlElements ParseXml(std::string_view text) {
  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser(
      XML_ParserCreate(nullptr), XML_ParserFree);
  if (parser == nullptr || text.size() > INT_MAX) return {};
  XmlReader reader{parser.get()};
  XML_SetUserData(reader.parser, &reader);
  XML_SetElementHandler(reader.parser, XmlReader::OnBegin, XmlReader::OnEnd);
  XML_SetCharacterDataHandler(reader.parser, XmlReader::OnText);
  XML_SetStartDoctypeDeclHandler(
      reader.parser, [](void* self, const char*, const char*, const char*,
                        int) { XmlReader::Of(self).Refuse(); });
  if (XML_Parse(reader.parser, text.data(), static_cast<int>(text.size()),
                XML_TRUE) != XML_STATUS_OK)
    return {};
  return std::move(reader.elements);
}

std::string TextOf(const XmlElements& elements, std::string_view suffix) {
  for (const auto& [path, text] : elements) {
    if (path.ends_with(suffix)) return text;
  }
  return "";
}

absl::StatusOr<Listing> ParseListing(std::string_view text,
                                     const std::string& prefix,
                                     const std::string& folder) {
  const XmlElements xml = ParseXml(text);
  const std::string truncated = TextOf(xml, "/ListBucketResult/IsTruncated");
  if (truncated != "true" && truncated != "false")
    return BadListing("it is not a complete ListBucketResult");
  Listing listing;
  if (truncated == "true") {
    listing.next = TextOf(xml, "/NextContinuationToken");
    if (listing.next.empty())
      return BadListing("it lacks the token of its next page");
  }
  const bool escaped = TextOf(xml, "/EncodingType") == "url";
  std::string key;
  std::string size;
  bool archived = false;
  for (const auto& [path, value] : xml) {
    if (path == "/ListBucketResult/Contents/Key")
      key = escaped ? Unescape(value) : value;
    if (path == "/ListBucketResult/Contents/Size") size = value;
    if (path == "/ListBucketResult/Contents/StorageClass")
      archived = value == "GLACIER" || value == "DEEP_ARCHIVE";
    if (path != "/ListBucketResult/Contents") continue;
    ListedObject object;
    object.archived = std::exchange(archived, false);
    if (key.empty() ||
        !absl::SimpleAtoi(std::exchange(size, ""), &object.size) ||
        object.size < 0)
      return BadListing("an object lacks its key or size");
    if (!key.starts_with(prefix + folder))
      return BadListing("an object is outside of the requested prefix");
    object.name = std::exchange(key, "").substr(prefix.size());
    if (IsObjectName(object.name)) listing.objects.push_back(std::move(object));
  }
  return listing;
}

Refusal ParseRefusal(const HttpResponse& response) {
  // Other elements may repeat the request with its token.
  const XmlElements xml = ParseXml(response.body);
  const std::string message = Printable(TextOf(xml, "/Error/Message"));
  Refusal refusal;
  const std::string& code = refusal.code =
      Printable(TextOf(xml, "/Error/Code"));
  refusal.temporary = (response.status >= 500 && response.status != 501) ||
                      response.status == 408 || response.status == 429 ||
                      code == "RequestTimeout" || code == "OperationAborted" ||
                      code == "BadDigest" ||
                      code == "XAmzContentChecksumMismatch" ||
                      code == "IncompleteBody";
  refusal.concerns_key = code == "ExpiredToken" || code == "InvalidToken" ||
                         code == "TokenRefreshRequired" ||
                         code == "InvalidTokenId" || code == "Unauthorized" ||
                         code == "InvalidAccessKeyId" ||
                         code == "SignatureDoesNotMatch";
  refusal.status = MakeError(
      code == "InvalidObjectState" ? ErrorCode::kCorruptRecord
                                   : ErrorCode::kRemoteUnavailable,
      code.empty() ? absl::StrCat("unexpected response with the HTTP status ",
                                  response.status)
                   : absl::StrCat(code, " (HTTP ", response.status, ")",
                                  message.empty() ? "" : ": ", message),
      HintFor(refusal, response, xml));
  return refusal;
}

}  // namespace barnabas::object
