// The gRPC service barnabas.v1.Groups.
//
// Unary calls move to the loop of the coordinator, where the GroupRouter takes
// them to the right broker. ListGroups asks the coordinators of all partitions
// of __consumer_offsets and merges their answers.
#ifndef BARNABAS_BROKER_SERVICE_GROUPS_SERVICE_H_
#define BARNABAS_BROKER_SERVICE_GROUPS_SERVICE_H_

#include <grpcpp/grpcpp.h>

#include <memory>

#include "broker/service/service_context.h"

namespace barnabas::broker {

inline constexpr char kGroupsService[] = "barnabas.v1.Groups";

std::unique_ptr<grpc::Service> MakeGroupsService(const ServiceContext* context);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_GROUPS_SERVICE_H_
