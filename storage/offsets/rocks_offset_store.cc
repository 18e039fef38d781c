#include "storage/offsets/rocks_offset_store.h"

#include <glog/logging.h>
#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <array>
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/record/byte_order.h"

namespace barnabas::offsets {
namespace {

using record::LoadBigEndian;
using record::StoreBigEndian;

constexpr size_t kPartitionBytes = 2;
// The positions are the rows of this partition.
constexpr PartitionIndex kPositions(0xffff);
constexpr char kPositionVersion = 1;
constexpr size_t kPositionBytes = 37;

std::string RowKey(PartitionIndex partition, std::string_view key = {}) {
  std::string row(kPartitionBytes, '\0');
  StoreBigEndian(static_cast<uint16_t>(partition.value()), row.data());
  row.append(key);
  return row;
}

// Returns the lowest key above all that begin with `prefix`, or an empty string
// if there is none.
std::string KeyAfterPrefix(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (!prefix.empty()) ++prefix.back();
  return prefix;
}

std::string EncodePosition(const AppliedPosition& position) {
  std::string bytes(kPositionBytes, '\0');
  bytes[0] = kPositionVersion;
  std::memcpy(&bytes[1], position.topic.bytes().data(), 16);
  StoreBigEndian(position.end.value(), &bytes[17]);
  StoreBigEndian(position.epoch.value(), &bytes[25]);
  StoreBigEndian(position.tombstone_floor.value(), &bytes[29]);
  return bytes;
}

AppliedPosition DecodePosition(std::string_view bytes) {
  std::array<uint8_t, 16> topic;
  std::memcpy(topic.data(), &bytes[1], topic.size());
  return {.topic = TopicId(topic),
          .end = Offset(LoadBigEndian<int64_t>(&bytes[17])),
          .epoch = LeaderEpoch(LoadBigEndian<int32_t>(&bytes[25])),
          .tombstone_floor = Offset(LoadBigEndian<int64_t>(&bytes[29]))};
}

absl::Status ToStatus(const rocksdb::Status& status,
                      const std::string& directory) {
  if (status.ok()) return absl::OkStatus();
  return MakeError(
      ErrorCode::kStorageError,
      absl::StrCat("RocksDB failed in ", directory, ": ", status.ToString()),
      "the broker rebuilds this folder from its logs; if the error remains, "
      "check the free space and the permissions");
}

// Passes the warnings and errors of RocksDB to the log of the process.
//
// The default logger writes the file LOG, and continues after a failed write.
// That fails an assertion in Debian's build of RocksDB 7.8, so a full disk
// would end the process. RocksDB stops writing its other files at the first
// error.
class WarningLogger final : public rocksdb::Logger {
 public:
  WarningLogger() : rocksdb::Logger(rocksdb::WARN_LEVEL) {}

  // RocksDB calls this overload only for messages below the level of warnings.
  void Logv(const char*, va_list) override {}

  void Logv(rocksdb::InfoLogLevel level, const char* format,
            va_list arguments) override {
    if (level < rocksdb::WARN_LEVEL || level == rocksdb::HEADER_LEVEL) return;
    std::array<char, 512> text;
    std::vsnprintf(text.data(), text.size(), format, arguments);
    // The broker opens the store again and again while the disk is full. It
    // logs the errors that RocksDB returns itself.
    LOG_EVERY_T(WARNING, 10) << "RocksDB reports: " << text.data();
  }
};

rocksdb::Options MakeOptions() {
  rocksdb::Options options;
  options.create_if_missing = true;
  // Memory. The write buffers also limit what a crash loses.
  options.write_buffer_size = 8 * kMiB;
  options.max_write_buffer_number = 3;
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(32 * kMiB, /*num_shard_bits=*/1);
  table.cache_index_and_filter_blocks = true;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  // A write buffer has thousands of versions of a key that is committed often.
  // After this many, a scan searches for the next key.
  options.max_sequential_skip_in_iterations = 4;
  // Descriptors and threads.
  options.max_open_files = 64;
  options.table_cache_numshardbits = 0;
  options.max_file_opening_threads = 1;
  options.max_background_jobs = 2;
  // Disk space.
  options.compression = rocksdb::kLZ4Compression;
  options.target_file_size_base = 16 * kMiB;
  options.max_bytes_for_level_base = 32 * kMiB;
  options.allow_fallocate = false;
  options.max_manifest_file_size = kMiB;
  options.info_log = std::make_shared<WarningLogger>();
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  return options;
}

class RocksOffsetStore final : public OffsetStore {
 public:
  explicit RocksOffsetStore(std::unique_ptr<rocksdb::DB> database)
      : database_(std::move(database)) {}

