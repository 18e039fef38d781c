// ObjectStore: named byte strings in a bucket or a folder.
//
// Any thread may call it, and no call blocks. Each callback runs once, on any
// thread, possibly before the call returns. Callbacks must not block.
//
// An object appears whole or not at all. After a successful Put it is durable,
// and reads and listings show it. A Put or Delete that has failed may still
// take effect, at any later time. A store may also return wrong bytes, so
// callers check what they read.
//
// Errors: REMOTE_UNAVAILABLE with the cause, OVERLOADED, CORRUPT_RECORD for an
// archived object, and INVALID_REQUEST for a name that IsObjectName refuses.
#ifndef BARNABAS_STORAGE_OBJECT_OBJECT_STORE_H_
#define BARNABAS_STORAGE_OBJECT_OBJECT_STORE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace barnabas::object {

// The first object of a store. A folder that has neither this object nor the
// folder of claims may be an empty mount point.
inline constexpr char kIdentityName[] = "identity";
inline constexpr char kClaimsFolder[] = "claims";
inline constexpr size_t kNameBytesMax = 400;

// A name has parts with '/' between them. A part consists of letters, digits
// and "-_.=", and does not begin with a dot.
bool IsObjectName(std::string_view name);
absl::Status CheckObjectName(std::string_view name);

// `size` must be positive.
struct ByteRange {
  int64_t position = 0;
  int64_t size = 0;
};

struct ListedObject {
  std::string name;
  int64_t size = 0;
  // Its storage class may not permit reads.
  bool archived = false;

  bool operator==(const ListedObject&) const = default;
};

struct Listing {
  std::vector<ListedObject> objects;
  // The token of the next page, or empty after the last one. A page before the
  // last may have no objects.
  std::string next;
};

// nullopt means that the store works and does not have the object.
using Download = absl::StatusOr<std::optional<std::string>>;

class ObjectStore {
 public:
  using Done = std::function<void(absl::Status)>;
  using Downloaded = std::function<void(Download)>;
  using Listed = std::function<void(absl::StatusOr<Listing>)>;

  virtual ~ObjectStore() = default;

  virtual void Put(const std::string& name, std::string bytes, Done done) = 0;
  // The result is shorter than the range only at the end of the object.
  virtual void Get(const std::string& name, ByteRange range,
                   Downloaded done) = 0;
  // Lists the objects below "`folder`/", or all if `folder` is empty. `token`
  // is empty for the first page. Objects with invalid names are left out.
  virtual void List(const std::string& folder, const std::string& token,
                    Listed done) = 0;
  // It succeeds if the object does not exist.
  virtual void Delete(const std::string& name, Done done) = 0;
};

}  // namespace barnabas::object

#endif  // BARNABAS_STORAGE_OBJECT_OBJECT_STORE_H_
