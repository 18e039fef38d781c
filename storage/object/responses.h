// Reads the XML responses of S3 and of AWS's token service, with expat.
//
// The input may be anything. Time and memory grow with its size, and texts for
// messages are short and printable.
#ifndef BARNABAS_STORAGE_OBJECT_RESPONSES_H_
#define BARNABAS_STORAGE_OBJECT_RESPONSES_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/object/http_client.h"
#include "storage/object/object_store.h"

namespace barnabas::object {

// The path and text of each element, in the order in which the elements end. A
// path has the form "/Error/Code".
using XmlElements = std::vector<std::pair<std::string, std::string>>;

// The result is empty for invalid XML, and for a document type, which could
// define entities.
XmlElements ParseXml(std::string_view text);
// Returns the text of the first element whose path ends with `suffix`, or an
// empty text.
std::string TextOf(const XmlElements& elements, std::string_view suffix);

// Reads a page of ListObjectsV2. The names lose `prefix`, and all of them must
// then begin with `folder`. Both are empty or end with '/'.
absl::StatusOr<Listing> ParseListing(std::string_view text,
                                     const std::string& prefix,
                                     const std::string& folder);

// The meaning of a response that the caller did not expect.
struct Refusal {
  // As in "NoSuchKey". It is empty if the body names none.
  std::string code;
  absl::Status status;
  // Whether the same request may succeed soon.
  bool temporary = false;
  // Whether it may succeed with a newer key.
  bool concerns_key = false;
};
Refusal ParseRefusal(const HttpResponse& response);

}  // namespace barnabas::object

#endif  // BARNABAS_STORAGE_OBJECT_RESPONSES_H_
