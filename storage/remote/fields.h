// Writes and reads the big-endian fields of the objects in a store.
#ifndef BARNABAS_STORAGE_REMOTE_FIELDS_H_
#define BARNABAS_STORAGE_REMOTE_FIELDS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/record/byte_order.h"

namespace barnabas::remote {

template <typename... T>
void PutFields(std::string* out, T... values) {
  ((out->append(sizeof(T), '\0'),
    record::StoreBigEndian(values, out->data() + out->size() - sizeof(T))),
   ...);
}

// Writes an i32 size and the bytes.
inline void PutSized(std::string* out, std::string_view bytes) {
  PutFields(out, static_cast<int32_t>(bytes.size()));
  out->append(bytes);
}

// After a failure it returns zeros and empty texts, so a caller checks only at
// the end and in loops.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

  std::string_view TakeBytes(size_t size) {
    Require(size <= rest_.size());
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }
  template <typename T>
  T Take() {
    const std::string_view bytes = TakeBytes(sizeof(T));
    return failed_ ? 0 : record::LoadBigEndian<T>(bytes.data());
  }
  std::string_view TakeSized() { return TakeBytes(Take<uint32_t>()); }

  void Require(bool condition) {
    if (condition) return;
    failed_ = true;
    rest_ = {};
  }
  bool HasMore() const { return !rest_.empty(); }
  bool IsComplete() const { return !failed_ && rest_.empty(); }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

}  // namespace barnabas::remote

#endif  // BARNABAS_STORAGE_REMOTE_FIELDS_H_