  absl::StatusOr<std::optional<std::string>> Get(
      PartitionIndex partition, std::string_view key) const override {
    std::string value;
    const rocksdb::Status status =
        database_->Get(rocksdb::ReadOptions(), RowKey(partition, key), &value);
    if (status.IsNotFound()) return std::nullopt;
    RETURN_IF_ERROR(Check(status));
    return std::optional(std::move(value));
  }

  absl::Status Scan(PartitionIndex partition, std::string_view prefix,
                    std::string_view from_key, Visitor visit) const override {
    // With the bound, RocksDB does not pass the deleted keys after the prefix.
    const std::string end = KeyAfterPrefix(RowKey(partition, prefix));
    const rocksdb::Slice bound(end);
    rocksdb::ReadOptions options;
    if (!end.empty()) options.iterate_upper_bound = &bound;
    const std::unique_ptr<rocksdb::Iterator> row(
        database_->NewIterator(options));
    row->Seek(RowKey(partition, std::max(prefix, from_key)));
    while (row->Valid() &&
           visit(row->key().ToStringView().substr(kPartitionBytes),
                 row->value().ToStringView())) {
      row->Next();
    }
    return Check(row->status());
  }

  absl::StatusOr<AppliedPositions> Positions() const override {
    AppliedPositions positions;
    bool valid = true;
    RETURN_IF_ERROR(Scan(
        kPositions, "", "", [&](std::string_view key, std::string_view value) {
          valid = key.size() == kPartitionBytes &&
                  value.size() == kPositionBytes &&
                  value[0] == kPositionVersion;
          if (valid) {
            positions.emplace(LoadBigEndian<uint16_t>(key.data()),
                              DecodePosition(value));
          }
          return valid;
        }));
    if (valid) return positions;
    return Check(
        rocksdb::Status::Corruption("a position has an unknown format"));
  }

  absl::Status Apply(PartitionIndex partition,
                     const std::vector<Change>& changes,
                     const AppliedPosition& position) override {
    rocksdb::WriteBatch batch;
    std::string row = RowKey(partition);
    RETURN_IF_ERROR(
        Check(batch.Put(RowKey(kPositions, row), EncodePosition(position))));
    for (const Change& change : changes) {
      row.resize(kPartitionBytes);
      row.append(change.key);
      RETURN_IF_ERROR(Check(change.value.has_value()
                                ? batch.Put(row, *change.value)
                                : batch.Delete(row)));
    }
    return Write(&batch);
  }

  absl::Status Clear(PartitionIndex partition) override {
    rocksdb::WriteBatch batch;
    const std::string first = RowKey(partition);
    RETURN_IF_ERROR(Check(batch.DeleteRange(first, RowKey(partition.Next()))));
    RETURN_IF_ERROR(Check(batch.Delete(RowKey(kPositions, first))));
    return Write(&batch);
  }

 private:
  absl::Status Check(const rocksdb::Status& status) const {
    return ToStatus(status, database_->GetName());
  }

  absl::Status Write(rocksdb::WriteBatch* batch) {
    rocksdb::WriteOptions options;
    // The partition's log has the records. With one column family, RocksDB
    // stores its write buffers in order, so a crash loses only the last writes.
    options.disableWAL = true;
    return Check(database_->Write(options, batch));
  }

  const std::unique_ptr<rocksdb::DB> database_;
};

}  // namespace

absl::StatusOr<std::shared_ptr<OffsetStore>> OpenRocksOffsetStore(
    const std::string& directory, bool discard) {
  const rocksdb::Options options = MakeOptions();
  // Without the folder, DestroyDB fails, and Open logs an error.
  RETURN_IF_ERROR(
      ToStatus(options.env->CreateDirIfMissing(directory), directory));
  if (discard) {
    // It removes the files that have RocksDB's names, without reading them.
    RETURN_IF_ERROR(
        ToStatus(rocksdb::DestroyDB(directory, options), directory));
  }
  rocksdb::DB* database = nullptr;
  RETURN_IF_ERROR(
      ToStatus(rocksdb::DB::Open(options, directory, &database), directory));
  return std::make_shared<RocksOffsetStore>(
      std::unique_ptr<rocksdb::DB>(database));
}

}  // namespace barnabas::offsets
