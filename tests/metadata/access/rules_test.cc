#include "metadata/access/rules.h"

#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "tests/metadata/access/records.h"
#include "tests/support/matchers.h"

namespace barnabas::access {
namespace {

using support::HasErrorCode;
using Match = QuotaKey::Match;

// Without `password`, the record deletes the user.
Record UserChange(const std::string& name, std::optional<char> password) {
  Record record;
  record.mutable_scram_credential()->set_user(name);
  if (password) {
    auto* verifier = record.mutable_scram_credential()->add_verifiers();
    verifier->set_mechanism(v1::SCRAM_MECHANISM_SHA_256);
    verifier->set_iterations(kIterationsMin);
    verifier->set_salt(std::string(16, 's'));
    verifier->set_stored_key(std::string(32, *password));
    verifier->set_server_key(std::string(32, *password));
  }
  return record;
}

// The named user is "alice", and the named client is "app".
Record QuotaChange(Match user, Match client, std::optional<double> value,
                   const std::string& key = "producer_byte_rate") {
  Record record;
  v1::QuotaEntity* entity = record.mutable_quota()->mutable_entity();
  if (user == Match::kNamed) entity->set_user("alice");
  if (user == Match::kDefault) entity->set_default_user(true);
  if (client == Match::kNamed) entity->set_client_id("app");
  if (client == Match::kDefault) entity->set_default_client(true);
  record.mutable_quota()->set_key(key);
  if (value) record.mutable_quota()->set_value(*value);
  return record;
}

std::string Dump(const Rules& rules) {
  std::ostringstream text;
  text << rules.mode << rules.salt_key << rules.administrators << '\n';
  rules.acls.ForEach([&](const Acl& acl, int64_t offset) {
    text << TextOf(acl) << acl.prefixed << offset << '\n';
  });
  rules.members.ForEach([&](const auto& key, int64_t offset) {
    text << key.first << ' ' << key.second << offset << '\n';
  });
  rules.users.ForEach([&](const std::string& name, const auto& user) {
    text << name << user->created << user->verifiers.at(0).DebugString();
  });
  rules.quotas.ForEach([&](const QuotaKey& key, const QuotaLimit& limit) {
    text << EntityTextOf(key) << KeyOf(key.kind) << limit.value << ' '
         << limit.offset << '\n';
  });
  return text.str();
}

Record RandomChange(RandomRules& random) {
  const bool removed = random.Below(3) == 0;
  switch (random.Below(5)) {
    case 0:
      // With few seeds, removals often find their ACL.
      return AclChange(RandomRules(random.Below(10)).NextAcl(), removed);
    case 1:
      return MemberChange(random.Pick({"a", kAdminRole}), random.Member(),
                          removed);
    case 2:
      return UserChange(
          random.Pick({"a", "b"}),
          removed ? std::nullopt : std::optional(random.Pick({'x', 'y'})));
    case 3:
      return QuotaChange(
          random.Pick({Match::kNamed, Match::kDefault, Match::kAny}),
          random.Pick({Match::kNamed, Match::kDefault}),
          removed ? std::nullopt : std::optional(random.Pick({1e4, 1e5})),
          kQuotaKeys[random.Below(kQuotaKeys.size())]);
    default:
      Record record;
      record.mutable_authorization()->set_mode(
          static_cast<v1::AuthorizationMode>(1 + random.Below(3)));
      record.mutable_authorization()->set_salt_key(
          removed ? std::string(32, 'k') : "");
      return record;
  }
}

TEST(RulesTest, SnapshotGivesTheRulesThatChangesHaveBuilt) {
  for (uint32_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RandomRules random(seed);
    Rules changed;
    for (int offset = 1; offset <= seed; ++offset) {
      ASSERT_OK(changed.Apply(RandomChange(random), offset));
    }
    std::multimap<int64_t, Record> snapshot;
    changed.WriteRecords([&](int64_t offset) {
      return &snapshot.emplace(offset, Record())->second;
    });
    Rules loaded;
    for (const auto& [offset, record] : snapshot) {
      ASSERT_OK(loaded.Apply(record, offset));
    }
    ASSERT_EQ(Dump(loaded), Dump(changed));
  }
}

TEST(RulesTest, InvalidRecordChangesNothing) {
  Record weak = UserChange("alice", 'x');
  weak.mutable_scram_credential()->mutable_verifiers(0)->set_iterations(4095);
  for (const Record& record :
       {weak, AclChange({}), UserChange("CN=ops", 'x'),
        MemberChange("a", "Role:b"), MemberChange(kAdminRole, kAllUsers),
        QuotaChange(Match::kAny, Match::kAny, 1e4),
        QuotaChange(Match::kNamed, Match::kAny, 0),
        QuotaChange(Match::kNamed, Match::kAny,
                    std::numeric_limits<double>::quiet_NaN()),
        QuotaChange(Match::kNamed, Match::kAny, 1,
                    "controller_mutation_rate")}) {
    Rules rules;
    EXPECT_THAT(rules.Apply(record, 1),
                HasErrorCode(ErrorCode::kInvalidRequest))
        << record.DebugString();
    EXPECT_EQ(Dump(rules), Dump(*NoRules()));
  }
}

TEST(RulesTest, SessionOutlivesNewPasswordButNotItsUser) {
  Rules rules;
  const Validity session = {.user = "alice", .user_created = 1};
  ASSERT_OK(rules.Apply(UserChange("alice", 'x'), 1));
  ASSERT_OK(rules.Apply(UserChange("alice", 'y'), 2));
  EXPECT_OK(CheckValidity(rules, session, 0));
  ASSERT_OK(rules.Apply(UserChange("alice", std::nullopt), 3));
  ASSERT_OK(rules.Apply(UserChange("alice", 'x'), 4));
  EXPECT_THAT(CheckValidity(rules, session, 0),
              HasErrorCode(ErrorCode::kCredentialsExpired));
}

TEST(RulesTest, SessionEndsWithItsTokenOrKey) {
  auto key = std::make_shared<int>();
  const Validity session = {.expiry_ms = 1000, .key = key};
  EXPECT_OK(CheckValidity(*NoRules(), session, 999));
  EXPECT_THAT(CheckValidity(*NoRules(), session, 1001),
              HasErrorCode(ErrorCode::kCredentialsExpired));
  key.reset();
  EXPECT_THAT(CheckValidity(*NoRules(), session, 999),
              HasErrorCode(ErrorCode::kCredentialsExpired));
}

AppliedQuota QuotaOf(const Rules& rules, const std::string& principal,
                     const std::string& client,
                     QuotaKind kind = QuotaKind::kProducerBytes) {
  Caller caller;
  caller.principal = principal;
  caller.client_name = client;
  return FindQuota(rules, caller, kind).value_or(AppliedQuota());
}

TEST(QuotaTest, PrecedenceIsThatOfKafka) {
  const std::vector<std::pair<Match, Match>> order = {
      {Match::kNamed, Match::kNamed},     {Match::kNamed, Match::kDefault},
      {Match::kNamed, Match::kAny},       {Match::kDefault, Match::kNamed},
      {Match::kDefault, Match::kDefault}, {Match::kDefault, Match::kAny},
      {Match::kAny, Match::kNamed},       {Match::kAny, Match::kDefault}};
  for (int subset = 0; subset < 256; ++subset) {
    Rules rules;
    double first = 0;
    for (int i = 7; i >= 0; --i) {
      if ((subset >> i & 1) == 0) continue;
      first = 1e4 + i;
      ASSERT_OK(
          rules.Apply(QuotaChange(order[i].first, order[i].second, first), 1));
    }
    EXPECT_EQ(QuotaOf(rules, "User:alice", "app").per_second, first) << subset;
    EXPECT_EQ(QuotaOf(rules, "Node:1", "app").per_second, 0) << subset;
  }
}

TEST(QuotaTest, DefaultGivesEachNameItsOwnBucket) {
  for (const Match user : {Match::kDefault, Match::kAny}) {
    for (const Match client : {Match::kDefault, Match::kAny}) {
      if (user == Match::kAny && client == Match::kAny) continue;
      Rules rules;
      ASSERT_OK(rules.Apply(QuotaChange(user, client, 1e4), 1));
      const QuotaKey bucket = QuotaOf(rules, "User:a", "x").bucket;
      EXPECT_EQ(bucket == QuotaOf(rules, "User:b", "x").bucket,
                user == Match::kAny);
      EXPECT_EQ(bucket == QuotaOf(rules, "User:a", "y").bucket,
                client == Match::kAny);
    }
  }
}

TEST(QuotaTest, EachKeyHasItsOwnPrecedenceAndUnit) {
  Rules rules;
  ASSERT_OK(rules.Apply(QuotaChange(Match::kNamed, Match::kNamed, 1e4), 1));
  ASSERT_OK(rules.Apply(
      QuotaChange(Match::kAny, Match::kDefault, 2, "request_percentage"), 2));
  EXPECT_EQ(
      QuotaOf(rules, "User:alice", "app", QuotaKind::kRequests).per_second,
      200);
  EXPECT_EQ(QuotaOf(rules, "User:bob", "app").per_second, 0);
}

}  // namespace
}  // namespace barnabas::access
