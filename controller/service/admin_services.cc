#include "controller/service/admin_services.h"

#include "client/rpc/status_bridge.h"
#include "client/serving/name_pattern.h"
#include "controller/service/unary_answers.h"
#include "metadata/view/config_view.h"
#include "metadata/view/topic_access.h"
#include "metadata/view/topic_view.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::controller {
namespace {

absl::StatusOr<v1::ListTopicsResponse> List(
    const image::ClusterImage& image, const v1::ListTopicsRequest& request,
    const access::Caller& caller) {
  ASSIGN_OR_RETURN(const rpc::NamePattern pattern,
                   rpc::NamePattern::Compile(request.pattern()));
  return view::ListTopics(
      image, request,
      [&pattern](std::string_view name) { return pattern.Matches(name); },
      caller);
}

}  // namespace

TopicAdminService::Reactor* TopicAdminService::CreateTopics(
    Context* context, const v1::CreateTopicsRequest* request,
    v1::CreateTopicsResponse* response) {
  return SubmitWrite(driver_, context, request, response);
}

TopicAdminService::Reactor* TopicAdminService::AlterTopics(
    Context* context, const v1::AlterTopicsRequest* request,
    v1::AlterTopicsResponse* response) {
  return SubmitWrite(driver_, context, request, response);
}

TopicAdminService::Reactor* TopicAdminService::AddPartitions(
    Context* context, const v1::AddPartitionsRequest* request,
    v1::AddPartitionsResponse* response) {
  return SubmitWrite(driver_, context, request, response);
}

TopicAdminService::Reactor* TopicAdminService::DeleteTopics(
    Context* context, const v1::DeleteTopicsRequest* request,
    v1::DeleteTopicsResponse* response) {
  return SubmitWrite(driver_, context, request, response);
}

TopicAdminService::Reactor* TopicAdminService::ListTopics(
    Context* context, const v1::ListTopicsRequest* request,
    v1::ListTopicsResponse* response) {
  return AnswerRead(*driver_, context, response,
                    [&](const image::ClusterImage& image) {
                      return List(image, *request, rpc::CallerOf(*context));
                    });
}

TopicAdminService::Reactor* TopicAdminService::DescribeTopic(
    Context* context, const v1::DescribeTopicRequest* request,
    v1::DescribeTopicResponse* response) {
  return AnswerRead(
      *driver_, context, response, [&](const image::ClusterImage& image) {
        return view::DescribeTopic(image, *request, rpc::CallerOf(*context));
      });
}

TopicAdminService::Reactor* TopicAdminService::TrimTopic(
    Context* context, const v1::TrimTopicRequest*, v1::TrimTopicResponse*) {
  Reactor* reactor = context->DefaultReactor();
  reactor->Finish(rpc::ToGrpc(MakeError(
      ErrorCode::kUnsupportedFeature, "a controller has no partitions to trim",
      "call a broker: barnabas broker list")));
  return reactor;
}

ConfigAdminService::Reactor* ConfigAdminService::DescribeConfig(
    Context* context, const v1::DescribeConfigRequest* request,
    v1::DescribeConfigResponse* response) {
  // A client that changes a setting depending on its value must not get an old
  // value.
  return AnswerCurrentRead(
      driver_, context, response,
      [context, request](const image::ClusterImage& image)
          -> absl::StatusOr<v1::DescribeConfigResponse> {
        RETURN_IF_ERROR(access::Check(image.rules(), rpc::CallerOf(*context),
                                      v1::OPERATION_DESCRIBE_CONFIGS,
                                      view::ResourceOf(request->scope())));
        return view::DescribeConfig(image, *request);
      });
}

ConfigAdminService::Reactor* ConfigAdminService::AlterConfig(
    Context* context, const v1::AlterConfigRequest* request,
    v1::AlterConfigResponse* response) {
  return SubmitWrite(driver_, context, request, response);
}

}  // namespace barnabas::controller
