// Estimates the memory of a request before it is parsed.
//
// Two bytes on the wire can become an object of a hundred bytes, so the length
// of a message does not bound its memory. MeasureRequest reads only tags and
// lengths, and allocates nothing. It leaves malformed bytes to protobuf's
// parser, and counts them as the largest objects that they could become.
#ifndef BARNABAS_CLIENT_SERVING_REQUEST_SIZE_H_
#define BARNABAS_CLIENT_SERVING_REQUEST_SIZE_H_

#include <google/protobuf/descriptor.h>

#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/types/span.h"

namespace barnabas::rpc {

// The records of one request and their headers.
inline constexpr int64_t kRequestRecordsMax = 2'000'000;
// Its other messages, entries of lists and unknown fields. A response may have
// an error for each, so this limit is lower.
inline constexpr int64_t kRequestElementsMax = 1'000'000;

// Returns the bytes of the parsed request. Error: MESSAGE_TOO_LARGE above one
// of the limits.
absl::StatusOr<int64_t> MeasureRequest(
    const google::protobuf::Descriptor& type,
    absl::Span<const std::string_view> slices);

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_REQUEST_SIZE_H_
