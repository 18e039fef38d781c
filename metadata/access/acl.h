// Acl: one valid access rule, and its forms as a message and as text.
#ifndef BARNABAS_METADATA_ACCESS_ACL_H_
#define BARNABAS_METADATA_ACCESS_ACL_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "barnabas/v1/access.pb.h"

namespace barnabas::access {

inline constexpr char kClusterName[] = "kafka-cluster";

// It refers to its name.
struct Resource {
  v1::ResourceType type = v1::RESOURCE_TYPE_CLUSTER;
  std::string_view name = kClusterName;
};

inline Resource Cluster() { return {}; }
inline Resource Topic(std::string_view name) {
  return {v1::RESOURCE_TYPE_TOPIC, name};
}
inline Resource Group(std::string_view name) {
  return {v1::RESOURCE_TYPE_GROUP, name};
}
inline Resource Subject(std::string_view name) {
  return {v1::RESOURCE_TYPE_SUBJECT, name};
}
inline Resource TransactionalId(std::string_view name) {
  return {v1::RESOURCE_TYPE_TRANSACTIONAL_ID, name};
}

// ACLs are ordered by their members, so those of one principal for one resource
// are neighbours.
struct Acl {
  std::string principal = {};
  v1::ResourceType type = v1::RESOURCE_TYPE_UNSPECIFIED;
  bool prefixed = false;
  std::string name = {};
  v1::Operation operation = v1::OPERATION_UNSPECIFIED;
  std::string host = "*";
  bool deny = false;

  // Whether its pattern includes a resource with this name.
  bool Covers(std::string_view resource) const {
    return prefixed ? resource.starts_with(name)
                    : name == "*" || name == resource;
  }
  auto operator<=>(const Acl&) const = default;
};

// Error: INVALID_REQUEST.
absl::StatusOr<Acl> AclFrom(const v1::Acl& message);
v1::Acl ToMessage(const Acl& acl);

// "describe-configs", "transactional-id", "observe"
std::string TextOf(v1::Operation operation);
std::string TextOf(v1::ResourceType type);
std::string TextOf(v1::AuthorizationMode mode);
// "topic/orders" or "cluster". An invalid name is shortened and escaped.
std::string TextOf(const Resource& resource);
// "allow User:alice to write topic/orders* from 10.0.0.1"
std::string TextOf(const Acl& acl);
// The flags that name it in `barnabas security acl create` and `delete`, quoted
// for a shell.
std::string FlagsOf(const Acl& acl);

}  // namespace barnabas::access

#endif  // BARNABAS_METADATA_ACCESS_ACL_H_
