// TopicAdminService: barnabas.v1.TopicAdmin on a broker.
//
// Changes are sent to the same method of the active controller
// (AdminForwarder). ListTopics and DescribeTopic are answered from this
// broker's image, with the offsets and sizes of the partitions that it leads.
// TrimTopic and CompactTopic are carried out for those partitions (LeaderCall).
// CheckReplica is carried out for any partition that this broker has.
#ifndef BARNABAS_BROKER_SERVICE_TOPIC_ADMIN_SERVICE_H_
#define BARNABAS_BROKER_SERVICE_TOPIC_ADMIN_SERVICE_H_

#include "absl/status/statusor.h"
#include "barnabas/v1/topic_admin.grpc.pb.h"
#include "broker/service/check_replica.h"
#include "broker/service/compact_topic.h"
#include "broker/service/forwarded_calls.h"
#include "broker/service/service_context.h"
#include "broker/service/trim_topic.h"

namespace barnabas::broker {

class TopicAdminService final : public v1::TopicAdmin::CallbackService {
 public:
  TopicAdminService(const ServiceContext* context, AdminForwarder* forwarder)
      : context_(context), forwarded_(forwarder) {}

  grpc::ServerUnaryReactor* CreateTopics(
      grpc::CallbackServerContext* context,
      const v1::CreateTopicsRequest* request,
      v1::CreateTopicsResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  grpc::ServerUnaryReactor* AlterTopics(
      grpc::CallbackServerContext* context,
      const v1::AlterTopicsRequest* request,
      v1::AlterTopicsResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  grpc::ServerUnaryReactor* AddPartitions(
      grpc::CallbackServerContext* context,
      const v1::AddPartitionsRequest* request,
      v1::AddPartitionsResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  grpc::ServerUnaryReactor* DeleteTopics(
      grpc::CallbackServerContext* context,
      const v1::DeleteTopicsRequest* request,
      v1::DeleteTopicsResponse* response) override {
    return forwarded_.Write(context, request, response);
  }
  grpc::ServerUnaryReactor* TrimTopic(
      grpc::CallbackServerContext* context, const v1::TrimTopicRequest* request,
      v1::TrimTopicResponse* response) override {
    return broker::TrimTopic(context_, context, request, response);
  }
  grpc::ServerUnaryReactor* CompactTopic(
      grpc::CallbackServerContext* context,
      const v1::CompactTopicRequest* request,
      v1::CompactTopicResponse* response) override {
    return broker::CompactTopic(context_, context, request, response);
  }
  grpc::ServerUnaryReactor* CheckReplica(
      grpc::CallbackServerContext* context,
      const v1::CheckReplicaRequest* request,
      v1::CheckReplicaResponse* response) override {
    return broker::CheckReplica(context_, context, request, response);
  }
  grpc::ServerUnaryReactor* ListTopics(
      grpc::CallbackServerContext* context,
      const v1::ListTopicsRequest* request,
      v1::ListTopicsResponse* response) override;
  grpc::ServerUnaryReactor* DescribeTopic(
      grpc::CallbackServerContext* context,
      const v1::DescribeTopicRequest* request,
      v1::DescribeTopicResponse* response) override;

 private:
  absl::StatusOr<v1::ListTopicsResponse> List(
      const v1::ListTopicsRequest& request, const access::Caller& caller) const;
  absl::StatusOr<v1::DescribeTopicResponse> Describe(
      const v1::DescribeTopicRequest& request,
      const access::Caller& caller) const;

  const ServiceContext* const context_;
  const ForwardedCalls forwarded_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_TOPIC_ADMIN_SERVICE_H_
