#include "storage/env/tls/openssl.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <string>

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

// Returns the suite that a tuned server prefers if the system allows `allowed`.
std::string PreferredSuite(const char* allowed) {
  const Owned<SSL_CTX, SSL_CTX_free> context(SSL_CTX_new(TLS_method()));
  EXPECT_EQ(SSL_CTX_set_ciphersuites(context.get(), allowed), 1);
  const Owned<SSL, SSL_free> connection(SSL_new(context.get()));
  TuneServerConnection(connection.get());
  return SSL_get_cipher_list(connection.get(), 0);
}

TEST(OpenSslTest, ServersPreferAes128) {
  EXPECT_EQ(PreferredSuite("TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256"),
            "TLS_AES_128_GCM_SHA256");
}

TEST(OpenSslTest, ServersEnableNoSuiteThatTheSystemHasDisabled) {
  EXPECT_EQ(PreferredSuite("TLS_AES_256_GCM_SHA384"), "TLS_AES_256_GCM_SHA384");
  EXPECT_FALSE(PreferredSuite("").starts_with("TLS_"));
}

}  // namespace
}  // namespace barnabas::tls
