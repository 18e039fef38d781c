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

TEST(OpenSslTest, APeerAlsoHasTheNameThatJavaGivesIt) {
  struct Case {
    const char* type;
    std::string value;
    const char* user;
    const char* alias;
    bool joined = false;
  };
  for (const Case& each : std::initializer_list<Case>{
           {"O", "Zoë, Inc", "O=Zoë\\, Inc,CN=a", ""},
           {"DC", "org", "DC=org,CN=a", ""},
           {"emailAddress", "a@b", "emailAddress=a@b,CN=a",
            "1.2.840.113549.1.9.1=#1603614062,CN=a"},
           {"serialNumber", "J", "serialNumber=J,CN=a", "2.5.4.5=#13014a,CN=a"},
           {"1.2.3", "J", "1.2.3=#0C014A,CN=a", "1.2.3=#0c014a,CN=a"},
           {"street", "x", "street=x,CN=a", "STREET=x,CN=a"},
           {"O", "x=#", "O=x=#,CN=a", R"(O=x\=\#,CN=a)"},
           {"O", "x  ", R"(O=x \ ,CN=a)", R"(O=x\ \ ,CN=a)"},
           {"UID", "u", "UID=u+CN=a", "CN=a+UID=u", true}}) {
    const OwnedCertificate certificate(X509_new());
    const auto add = [&](const char* type, const std::string& value, int set) {
      return X509_NAME_add_entry_by_txt(
          X509_get_subject_name(certificate.get()), type, MBSTRING_UTF8,
          reinterpret_cast<const unsigned char*>(value.c_str()), -1, -1, set);
    };
    ASSERT_EQ(add("CN", "a", 0), 1);
    ASSERT_EQ(add(each.type, each.value, each.joined ? -1 : 0), 1);
    EXPECT_EQ(PeerOf(certificate.get(), false).user, each.user);
    EXPECT_EQ(PeerOf(certificate.get(), false).alias, each.alias);
    EXPECT_EQ(PeerOf(certificate.get(), true).alias, "");
  }
  // The certificates have no key and no signature.
  ERR_clear_error();
}

}  // namespace
}  // namespace barnabas::tls
