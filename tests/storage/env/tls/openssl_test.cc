#include "storage/env/tls/openssl.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>

namespace barnabas::tls {
namespace {

// Exit handlers run in reverse order, so this one would run after OpenSSL's.
void UseOpenSslAndExit() {
  std::atexit([] { _exit(SSL_CTX_new(TLS_method()) != nullptr ? 0 : 1); });
  SSL_CTX_free(SSL_CTX_new(TLS_method()));
  std::exit(2);
}

TEST(OpenSslDeathTest, CanBeUsedWhileTheProcessExits) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(UseOpenSslAndExit(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace barnabas::tls
