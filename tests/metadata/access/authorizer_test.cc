#include "metadata/access/authorizer.h"

#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "tests/metadata/access/records.h"
#include "tests/support/matchers.h"

namespace barnabas::access {
namespace {

using support::HasErrorCode;
using testing::HasSubstr;
using testing::Not;

bool Applies(const Acl& acl, v1::Operation asked) {
  if (acl.operation == asked || acl.operation == v1::OPERATION_ALL) return true;
  if (acl.deny) return false;
  if (asked == v1::OPERATION_DESCRIBE_CONFIGS) {
    return acl.operation == v1::OPERATION_ALTER_CONFIGS;
  }
  return asked == v1::OPERATION_DESCRIBE &&
         std::set{v1::OPERATION_READ, v1::OPERATION_WRITE, v1::OPERATION_DELETE,
                  v1::OPERATION_ALTER}
             .contains(acl.operation);
}

// Random rules, and a reference that decides without an index.
struct Sample {
  explicit Sample(RandomRules& random) {
    for (int left = random.Below(80); left > 0; --left)
      acls.insert(random.NextAcl());
    for (int left = random.Below(4); left > 0; --left)
      members.insert({random.Role(), random.Member()});
    for (const Acl& acl : acls) EXPECT_OK(rules.Apply(AclChange(acl), 1));
    for (const auto& [role, member] : members) {
      EXPECT_OK(rules.Apply(MemberChange(role, member), 1));
    }
  }

  bool Allows(const Identity& who, v1::Operation operation,
              const Resource& resource) const {
    std::set<std::string> names(who.groups.begin(), who.groups.end());
    names.insert({who.principal, "User:*"});
    for (const auto& [role, member] : members) {
      if (names.contains(member)) names.insert("Role:" + role);
    }
    if (names.contains("Role:admin")) return true;
    bool allowed = false;
    for (const Acl& acl : acls) {
      if (acl.type == resource.type &&
          (acl.prefixed ? resource.name.starts_with(acl.name)
                        : acl.name == "*" || acl.name == resource.name) &&
          (acl.host == "*" || acl.host == who.host) &&
          names.contains(acl.principal) && Applies(acl, operation)) {
        if (acl.deny) return false;
        allowed = true;
      }
    }
    return allowed;
  }

  std::set<Acl> acls;
  std::set<std::pair<std::string, std::string>> members;
  Rules rules;
};

struct Question {
  explicit Question(RandomRules& random)
      : who(random.NextIdentity()),
        operation(random.Operation()),
        type(random.Type()),
        name(random.Name(type)) {}

  Decision Ask(const Rules& rules) const {
    return Decide(rules, who, operation, {type, name});
  }

