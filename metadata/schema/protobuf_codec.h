// Converts the messages of one type between Protobuf's encoding and JSON.
//
// The JSON is ProtoJSON with the original field names, all fields, and 64-bit
// integers as numbers. The decoder reads the bytes directly. A DynamicMessage
// would need memory for all fields of each empty message, without a bound.
#ifndef BARNABAS_METADATA_SCHEMA_PROTOBUF_CODEC_H_
#define BARNABAS_METADATA_SCHEMA_PROTOBUF_CODEC_H_

#include <google/protobuf/descriptor.h>

#include <memory>

#include "metadata/schema/parsed_schema.h"

namespace barnabas::schema {

// `type` must outlive the codec.
std::unique_ptr<ValueCodec> MakeProtobufCodec(
    const google::protobuf::Descriptor* type);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_PROTOBUF_CODEC_H_
