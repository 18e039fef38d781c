// ProtoSource: reads one Protobuf file, and prepares it for libprotobuf 3.21.
//
// That library refuses some files that a current protoc accepts. This class
// removes the options that it does not know, and renames the fields whose names
// it takes for equal. It also keeps the first error of the parser or the pool.
#ifndef BARNABAS_METADATA_SCHEMA_PROTOBUF_SOURCE_H_
#define BARNABAS_METADATA_SCHEMA_PROTOBUF_SOURCE_H_

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/stubs/logging.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"

namespace barnabas::schema {

// An option that was removed from a file before the pool has built it.
struct TakenOption {
  // The fields and indexes that lead from the file to its list of options.
  using Path =
      std::vector<std::pair<const google::protobuf::FieldDescriptor*, int>>;

  Path path;
  // The names of the file and of the elements around the option, each after a
  // dot.
  std::string owner;
  google::protobuf::UninterpretedOption option;
};

class ProtoSource final
    : public google::protobuf::io::ErrorCollector,
      public google::protobuf::DescriptorPool::ErrorCollector {
 public:
  // `text` is a source, or a FileDescriptorProto in base64.
  absl::Status Read(const std::string& text);

  google::protobuf::FileDescriptorProto& file() { return file_; }
  absl::Status error() const;

  // Other registries accept options that no import defines, and newer versions
  // of Protobuf have further ones. If the file has such an option, this removes
  // it together with all custom options. An undefined custom option is known
  // only after the pool has refused the file.
  std::vector<TakenOption> TakeUnknownOptions();

  void AddError(int line, google::protobuf::io::ColumnNumber column,
                const std::string& message) override;
  void AddError(const std::string& file, const std::string& element,
                const google::protobuf::Message* part, ErrorLocation location,
                const std::string& message) override;

 private:
  absl::Status ReadSource(const std::string& text);
  absl::Status CheckLimits(const google::protobuf::Message& part,
                           size_t name_bytes);

  // The library would write its warnings about the file to standard error.
  const google::protobuf::LogSilencer silencer_;
  bool serialized_ = false;
  bool unknown_option_ = false;
  google::protobuf::FileDescriptorProto file_;
  google::protobuf::compiler::SourceLocationTable locations_;
  std::string error_;
};

// The name of a field as its author wrote it. It also takes a JSON name.
std::string_view WrittenName(std::string_view name);
// Gives all renamed fields their own names, in a printed or a copied file.
std::string WithWrittenNames(std::string text);
void RestoreWrittenNames(google::protobuf::FileDescriptorProto& file);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_PROTOBUF_SOURCE_H_
