// DescribeUserScramCredentials and AlterUserScramCredentials (KIP-554). The
// active controller checks the rights and answers both. A salted password
// suffices to log in, so only the keys that are derived from it leave this
// broker.
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "barnabas/v1/security.pb.h"
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/admin_items.h"
#include "broker/kafka/api/forwarded_items.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::broker {
namespace {

using ScramUpsertion = kafka::AlterUserScramCredentialsRequest::Upsertion;
using NamedScramUsers =
    std::vector<kafka::DescribeUserScramCredentialsRequest::User>;

kafka::DescribeUserScramCredentialsResponse DescribeScramUsers(
    const KafkaCall& call, const v1::DescribeAccessResponse& described,
    NamedScramUsers named) {
  const bool all = named.empty();
  std::map<std::string_view, const v1::PasswordUser*> users;
  for (const v1::PasswordUser& user : described.users()) {
    users[user.name()] = &user;
    if (all) named.push_back({user.name()});
  }
  const std::vector<bool> repeated =
      RemoveRepeatedItems(named, [](const auto& user) { return user.name; });
  const absl::Status unknown =
      MakeError(ErrorCode::kUnknownUser, "the user has no password",
                "barnabas security user list");
  kafka::DescribeUserScramCredentialsResponse response;
  ItemErrors errors(&call);
  for (size_t i = 0; i < named.size(); ++i) {
    auto& result = response.results.emplace_back();
    result.user = std::move(named[i].name);
    const auto found = users.find(result.user);
    if (repeated[i]) {
      errors.Set(call.Count(kafka::Error::kDuplicateResource),
                 RepeatedItemError(), result);
    } else if (found == users.end()) {
      errors.Set(unknown, result);
    } else {
      for (const v1::UserMechanism& each : found->second->mechanisms())
        result.credential_infos.push_back(
            {static_cast<int8_t>(each.mechanism()), each.iterations()});
    }
  }
  return response;
}

// The mechanism is known. The controller checks the salt and the iterations.
absl::StatusOr<v1::ScramVerifier> ScramVerifierOf(const ScramUpsertion& sent) {
  credentials::ScramKeys keys =
      credentials::KeysOf(sent.mechanism == v1::SCRAM_MECHANISM_SHA_256
                              ? credentials::Hash::kSha256
                              : credentials::Hash::kSha512,
                          sent.salted_password);
  if (sent.salted_password.size() != keys.stored_key.size()) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("the salted password has ", sent.salted_password.size(),
                     " bytes instead of ", keys.stored_key.size()),
        "derive it with the hash function of the mechanism");
  }
  v1::ScramVerifier verifier;
  verifier.set_mechanism(static_cast<v1::ScramMechanism>(sent.mechanism));
  verifier.set_iterations(sent.iterations);
  verifier.set_salt(sent.salt);
  verifier.set_stored_key(std::move(keys.stored_key));
  verifier.set_server_key(std::move(keys.server_key));
  return verifier;
}

// An item is a user with all of its changes, which succeed or fail together.
class ScramAlteration final
    : public ForwardedItems<v1::AlterUsersRequest, v1::AlterUsersResponse> {
 public:
  ScramAlteration(KafkaCallPtr call,
                  kafka::AlterUserScramCredentialsRequest request)
      : ForwardedItems(std::move(call), /*timeout_ms=*/0) {
    std::map<std::string, size_t> positions;
    const auto user_of = [&](const auto& change) -> User& {
      const auto [found, is_new] =
          positions.emplace(change.name, users_.size());
      if (is_new) {
        users_.emplace_back();
        response_.results.push_back({.user = change.name});
      }
      User& user = users_[found->second];
      if (change.mechanism == 0 ||
          !v1::ScramMechanism_IsValid(change.mechanism))
        user.invalid_as = kafka::Error::kUnsupportedSaslMechanism;
      if (!user.mechanisms.insert(change.mechanism).second)
        user.invalid_as = kafka::Error::kDuplicateResource;
      return user;
    };
    for (const auto& each : request.deletions)
      user_of(each).deletions.push_back(each.mechanism);
    for (ScramUpsertion& each : request.upsertions) {
      User& user = user_of(each);
      user.upsertions.push_back(std::move(each));
    }
  }

 private:
  struct User {
    std::set<int8_t> mechanisms;
    std::vector<int8_t> deletions;
    std::vector<ScramUpsertion> upsertions;
    // Kafka's code for INVALID_REQUEST.
    kafka::Error invalid_as = kafka::Error::kUnacceptableCredential;
  };

  size_t CountItems() const override { return users_.size(); }

  absl::StatusOr<v1::AlterUsersRequest> Convert(size_t index) override {
    const User& user = users_[index];
    if (user.invalid_as == kafka::Error::kDuplicateResource)
      return RepeatedItemError();
    if (user.invalid_as == kafka::Error::kUnsupportedSaslMechanism) {
      return MakeError(ErrorCode::kInvalidRequest, "the mechanism is unknown",
                       "use SCRAM-SHA-256 or SCRAM-SHA-512");
    }
    const std::string& name = response_.results[index].user;
    RETURN_IF_ERROR(access::CheckPasswordUser(name));
    v1::AlterUsersRequest item;
    v1::UserChange& change = *item.add_changes();
    change.set_name(name);
    for (const int8_t mechanism : user.deletions)
      change.add_remove_mechanisms(static_cast<v1::ScramMechanism>(mechanism));
    for (const ScramUpsertion& each : user.upsertions) {
      ASSIGN_OR_RETURN(*change.add_verifiers(), ScramVerifierOf(each));
    }
    return item;
  }

  // One for each mechanism.
  int64_t RecordsMax(const v1::AlterUsersRequest&) const override { return 2; }

  void OnResult(size_t index, const absl::Status& status,
                const Result&) override {
    errors_.Set(CodeOf(status) == ErrorCode::kInvalidRequest
                    ? call_->Count(users_[index].invalid_as)
                    : call_->ErrorOf(status),
                status, response_.results[index]);
  }

  void Finish() override { call_->Reply(response_); }

  // In the order of the results.
  std::vector<User> users_;
  kafka::AlterUserScramCredentialsResponse response_;
};

}  // namespace

void ServeDescribeUserScramCredentials(
    const KafkaCallPtr& call,
    kafka::DescribeUserScramCredentialsRequest request) {
  v1::DescribeAccessRequest question;
  question.set_include_users(true);
  const auto answer = std::make_shared<v1::DescribeAccessResponse>();
  call->context().read_at_controller(
      call->caller(), question, answer.get(), AdminTimeoutOf(0),
      [call, answer,
       named = std::move(request.users).value_or(NamedScramUsers())](
          const absl::Status& status) {
        if (status.ok())
          return call->Reply(DescribeScramUsers(*call, *answer, named));
        kafka::DescribeUserScramCredentialsResponse response;
        ItemErrors errors(call.get());
        errors.Set(status, response);
        // Some clients look only at the results.
        for (const auto& user : named) {
          response.results.push_back({.user = user.name});
          errors.Set(response.error_code, status, response.results.back());
        }
        call->Reply(response);
      });
}

void ServeAlterUserScramCredentials(
    const KafkaCallPtr& call, kafka::AlterUserScramCredentialsRequest request) {
  std::make_shared<ScramAlteration>(call, std::move(request))->Start();
}

}  // namespace barnabas::broker
