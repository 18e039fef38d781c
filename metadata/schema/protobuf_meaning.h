// Finds the meaning of a Protobuf file, with its options as values.
//
// protoc writes the same option in several ways: in one piece or field by
// field, packed or not, and as a field that this library does not know.
#ifndef BARNABAS_METADATA_SCHEMA_PROTOBUF_MEANING_H_
#define BARNABAS_METADATA_SCHEMA_PROTOBUF_MEANING_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <vector>

#include "metadata/schema/meaning.h"
#include "metadata/schema/protobuf_source.h"

namespace barnabas::schema {

// Encodes the options that the pool defines, and puts them back into `file`.
// With `with_undefined`, it adds the other options as uninterpreted ones.
void RestoreOptions(const std::vector<TakenOption>& taken,
                    const google::protobuf::DescriptorPool& pool,
                    bool with_undefined,
                    google::protobuf::FileDescriptorProto& file);

// `copy` is a copy of `file` with all its options.
Meaning MeaningOf(const google::protobuf::FileDescriptor& file,
                  const google::protobuf::FileDescriptorProto& copy);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_PROTOBUF_MEANING_H_
