// ProtobufSchema: a .proto file and its imports, in a pool of their own.
//
// A text is the source of the file, or its FileDescriptorProto in base64. Both
// give the same canonical form, which has no file name, no comments and no
// default JSON names.
#ifndef BARNABAS_METADATA_SCHEMA_PROTOBUF_SCHEMA_H_
#define BARNABAS_METADATA_SCHEMA_PROTOBUF_SCHEMA_H_

#include <google/protobuf/descriptor.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "metadata/schema/parsed_schema.h"
#include "metadata/schema/protobuf_source.h"

namespace barnabas::schema {

class ProtobufSchema final : public ParsedSchema {
 public:
  static absl::StatusOr<std::unique_ptr<ProtobufSchema>> Parse(
      const std::string& text, const Imports& imports);
  static absl::StatusOr<std::vector<std::string>> ReferenceNames(
      const std::string& text);
  static v1::SchemaFormat FormatOf(std::string_view text);

  std::string Canonical() const override;
  Meaning FindMeaning() const override;
  void CompareWithWriter(const ParsedSchema& writer,
                         Comparison& comparison) const override;
  absl::StatusOr<const ValueCodec*> CodecAt(
      std::string_view* indexes) const override;
  absl::StatusOr<const ValueCodec*> CodecNamed(
      const std::string& message) const override;

  std::string TextIn(v1::SchemaFormat format) const;
  // A serialized FileDescriptorSet whose last file is the schema.
  std::string DescriptorSet() const;

 private:
  // Builds a file after its imports. `open` has the files that wait for it.
  absl::Status Build(const std::string& name, const std::string& text,
                     const Imports& imports, std::set<std::string>& open);
  absl::Status BuildImport(const std::string& name, const Imports& imports,
                           std::set<std::string>& open);
  const ValueCodec* CodecOf(const google::protobuf::Descriptor* type) const;
  // Adds descriptor.proto to the pool, which is needed only to read options.
  void DefineStandardOptions() const;

  mutable google::protobuf::DescriptorPool pool_;
  // The last one is the schema itself.
  std::vector<const google::protobuf::FileDescriptor*> files_;
  // The format of the last file, and the options that it has lost.
  v1::SchemaFormat format_ = v1::SCHEMA_FORMAT_UNSPECIFIED;
  std::vector<TakenOption> taken_options_;
  mutable std::map<const google::protobuf::Descriptor*,
                   std::unique_ptr<ValueCodec>>
      codecs_;
};

// All messages of a file, also nested ones, but not the entries of maps.
std::vector<const google::protobuf::Descriptor*> MessagesOf(
    const google::protobuf::FileDescriptor& file);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_PROTOBUF_SCHEMA_H_