  Identity who;
  v1::Operation operation;
  v1::ResourceType type;
  std::string name;
};

TEST(AuthorizerTest, AgreesWithTheReference) {
  int allowed = 0;
  int denied = 0;
  for (uint32_t seed = 0; seed < 2000; ++seed) {
    RandomRules random(seed);
    const Sample sample(random);
    for (int i = 0; i < 50; ++i) {
      const Question asked(random);
      const Decision decision = asked.Ask(sample.rules);
      ASSERT_EQ(decision.allowed, sample.Allows(asked.who, asked.operation,
                                                {asked.type, asked.name}))
          << "seed " << seed << ", question " << i;
      if (decision.acl == nullptr) continue;
      ASSERT_TRUE(decision.acl->deny != decision.allowed &&
                  decision.acl->Covers(asked.name) &&
                  Applies(*decision.acl, asked.operation))
          << "seed " << seed << ": " << TextOf(*decision.acl);
      ++(decision.allowed ? allowed : denied);
    }
  }
  EXPECT_GT(allowed, 10'000);
  EXPECT_GT(denied, 3'000);
}

TEST(AuthorizerTest, AllowNeverRemovesAccessAndDenyNeverAddsIt) {
  for (uint32_t seed = 0; seed < 500; ++seed) {
    RandomRules random(seed);
    const Sample before(random);
    const Acl added = random.NextAcl();
    if (before.acls.contains(added)) continue;
    Rules after = before.rules;
    ASSERT_OK(after.Apply(AclChange(added), 2));
    for (int i = 0; i < 50; ++i) {
      const Question asked(random);
      if (asked.Ask(before.rules).allowed == added.deny) continue;
      ASSERT_NE(asked.Ask(after).allowed, added.deny) << "seed " << seed;
    }
  }
}

template <typename T>
T ReadNumber(std::istream& words) {
  int number = 0;
  words >> number;
  return static_cast<T>(number);
}

Acl ReadAcl(std::istream& words) {
  Acl acl;
  words >> acl.principal >> acl.host;
  acl.deny = ReadNumber<v1::Permission>(words) == v1::PERMISSION_DENY;
  acl.operation = ReadNumber<v1::Operation>(words);
  acl.type = ReadNumber<v1::ResourceType>(words);
  acl.prefixed =
      ReadNumber<v1::PatternType>(words) == v1::PATTERN_TYPE_PREFIXED;
  words >> acl.name;
  return acl;
}

Rules Enforcing(const std::vector<Acl>& acls) {
  Rules rules;
  rules.mode = v1::AUTHORIZATION_MODE_ON;
  for (const Acl& acl : acls) EXPECT_OK(rules.Apply(AclChange(acl), 1));
  return rules;
}

// KafkaAnswers.java describes the file.
TEST(AuthorizerTest, AgreesWithKafka) {
  constexpr int32_t kReadToIdempotentWrite = 0x1ff8;
  std::ifstream file("tests/metadata/access/kafka_answers.txt");
  Rules rules;
  Caller caller;
  int number = 0;
  int resources = 0;
  for (std::string line; std::getline(file, line);) {
    SCOPED_TRACE("line " + std::to_string(++number));
    std::istringstream words(line);
    std::string kind;
    words >> kind;
    if (kind == "set") {
      rules = Enforcing({});
    } else if (kind == "acl") {
      ASSERT_OK(rules.Apply(AclChange(ReadAcl(words)), number));
    } else if (kind == "caller") {
      words >> caller.principal >> caller.host;
      EXPECT_EQ(CheckMayProduce(rules, caller).ok(),
                ReadNumber<bool>(words) ||
                    Permits(rules, caller, v1::OPERATION_IDEMPOTENT_WRITE,
                            Cluster()));
    } else {
      const auto type = ReadNumber<v1::ResourceType>(words);
      for (std::string name; words >> name; ++resources) {
        EXPECT_EQ(PermittedOperations(rules, caller, {type, name},
                                      kReadToIdempotentWrite),
                  ReadNumber<int32_t>(words))
            << name;
      }
    }
  }
  EXPECT_EQ(resources, 2640);
}

Acl ForAll(v1::Operation operation, const Resource& resource,
           bool deny = false) {
  return {.principal = kAllUsers,
          .type = resource.type,
          .name = std::string(resource.name),
          .operation = operation,
          .deny = deny};
}

TEST(AuthorizerTest, NodeBypassesDenies) {
  const Rules rules = Enforcing({ForAll(v1::OPERATION_ALL, Topic("*"), true)});
  EXPECT_OK(Check(rules, NodeCaller(1), v1::OPERATION_READ, Topic("a")));
  EXPECT_OK(CheckMayProduce(rules, NodeCaller(1)));
}

TEST(AuthorizerTest, OnlyModeOnRefuses) {
  Rules rules = Enforcing({});
  EXPECT_THAT(Check(rules, {}, v1::OPERATION_READ, Topic("a")),
              HasErrorCode(ErrorCode::kTopicPermissionDenied));
  EXPECT_THAT(Check(rules, {}, v1::OPERATION_READ, Group("a")),
              HasErrorCode(ErrorCode::kPermissionDenied));
  for (const auto mode :
       {v1::AUTHORIZATION_MODE_OFF, v1::AUTHORIZATION_MODE_OBSERVE}) {
    rules.mode = mode;
    EXPECT_OK(Check(rules, {}, v1::OPERATION_READ, Topic("a")));
    EXPECT_OK(CheckMayProduce(rules, {}));
  }
}

TEST(AuthorizerTest, GrantsAreCheckedOnceThereIsAnAdministrator) {
  Rules rules;
  EXPECT_OK(CheckMayGrant(rules, {}));
  ASSERT_OK(rules.Apply(MemberChange(kAdminRole, "User:ops"), 1));
  EXPECT_THAT(CheckMayGrant(rules, {}),
              HasErrorCode(ErrorCode::kPermissionDenied));
  ASSERT_OK(rules.Apply(AclChange(ForAll(v1::OPERATION_ALTER, Cluster())), 2));
  EXPECT_OK(CheckMayGrant(rules, {}));
}

TEST(AuthorizerTest, RefusalByIdNamesOnlyVisibleResources) {
  const Rules rules =
      Enforcing({ForAll(v1::OPERATION_DESCRIBE, Topic("orders"))});
  EXPECT_THAT(
      CheckUnnamed(rules, {}, v1::OPERATION_READ, Topic("orders")).ToString(),
      HasSubstr("orders"));
  const absl::Status hidden =
      CheckUnnamed(rules, {}, v1::OPERATION_READ, Topic("salaries"));
  EXPECT_EQ(RefusedTypeOf(hidden), v1::RESOURCE_TYPE_TOPIC);
  EXPECT_THAT(hidden.ToString(), Not(HasSubstr("salaries")));
}

TEST(AuthorizerTest, BlockFromASnapshotRefusesAnAdministratorInEveryMode) {
  Rules before;
  Record block;
  block.mutable_blocked_user()->set_user("a");
  ASSERT_OK(before.Apply(block, 1));
  Record stored;
  before.WriteRecords([&](int64_t) { return &stored; });
  Rules rules;
  ASSERT_OK(rules.Apply(stored, 1));
  ASSERT_OK(rules.Apply(MemberChange(kAdminRole, "Group:ops"), 2));
  for (const auto mode :
       {v1::AUTHORIZATION_MODE_OFF, v1::AUTHORIZATION_MODE_OBSERVE,
        v1::AUTHORIZATION_MODE_ON}) {
    rules.mode = mode;
    Caller caller{{"User:b", {"Group:ops"}}};
    EXPECT_OK(Check(rules, caller, v1::OPERATION_READ, Topic("t")));
    caller.alias = "User:a";
    EXPECT_FALSE(Check(rules, caller, v1::OPERATION_READ, Topic("t")).ok());
    EXPECT_FALSE(MaySee(rules, caller, Cluster()));
  }
}

}  // namespace
}  // namespace barnabas::access
