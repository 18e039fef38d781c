#include "storage/env/credentials/scram.h"

#include <gtest/gtest.h>

#include <string>

#include "absl/strings/escaping.h"

namespace barnabas::credentials {
namespace {

TEST(Scram, AgreesWithRfc7677) {
  std::string salt;
  std::string proof;
  ASSERT_TRUE(absl::Base64Unescape("W22ZaJ0SNY7soEsUEjb6gQ==", &salt));
  ASSERT_TRUE(absl::Base64Unescape(
      "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=", &proof));
  const std::string nonce =
      "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
  const std::string message = "n=user,r=rOprNGfwEbeRWgbNEkqO," + nonce +
                              ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,c=biws," +
                              nonce;
  const Hash hash = Hash::kSha256;
  const ScramKeys keys =
      KeysOf(hash, SaltedPassword(hash, "pencil", salt, 4096));
  EXPECT_TRUE(IsClientProof(hash, keys.stored_key, message, proof));
  EXPECT_FALSE(IsClientProof(hash, keys.stored_key, message + "x", proof));
  EXPECT_FALSE(IsClientProof(hash, keys.stored_key, message, proof + "x"));
  EXPECT_FALSE(IsClientProof(hash, {}, message, {}));
  EXPECT_EQ(absl::Base64Escape(Hmac(hash, keys.server_key, message)),
            "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
}

TEST(Scram, AcceptsEmptyTexts) {
  EXPECT_EQ(SaltedPassword(Hash::kSha512, {}, {}, 1).size(), 64);
}

}  // namespace
}  // namespace barnabas::credentials
