#include <google/protobuf/descriptor.pb.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <memory>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/rpc/status_bridge.h"
#include "client/serving/listener.h"
#include "grpc/reflection/v1alpha/reflection.grpc.pb.h"
#include "tests/support/matchers.h"

namespace barnabas::rpc {
namespace {

using support::HasErrorCode;

namespace reflection = grpc::reflection::v1alpha;

class ReflectionTest : public ::testing::Test {
 protected:
  ReflectionTest() {
    ListenerOptions options;
    options.name = "client";
    options.host = "127.0.0.1";
    listener_ = Listener::Start(options).value();
  }

  absl::StatusOr<reflection::ServerReflectionResponse> Ask() {
    const auto stub = reflection::ServerReflection::NewStub(
        grpc::CreateChannel(absl::StrCat("127.0.0.1:", listener_->port()),
                            grpc::InsecureChannelCredentials()));
    grpc::ClientContext call;
    const auto stream = stub->ServerReflectionInfo(&call);
    reflection::ServerReflectionResponse response;
    stream->WriteLast(request_, {});
    stream->Read(&response);
    const absl::Status status = FromGrpc(stream->Finish());
    if (!status.ok()) return status;
    return response;
  }

  std::unique_ptr<Listener> listener_;
  reflection::ServerReflectionRequest request_;
};

TEST_F(ReflectionTest, DescribesEachListedService) {
  request_.set_list_services("");
  const auto listed = Ask().value().list_services_response();
  EXPECT_EQ(listed.service_size(), 2);
  for (const auto& service : listed.service()) {
    request_.set_file_containing_symbol(service.name());
    EXPECT_TRUE(Ask().value().has_file_descriptor_response()) << service.name();
  }
}

TEST_F(ReflectionTest, SendsAFileWithAllItsImports) {
  request_.set_file_by_filename("barnabas/v1/node_admin.proto");
  const auto files = Ask().value().file_descriptor_response();
  std::set<std::string> needed = {request_.file_by_filename()};
  std::set<std::string> sent;
  for (const std::string& bytes : files.file_descriptor_proto()) {
    google::protobuf::FileDescriptorProto file;
    ASSERT_TRUE(file.ParseFromString(bytes));
    EXPECT_TRUE(sent.insert(file.name()).second);
    needed.insert(file.dependency().begin(), file.dependency().end());
  }
  EXPECT_EQ(sent, needed);
}

TEST_F(ReflectionTest, FindsExtensions) {
  const std::string type = "google.protobuf.MethodOptions";
  request_.set_all_extension_numbers_of_type(type);
  const auto numbers = Ask().value().all_extension_numbers_response();
  ASSERT_GT(numbers.extension_number_size(), 0);
  request_.mutable_file_containing_extension()->set_containing_type(type);
  request_.mutable_file_containing_extension()->set_extension_number(
      numbers.extension_number(0));
  EXPECT_TRUE(Ask().value().has_file_descriptor_response());
}

TEST_F(ReflectionTest, ReportsAnUnknownSymbol) {
  request_.set_file_containing_symbol("barnabas.v1.Absent");
  EXPECT_EQ(Ask().value().error_response().error_code(), grpc::NOT_FOUND);
}

TEST_F(ReflectionTest, RefusesALargeRequest) {
  request_.set_file_containing_symbol(std::string(5000, 'x'));
  EXPECT_THAT(Ask(), HasErrorCode(ErrorCode::kMessageTooLarge));
}

}  // namespace
}  // namespace barnabas::rpc
