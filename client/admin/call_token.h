// CallToken: a token for single admin calls.
//
// While it exists, the calls of this thread to any class of client/admin send
// the token instead of the client's credentials. So a server can act for its
// users over shared connections. An empty token is an error of the call.
// Producers must not begin or end transactions in its scope, because they use
// such calls.
//
//   {
//     const CallToken token(token_of_user);
//     topics = admin->ListTopics({});
//   }
#ifndef BARNABAS_CLIENT_ADMIN_CALL_TOKEN_H_
#define BARNABAS_CLIENT_ADMIN_CALL_TOKEN_H_

#include <string>
#include <utility>

namespace barnabas::client {

class CallToken {
 public:
  explicit CallToken(std::string token)
      : token_(std::move(token)), outer_(std::exchange(Innermost(), &token_)) {}
  ~CallToken() { Innermost() = outer_; }
  CallToken(const CallToken&) = delete;
  CallToken& operator=(const CallToken&) = delete;

  // The token of this thread, or null.
  static const std::string* Current() { return Innermost(); }

 private:
  static const std::string*& Innermost() {
    thread_local const std::string* token = nullptr;
    return token;
  }

  const std::string token_;
  const std::string* const outer_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_CALL_TOKEN_H_
