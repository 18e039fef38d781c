#include "metadata/view/access_question.h"

#include <string>

#include "tests/support/matchers.h"

namespace barnabas::view {
namespace {

class AccessQuestionTest : public testing::Test {
 protected:
  AccessQuestionTest() { rules_.mode = v1::AUTHORIZATION_MODE_ON; }

  void Allow(v1::Operation operation, const access::Resource& resource) {
    rules_.acls = rules_.acls.Set(
        {"User:*", resource.type, false, std::string(resource.name), operation},
        0);
  }
  void Deny(const std::string& principal, v1::Operation operation,
            const std::string& host = "*") {
    rules_.acls = rules_.acls.Set(
        {principal, v1::RESOURCE_TYPE_TOPIC, false, "t", operation, host, true},
        0);
  }
  v1::CheckAccessResponse Ask(
      const std::string& principal, v1::Operation operation,
      const access::Resource& resource = access::Topic("t")) {
    request_.set_principal(principal);
    request_.set_operation(operation);
    request_.set_resource_type(resource.type);
    request_.set_name(std::string(resource.name));
    return CheckAccess(rules_, access::NodeCaller(1), request_).value();
  }

  access::Rules rules_;
  v1::CheckAccessRequest request_;
};

TEST_F(AccessQuestionTest, ARightOnTheClusterCreatesAndDeletesTopics) {
  Allow(v1::OPERATION_ALL, access::Cluster());
  Deny("User:a", v1::OPERATION_ALL);
  EXPECT_TRUE(Ask("User:a", v1::OPERATION_CREATE).allowed());
  EXPECT_TRUE(Ask("User:a", v1::OPERATION_DELETE).allowed());
  EXPECT_THAT(Ask("User:a", v1::OPERATION_DELETE).reason(),
              testing::HasSubstr("not to trim"));
  EXPECT_FALSE(Ask("User:a", v1::OPERATION_ALTER).allowed());
}

TEST_F(AccessQuestionTest, AWriterMayWriteIdempotently) {
  Allow(v1::OPERATION_WRITE, access::Topic("t"));
  EXPECT_TRUE(Ask("User:a", v1::OPERATION_IDEMPOTENT_WRITE, access::Cluster())
                  .allowed());
}

TEST_F(AccessQuestionTest, OneDenyRefusesAll) {
  Allow(v1::OPERATION_ALL, access::Topic("t"));
  Deny("User:a", v1::OPERATION_WRITE);
  EXPECT_FALSE(Ask("User:a", v1::OPERATION_ALL).allowed());
  EXPECT_TRUE(Ask("User:b", v1::OPERATION_ALL).allowed());
}

TEST_F(AccessQuestionTest, NamesTheFactsThatChangeTheAnswer) {
  Allow(v1::OPERATION_ALL, access::Topic("t"));
  rules_.members = rules_.members.Set({"Group:sso:g", "guests"}, 0);
  Deny("Role:guests", v1::OPERATION_READ, "::1");
  EXPECT_THAT(Ask("User:sso:a", v1::OPERATION_READ).reason(),
              testing::HasSubstr("is in Group:sso:g and calls from ::1"));
  EXPECT_FALSE(Ask("User:sso:a", v1::OPERATION_WRITE).uncertain());
  EXPECT_FALSE(Ask("User:CN=a", v1::OPERATION_READ).uncertain());
  request_.add_groups("Group:sso:g");
  EXPECT_TRUE(Ask("User:sso:a", v1::OPERATION_READ).uncertain());
  request_.set_host("::2");
  EXPECT_FALSE(Ask("User:sso:a", v1::OPERATION_READ).uncertain());
}

TEST_F(AccessQuestionTest, ConsidersTheOtherSpellingOfASubject) {
  Allow(v1::OPERATION_ALL, access::Topic("t"));
  Deny("User:2.5.4.5=#13014a,CN=a", v1::OPERATION_READ);
  Deny("User:UID=u+CN=a=b", v1::OPERATION_READ);
  for (const char* same : {"User:serialNumber=J,CN=a", "User:CN=a\\=b+UID=u"})
    EXPECT_FALSE(Ask(same, v1::OPERATION_READ).allowed()) << same;
  for (const char* other :
       {"User:serialNumber=K,CN=a", "User:CN=a,serialNumber=J", "User:O=J,CN=a",
        "User:=#,", "User:a=\\"})
    EXPECT_TRUE(Ask(other, v1::OPERATION_READ).allowed()) << other;
}

TEST_F(AccessQuestionTest, SaysThatTheModeAllowsTheCall) {
  rules_.mode = v1::AUTHORIZATION_MODE_OBSERVE;
  EXPECT_THAT(Ask("User:a", v1::OPERATION_READ).reason(),
              testing::HasSubstr("allowed while the mode is observe"));
}

}  // namespace

}  // namespace barnabas::view
