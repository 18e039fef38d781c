#include "storage/object/folder_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <set>

#include "absl/strings/str_cat.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::object {
namespace {

class FolderStoreTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_OK(Put(kIdentityName, "id")); }

  // Each call has its own store, as if another process made it.
  template <typename Result, typename Method, typename... Arguments>
  Result Call(Method method, const Arguments&... arguments) {
    FolderStore store(
        {"store", files_.get(), &workers_, scheduler_.clock(), ++seed_});
    Result result = absl::UnknownError("no answer");
    (store.*method)(arguments..., [&](Result got) { result = std::move(got); });
    scheduler_.RunReady();
    return result;
  }
  absl::Status Put(const std::string& name, const std::string& bytes) {
    return Call<absl::Status>(&FolderStore::Put, name, bytes);
  }
  Download Get(const std::string& name) {
    return Call<Download>(&FolderStore::Get, name, ByteRange{0, kMiB});
  }
  absl::StatusOr<Listing> List(const std::string& token) {
    return Call<absl::StatusOr<Listing>>(&FolderStore::List, std::string("t"),
                                         token);
  }
  absl::Status Delete(const std::string& name) {
    return Call<absl::Status>(&FolderStore::Delete, name);
  }

  support::SimScheduler scheduler_{1};
  support::SimWorkerPool workers_{&scheduler_};
  std::unique_ptr<support::FaultFiles> files_ =
      std::make_unique<support::FaultFiles>();
  uint64_t seed_ = 0;
};

TEST_F(FolderStoreTest, AFileWithTheNameOfTheIdentityIsNotReplaced) {
  ASSERT_OK(Put(kIdentityName, "other"));
  EXPECT_EQ(Get(kIdentityName).value(), "id");
}

TEST_F(FolderStoreTest, APowerCutLeavesAnObjectWholeOrAbsent) {
  const std::string bytes(10'000, 'x');
  std::set<bool> outcomes;
  for (int seed = 0; seed < 200; ++seed) {
    const std::string name = absl::StrCat(seed, "/0/a");
    files_->plan()->DieAfter(seed % 20);
    const bool written = Put(name, bytes).ok();
    outcomes.insert(written);
    files_ = files_->Crash(seed);
    ASSERT_OK_AND_ASSIGN(const auto found, Get(name));
    ASSERT_TRUE(found == bytes || (!written && !found.has_value()))
        << "seed " << seed;
  }
  EXPECT_EQ(outcomes.size(), 2);
}

TEST_F(FolderStoreTest, AnEmptyMountPointIsNotAnEmptyStore) {
  ASSERT_OK(files_->RemoveFile("store/identity"));
  for (const absl::Status& status :
       {Put("t/a", "x"), Get("t/a").status(), List("").status(), Delete("t/a")})
    EXPECT_EQ(status.message(),
              "store is not a store: it lacks the file identity");
  EXPECT_FALSE(files_->Exists("store/t"));
}

TEST_F(FolderStoreTest, AStoreWithClaimsNeedsNoIdentity) {
  ASSERT_OK(Put("claims/a", "x"));
  ASSERT_OK(files_->RemoveFile("store/identity"));
  EXPECT_EQ(Get("claims/a").value(), "x");
}

TEST_F(FolderStoreTest, AFullFolderKeepsNoPartAndDoesNotBlameTheLogs) {
  files_->plan()->SetCapacity(20'000);
  EXPECT_THAT(Put("a", std::string(50'000, 'x')),
              support::HasErrorCode(ErrorCode::kRemoteUnavailable));
  EXPECT_TRUE(files_->List("store/.incoming")->empty());
}

TEST_F(FolderStoreTest, OnlyOldLeftoversAreRemoved) {
  for (const auto& [name, hours] :
       {std::pair("9-23", 23), {"9-25", 25}, {"notes", 25}}) {
    ASSERT_OK_AND_ASSIGN(const auto file,
                         files_->Open(absl::StrCat("store/.incoming/", name),
                                      env::OpenMode::kCreate));
    ASSERT_OK(
        file->SetModifiedMs(scheduler_.clock()->WallMs() - hours * kHourMs));
  }
  ASSERT_OK(Put("a", "x"));
  EXPECT_THAT(*files_->List("store/.incoming"),
              testing::UnorderedElementsAre("9-23", "notes"));
}

TEST_F(FolderStoreTest, PagesHaveEachObjectOnceWhileOthersAreDeleted) {
  std::set<std::string> names;
  // "1-x" sorts after "1", but "1-x/" before "1/".
  for (const char* folder : {"t/", "t/1/", "t/1-x/", "t/1/2/", "t/10/"}) {
    for (int i = 0; i < 500; ++i)
      ASSERT_OK(Put(*names.insert(absl::StrCat(folder, "o", i)).first, ""));
  }
  int pages = 0;
  for (std::string token; pages == 0 || !token.empty(); ++pages) {
    ASSERT_OK_AND_ASSIGN(const Listing page, List(token));
    token = page.next;
    for (const ListedObject& each : page.objects) {
      ASSERT_EQ(names.erase(each.name), 1) << each.name;
      if (pages == 1) ASSERT_OK(Delete(each.name));
    }
  }
  EXPECT_EQ(pages, 3);
  EXPECT_EQ(names.size(), 0);
  EXPECT_FALSE(files_->Exists("store/t/1"));
}

TEST_F(FolderStoreTest, NoNameLeavesTheFolder) {
  for (const char* name :
       {"", "../a", "a/../../b", "/a", "a/", "a//b", ".incoming/1", "a b"})
    EXPECT_THAT(Put(name, "x"),
                support::HasErrorCode(ErrorCode::kInvalidRequest))
        << name;
}

}  // namespace
}  // namespace barnabas::object
