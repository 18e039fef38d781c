// Inflater: decompresses the records of a batch piece by piece.
//
// It reads the same formats as Decompress in compression.h, but keeps only one
// piece and the codec's window in memory. A small batch that expands to
// hundreds of megabytes can therefore be read with little memory. The exception
// is a snappy block without framing, which must be decompressed as a whole, to
// at most 22 times its size.
//
// Use it on one thread at a time. Read returns the errors of Decompress when it
// reaches the damaged data.
#ifndef BARNABAS_STORAGE_RECORD_INFLATER_H_
#define BARNABAS_STORAGE_RECORD_INFLATER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/record/batch_header.h"

namespace barnabas::record {

class Inflater {
 public:
  // `input` must outlive this object. Output beyond `bytes_max` is
  // CORRUPT_RECORD.
  static absl::StatusOr<std::unique_ptr<Inflater>> Open(Codec codec,
                                                        std::string_view input,
                                                        int64_t bytes_max);

  virtual ~Inflater() = default;

  // Appends the next piece to `output`, or nothing at the end.
  absl::Status Read(std::string* output);

  // Says why some of Kafka's clients cannot read the input, although it is
  // valid for the codec. Empty if all can. Call it at the end of the input.
  std::string_view unportable() const { return unportable_; }

 protected:
  explicit Inflater(int64_t bytes_max) : bytes_max_(bytes_max) {}

  virtual std::string_view codec_name() const = 0;
  int64_t bytes_left() const { return bytes_max_ - bytes_made_; }
  void set_unportable(std::string_view why) { unportable_ = why; }

 private:
  virtual absl::Status Append(std::string* output) = 0;

  const int64_t bytes_max_;
  int64_t bytes_made_ = 0;
  std::string_view unportable_;
};

}  // namespace barnabas::record

#endif  // BARNABAS_STORAGE_RECORD_INFLATER_H_
