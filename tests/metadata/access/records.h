// Builds the records of access rules, also at random.
#ifndef BARNABAS_TESTS_METADATA_ACCESS_RECORDS_H_
#define BARNABAS_TESTS_METADATA_ACCESS_RECORDS_H_

#include <cstdint>
#include <initializer_list>
#include <random>
#include <string>

#include "metadata/access/principal.h"
#include "metadata/access/rules.h"

namespace barnabas::access {

using Record = internal::v1::ClusterRecord;

inline Record AclChange(const Acl& acl, bool removed = false) {
  Record record;
  *record.mutable_acl()->mutable_acl() = ToMessage(acl);
  record.mutable_acl()->set_removed(removed);
  return record;
}

inline Record MemberChange(const std::string& role, const std::string& member,
                           bool removed = false) {
  Record record;
  record.mutable_role_member()->set_role(role);
  record.mutable_role_member()->set_member(member);
  record.mutable_role_member()->set_removed(removed);
  return record;
}

// Draws from few names, which are often prefixes of each other.
class RandomRules {
 public:
  explicit RandomRules(uint32_t seed) : random_(seed) {}

  int Below(size_t bound) { return static_cast<int>(random_() % bound); }
  template <typename T>
  T Pick(std::initializer_list<T> choices) {
    return choices.begin()[Below(choices.size())];
  }

  v1::ResourceType Type() {
    return Pick({v1::RESOURCE_TYPE_TOPIC, v1::RESOURCE_TYPE_TOPIC,
                 v1::RESOURCE_TYPE_TOPIC, v1::RESOURCE_TYPE_GROUP,
                 v1::RESOURCE_TYPE_CLUSTER,
                 v1::RESOURCE_TYPE_TRANSACTIONAL_ID});
  }
  std::string Name(v1::ResourceType type) {
    if (type == v1::RESOURCE_TYPE_CLUSTER) return kClusterName;
    std::string name;
    for (int left = Pick({1, 1, 2, 3, 4}); left > 0; --left) {
      name += Pick({"a", "a", "a", "b", "*", "é"});
    }
    return name;
  }
  // From READ to IDEMPOTENT_WRITE.
  v1::Operation Operation() {
    return static_cast<v1::Operation>(v1::OPERATION_READ + Below(10));
  }
  std::string Member() {
    return Pick({"User:a", "User:ab", "Group:a", "Group:ab"});
  }
  std::string Role() { return Below(20) == 0 ? kAdminRole : Pick({"a", "ab"}); }

  Acl NextAcl() {
    const v1::ResourceType type = Type();
    return {.principal = Pick<std::string>({Member(), Member(), kAllUsers,
                                            kAnonymous, kRoleKind + Role()}),
            .type = type,
            .prefixed = type != v1::RESOURCE_TYPE_CLUSTER && Below(2) == 0,
            .name = Name(type),
            .operation = Below(5) == 0 ? v1::OPERATION_ALL : Operation(),
            .host = Pick({"*", "*", "10.0.0.1", "::1"}),
            .deny = Below(4) == 0};
  }
  Identity NextIdentity() {
    Identity who = {.principal = Pick({"User:a", "User:ab", kAnonymous}),
                    .host = Pick({"10.0.0.1", "10.0.0.11", "::1", ""})};
    for (const char* group : {"Group:ab", "Group:a"}) {
      if (Below(2) == 0) who.groups.emplace_back(group);
    }
    return who;
  }

 private:
  std::mt19937 random_;
};

}  // namespace barnabas::access

#endif  // BARNABAS_TESTS_METADATA_ACCESS_RECORDS_H_
