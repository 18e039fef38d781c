#include "metadata/access/principal.h"

#include <string>

#include "metadata/access/caller.h"
#include "tests/support/matchers.h"

namespace barnabas::access {
namespace {

using support::HasErrorCode;
using support::IsOkAndHolds;

TEST(PrincipalTest, NoCredentialYieldsReservedOrUnprintableName) {
  for (const std::string& name : std::initializer_list<std::string>{
           "*", "ANONYMOUS", "a\nb", "a\x7f", "\xc2\x85", "\xff", "\xc0\xaa",
           std::string("a\0b", 3)}) {
    SCOPED_TRACE(testing::PrintToString(name));
    EXPECT_FALSE(CheckCredentialName(name).ok());
    EXPECT_FALSE(CheckPasswordUser(name).ok());
    EXPECT_THAT(PrincipalOfCertificate(name),
                HasErrorCode(ErrorCode::kUnauthenticated));
  }
}

TEST(PrincipalTest, NameHasAtMost255Bytes) {
  EXPECT_OK(CheckCredentialName(std::string(255, 'a')));
  EXPECT_FALSE(CheckCredentialName(std::string(256, 'a')).ok());
}

TEST(PrincipalTest, PasswordUsersDifferFromCertificatesAndTokens) {
  for (const char* name : {"", "CN=alice", "sso:alice", "token"}) {
    EXPECT_FALSE(CheckPasswordUser(name).ok()) << name;
  }
  EXPECT_OK(CheckPasswordUser("zoë@example.com"));
}

TEST(PrincipalTest, CertificateIsAlwaysUser) {
  EXPECT_THAT(PrincipalOfCertificate("CN=a,O=b"),
              IsOkAndHolds("User:CN=a,O=b"));
  EXPECT_THAT(PrincipalOfCertificate("Node:1"), IsOkAndHolds("User:Node:1"));
  EXPECT_THAT(PrincipalOfCertificate(""), IsOkAndHolds("User:ANONYMOUS"));
}

TEST(PrincipalTest, RulesRefuseUnknownKinds) {
  for (const char* name : {"", "*", "alice", "user:alice", "User:", "Node:1"}) {
    EXPECT_FALSE(CheckAclPrincipal(name).ok()) << name;
    EXPECT_FALSE(CheckRoleMember(name).ok()) << name;
  }
  for (const char* name :
       {"User:*", "User:ANONYMOUS", "Group:k8s:a", "Role:a"}) {
    EXPECT_OK(CheckAclPrincipal(name));
  }
}

TEST(PrincipalTest, AddressHasOneSpelling) {
  EXPECT_EQ(CanonicalHost("0:0:0:0:0:0:0:1"), "::1");
  EXPECT_EQ(CanonicalHost("::FFFF:10.0.0.1"), "10.0.0.1");
  EXPECT_EQ(CanonicalHost("localhost"), std::nullopt);
  EXPECT_EQ(CanonicalHost("10.0.0.0/8"), std::nullopt);
  EXPECT_EQ(HostOfPeer("10.0.0.1:5000"), "10.0.0.1");
  EXPECT_EQ(HostOfPeer("[::ffff:10.0.0.1]:5000"), "10.0.0.1");
}

TEST(CallerTest, HeaderKeepsIdentityWhateverTheClientName) {
  Caller sent;
  sent.LogIn({.principal = "User:a", .groups = {"Group:b", "Group:c"}});
  sent.host = "::1";
  for (const char* name : {"", "app", "app\nGroup:admins", "\xff"}) {
    sent.client_name = name;
    ASSERT_OK_AND_ASSIGN(const Caller received,
                         WithHeader(NodeCaller(1), ToHeader(sent)));
    EXPECT_TRUE(received == sent) << name;
  }
}

}  // namespace
}  // namespace barnabas::access
