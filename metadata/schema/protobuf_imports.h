// The imports that a Protobuf schema may use without a reference.
//
// Confluent's serializers never register google/protobuf/*, google/type/* or
// confluent/*.
#ifndef BARNABAS_METADATA_SCHEMA_PROTOBUF_IMPORTS_H_
#define BARNABAS_METADATA_SCHEMA_PROTOBUF_IMPORTS_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <string>

namespace barnabas::schema {

// Returns a file of libprotobuf, or null.
const google::protobuf::FileDescriptor* WellKnownFile(const std::string& name);
// The descriptor.proto of libprotobuf, with the options of newer versions.
const google::protobuf::FileDescriptorProto& CurrentDescriptorFile();
// Returns the text of one of the other files, or an empty text.
std::string BuiltInText(const std::string& name);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_PROTOBUF_IMPORTS_H_
