#include "storage/env/tls/certificate_source.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "absl/strings/str_replace.h"
#include "storage/env/tls/certificate_maker.h"
#include "tests/support/matchers.h"

namespace barnabas::tls {
namespace {

class CertificateSourceTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::remove_all(folder_);
    std::filesystem::create_directories(folder_);
    Write("ca.crt", ca_.certificate.text);
    Issue(ca_);
    ASSERT_OK_AND_ASSIGN(source_, CertificateSource::Open(
                                      {.certificate_file = folder_ + "/tls.crt",
                                       .key_file = folder_ + "/tls.key",
                                       .ca_paths = {folder_},
                                       .purpose = {true,
                                                   true,
                                                   {"b-0.set.test", "::1"},
                                                   {NodeUri("c", 7)}},
                                       .check_issuer = true,
                                       .wait_until_stable = true},
                                      now_));
    first_ = source_->current();
  }

  CertifiedKey NewCa() const {
    return MakeCa(now_, now_ + absl::Hours(5)).value();
  }
  void Write(const std::string& name, const std::string& text) const {
    std::ofstream(folder_ + "/" + name) << text;
  }
  void Issue(const CertifiedKey& ca) const {
    const CertifiedKey issued = MakeCertificate(ca, request_).value();
    Write("tls.crt", issued.certificate.text);
    Write("tls.key", issued.key.text);
  }
  void Reload() {
    source_->Reload(now_);
    source_->Reload(now_);
  }
  void ExpectRefused(const std::string& cause) {
    Reload();
    EXPECT_THAT(std::string(source_->fault().message()),
                ::testing::HasSubstr(cause));
    EXPECT_EQ(source_->current(), first_);
  }
  void ExpectUsed() {
    Reload();
    EXPECT_OK(source_->fault());
    EXPECT_NE(source_->current(), first_);
  }

  const std::string folder_ = ::testing::TempDir() + "certificate_source";
  absl::Time now_ = absl::FromUnixSeconds(1'800'000'000);
  const CertifiedKey ca_ = NewCa();
  CertificateRequest request_{"node",
                              now_,
                              now_ + absl::Hours(9),
                              true,
                              true,
                              {"*.set.test", "::1"},
                              {NodeUri("c", 7)}};
  std::shared_ptr<CertificateSource> source_;
  std::shared_ptr<const Credentials> first_;
};

TEST_F(CertificateSourceTest, IncompleteFilesChangeNothing) {
  for (const PemFile& file : {PemFile{"ca.crt", first_->cas.text},
                              {"tls.crt", first_->chain.text},
                              {"tls.key", first_->key.text}}) {
    for (size_t size = 0; size + 3 < file.text.size(); size += 23) {
      Write(file.path, file.text.substr(0, size));
      ExpectRefused(file.path);
    }
    Write(file.path, file.text);
  }
}

TEST_F(CertificateSourceTest, HalfOfASecondCaChangesNothing) {
  Write("ca.crt",
        ca_.certificate.text + NewCa().certificate.text.substr(0, 200));
  ExpectRefused("incomplete");
}

TEST_F(CertificateSourceTest, AFolderWithoutACaChangesNothing) {
  std::filesystem::remove(folder_ + "/ca.crt");
  ExpectRefused("no file ca*.crt");
}

TEST_F(CertificateSourceTest, AWrongKeyChangesNothing) {
  Write("tls.key", ca_.key.text);
  ExpectRefused("does not belong to the key");
}

TEST_F(CertificateSourceTest, AnUnfitCertificateChangesNothing) {
  request_.uris = {NodeUri("c", 70)};
  Issue(ca_);
  ExpectRefused("lacks the URI barnabas://c/node/7;");
  request_.hosts = {"set.test"};
  Issue(ca_);
  ExpectRefused("lacks the advertised name b-0.set.test");
  request_.for_clients = false;
  Issue(ca_);
  ExpectRefused("not for clients");
  now_ += absl::Hours(10);
  ExpectRefused("expired at");
}

TEST_F(CertificateSourceTest, ACertificateIsUsedWhenItBecomesValid) {
  request_.not_before += absl::Hours(1);
  Issue(ca_);
  ExpectRefused("not yet valid");
  now_ += absl::Hours(2);
  ExpectUsed();
}

TEST_F(CertificateSourceTest, OnlyTheRemovalOfACaRaisesTheTrustEpoch) {
  const CertifiedKey next = NewCa();
  Issue(next);
  ExpectRefused("not vouched for");
  Write("ca-next.crt", next.certificate.text);
  ExpectUsed();
  EXPECT_EQ(source_->current()->trust_epoch, 0);
  std::filesystem::remove(folder_ + "/ca.crt");
  source_->Reload(now_);
  EXPECT_EQ(source_->current()->trust_epoch, 0) << "it was seen only once";
  source_->Reload(now_);
  EXPECT_EQ(source_->current()->trust_epoch, 1);
}

TEST_F(CertificateSourceTest, ReadsFilesThatWereSavedOnWindows) {
  Write("tls.crt", "\xEF\xBB\xBF" + absl::StrReplaceAll(first_->chain.text,
                                                        {{"\n", "\r\n"}}));
  ExpectUsed();
}

TEST_F(CertificateSourceTest, ACertificateExpiresWithItsCa) {
  EXPECT_EQ(first_->not_after, now_ + absl::Hours(5));
}

}  // namespace
}  // namespace barnabas::tls
