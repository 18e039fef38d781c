// Tests of the snapshot file format and of damaged files.
#include "controller/quorum/snapshot_codec.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "absl/strings/escaping.h"
#include "storage/record/crc32c.h"
#include "tests/support/matchers.h"

namespace barnabas::quorum {
namespace {

using ::barnabas::support::HasErrorCode;

const Uuid kEncodedCluster = Uuid::FromRandom(3, 3);

Snapshot Sample() {
  Snapshot snapshot;
  snapshot.id = raft::SnapshotId{Term(2), LogIndex(300)};
  snapshot.voters = raft::VoterSet(
      {raft::Voter{{NodeId(1), Uuid::FromRandom(1, 1)}, "one", 9293}});
  snapshot.payload = "state";
  return snapshot;
}

TEST(SnapshotCodec, DecodesWhatItEncoded) {
  ASSERT_OK_AND_ASSIGN(const Snapshot again,
                       OpenSnapshot(SealSnapshot(Sample(), kEncodedCluster),
                                    kEncodedCluster, "file"));
  EXPECT_EQ(again.id, Sample().id);
  EXPECT_EQ(again.voters, Sample().voters);
  EXPECT_EQ(again.payload, "state");
}

TEST(SnapshotCodec, HasTheDocumentedBytes) {
  const std::string bytes = SealSnapshot(Sample(), kEncodedCluster);
  EXPECT_EQ(bytes.substr(0, 8), "BNBSSNAP");
  EXPECT_EQ(absl::BytesToHexString(bytes.substr(8, 4)), "01000000");
  const size_t header = static_cast<uint8_t>(bytes[16]);
  EXPECT_EQ(absl::BytesToHexString(bytes.substr(17, 3)), "000000");
  EXPECT_EQ(bytes.substr(20 + header), "state");
  // The original format. Old files must remain readable.
  EXPECT_EQ(absl::BytesToHexString(bytes.substr(12, 4)), "51b0e0cb");
}

TEST(SnapshotCodec, RefusesEveryFlippedBit) {
  const std::string bytes = SealSnapshot(Sample(), kEncodedCluster);
  for (size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
    std::string damaged = bytes;
    damaged[bit / 8] ^= static_cast<char>(1 << (bit % 8));
    EXPECT_THAT(OpenSnapshot(damaged, kEncodedCluster, "file"),
                HasErrorCode(ErrorCode::kCorruptLog))
        << bit;
  }
}

// Later versions include the version in the checksum.
TEST(SnapshotCodec, NamesTheVersionOfANewerProgram) {
  std::string bytes = SealSnapshot(Sample(), kEncodedCluster);
  bytes[8] = 2;
  const uint32_t checksum =
      record::Crc32c(bytes.substr(8, 4) + bytes.substr(16));
  for (size_t i = 0; i < 4; ++i) {
    bytes[12 + i] = static_cast<char>(checksum >> (8 * i));
  }
  EXPECT_THAT(OpenSnapshot(bytes, kEncodedCluster, "file"),
              HasErrorCode(ErrorCode::kUnsupportedFormat));
}

TEST(SnapshotCodec, RefusesEveryShorterFile) {
  const std::string bytes = SealSnapshot(Sample(), kEncodedCluster);
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_THAT(OpenSnapshot(bytes.substr(0, size), kEncodedCluster, "file"),
                HasErrorCode(ErrorCode::kCorruptLog))
        << size;
  }
}

TEST(SnapshotCodec, RefusesASnapshotOfAnotherCluster) {
  EXPECT_THAT(OpenSnapshot(SealSnapshot(Sample(), kEncodedCluster),
                           Uuid::FromRandom(4, 4), "file"),
              HasErrorCode(ErrorCode::kWrongIdentity));
}

}  // namespace
}  // namespace barnabas::quorum
