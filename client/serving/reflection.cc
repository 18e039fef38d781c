#include "client/serving/reflection.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/status_bridge.h"
#include "grpc/reflection/v1alpha/reflection.grpc.pb.h"
#include "proto/types/error.h"

namespace barnabas::rpc {
namespace {

using grpc::reflection::v1alpha::ServerReflection;
using grpc::reflection::v1alpha::ServerReflectionRequest;
using grpc::reflection::v1alpha::ServerReflectionResponse;

constexpr size_t kReflectionRequestBytesMax = 4096;

// `file` may be null.
void AddFileAndImports(const google::protobuf::FileDescriptor* file,
                       ServerReflectionResponse* response) {
  if (file == nullptr) return;
  std::vector files = {file};
  for (size_t next = 0; next < files.size(); ++next) {
    google::protobuf::FileDescriptorProto described;
    files[next]->CopyTo(&described);
    response->mutable_file_descriptor_response()->add_file_descriptor_proto(
        described.SerializeAsString());
    for (int i = 0; i < files[next]->dependency_count(); ++i) {
      const auto* const imported = files[next]->dependency(i);
      if (std::find(files.begin(), files.end(), imported) == files.end())
        files.push_back(imported);
    }
  }
}

ServerReflectionResponse Reflect(const ServerReflectionRequest& request,
                                 const std::vector<std::string>& services) {
  const auto& pool = *google::protobuf::DescriptorPool::generated_pool();
  ServerReflectionResponse response;
  response.set_valid_host(request.host());
  *response.mutable_original_request() = request;
  // An answer replaces this error.
  response.mutable_error_response()->set_error_code(grpc::NOT_FOUND);
  response.mutable_error_response()->set_error_message(
      "this node has no such file, symbol or extension");
  switch (request.message_request_case()) {
    case ServerReflectionRequest::kFileByFilename:
      AddFileAndImports(pool.FindFileByName(request.file_by_filename()),
                        &response);
      break;
    case ServerReflectionRequest::kFileContainingSymbol:
      AddFileAndImports(
          pool.FindFileContainingSymbol(request.file_containing_symbol()),
          &response);
      break;
    case ServerReflectionRequest::kFileContainingExtension: {
      const auto& asked = request.file_containing_extension();
      const auto* type = pool.FindMessageTypeByName(asked.containing_type());
      if (type == nullptr) break;
      if (const auto* found =
              pool.FindExtensionByNumber(type, asked.extension_number()))
        AddFileAndImports(found->file(), &response);
      break;
    }
    case ServerReflectionRequest::kAllExtensionNumbersOfType: {
      const auto* type =
          pool.FindMessageTypeByName(request.all_extension_numbers_of_type());
      if (type == nullptr) break;
      std::vector<const google::protobuf::FieldDescriptor*> extensions;
      pool.FindAllExtensions(type, &extensions);
      auto* const numbers = response.mutable_all_extension_numbers_response();
      numbers->set_base_type_name(type->full_name());
      for (const auto* each : extensions)
        numbers->add_extension_number(each->number());
      break;
    }
    case ServerReflectionRequest::kListServices:
      for (const std::string& name : services)
        response.mutable_list_services_response()->add_service()->set_name(
            name);
      break;
    case ServerReflectionRequest::MESSAGE_REQUEST_NOT_SET:
      response.mutable_error_response()->set_error_code(grpc::UNIMPLEMENTED);
      response.mutable_error_response()->set_error_message(
          "this node does not know this kind of request");
      break;
  }
  return response;
}

// Reads the next request after it has written the last response.
class ReflectionStream final
    : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  explicit ReflectionStream(const std::vector<std::string>* services)
      : services_(services) {
    StartRead(&message_);
  }

  void OnReadDone(bool ok) override {
    if (!ok) return Finish(grpc::Status::OK);
    ServerReflectionRequest request;
    const absl::Status read =
        message_.Length() <= kReflectionRequestBytesMax
            ? ReadMessage(message_, &request)
            : MakeError(ErrorCode::kMessageTooLarge,
                        absl::StrCat("a request for reflection may have ",
                                     kReflectionRequestBytesMax, " bytes"),
                        "send only the name of a file or symbol");
    message_.Clear();
    if (!read.ok()) return Finish(ToGrpc(read));
    message_ = WriteMessage(Reflect(request, *services_));
    StartWrite(&message_);
  }

  void OnWriteDone(bool ok) override {
    if (!ok) return Finish(grpc::Status::CANCELLED);
    message_.Clear();
    StartRead(&message_);
  }

  void OnDone() override { delete this; }

 private:
  const std::vector<std::string>* const services_;
  grpc::ByteBuffer message_;
};

class ReflectionService final
    : public ServerReflection::WithRawCallbackMethod_ServerReflectionInfo<
          ServerReflection::Service> {
 public:
  explicit ReflectionService(std::vector<std::string> services)
      : services_(std::move(services)) {}

  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>*
  ServerReflectionInfo(grpc::CallbackServerContext*) override {
    return new ReflectionStream(&services_);
  }

 private:
  const std::vector<std::string> services_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeReflectionService(
    std::vector<std::string> services) {
  services.emplace_back(ServerReflection::service_full_name());
  return std::make_unique<ReflectionService>(std::move(services));
}

}  // namespace barnabas::rpc
