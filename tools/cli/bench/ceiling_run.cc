#include "tools/cli/bench/ceiling_run.h"

#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "storage/record/batch_builder.h"
#include "tools/cli/bench/paced_ceiling.h"
#include "tools/cli/bench/payload.h"
#include "tools/cli/ceiling/ceiling_client.h"
#include "tools/cli/ceiling/ceiling_files.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

constexpr int64_t kSampleBytes = 256 * 1024;

// Returns a directory on the file system that `barnabas dev` uses. Another one
// may be in memory, which would give a wrong ceiling.
absl::StatusOr<std::string> UsualDirectory() {
  const char* home = std::getenv("XDG_DATA_HOME");
  std::string path;
  if (home != nullptr && *home != '\0') {
    path = home;
  } else {
    const char* user = std::getenv("HOME");
    if (user == nullptr || *user == '\0') return std::string(".");
    path = absl::StrCat(user, "/.local");
    env::PosixFileSystem files;
    RETURN_IF_ERROR(files.CreateDirectory(path));
    path += "/share";
  }
  env::PosixFileSystem files;
  RETURN_IF_ERROR(files.CreateDirectory(path));
  path += "/barnabas";
  RETURN_IF_ERROR(files.CreateDirectory(path));
  return path;
}

// Converts the result to the record size of the run, so that both can be
// compared.
Figures CeilingFiguresOf(std::string work, const CeilingFigure& moved,
                         double batch_bytes, const RecordShape& shape) {
  Figures figures;
  figures.work = std::move(work);
  figures.records =
      static_cast<int64_t>(static_cast<double>(moved.bytes) / batch_bytes);
  figures.bytes = figures.records * shape.bytes;
  figures.elapsed = moved.elapsed;
  return figures;
}

}  // namespace

double BatchBytesPerRecord(const RecordShape& shape) {
  PayloadMaker payload(1, static_cast<size_t>(shape.bytes));
  record::BatchBuilder builder(shape.codec);
  const std::string key_bytes(static_cast<size_t>(shape.key_bytes), 'k');
  const std::optional<std::string_view> key =
      shape.key_bytes > 0 ? std::optional<std::string_view>(key_bytes)
                          : std::nullopt;
  const int64_t records =
      std::max<int64_t>(1, kSampleBytes / (shape.bytes + shape.key_bytes + 10));
  for (int64_t i = 0; i < records; ++i) {
    builder.Append(1700000000000 + i / 100, key, payload.Next(i, i));
  }
  return static_cast<double>(builder.Finish().size()) /
         static_cast<double>(records);
}

absl::Status CheckCeilingDirectory(const std::string& directory) {
  if (directory.empty() || env::PosixFileSystem().IsDirectory(directory))
    return absl::OkStatus();
  return UsageError(absl::StrCat(directory, " is not a directory"),
                    "create it, or omit --dir");
}

CeilingRun::CeilingRun(CeilingRunOptions options,
                       std::vector<std::unique_ptr<CeilingProcess>> followers,
                       std::unique_ptr<CeilingProcess> process)
    : options_(std::move(options)),
      followers_(std::move(followers)),
      process_(std::move(process)) {}

absl::StatusOr<std::unique_ptr<CeilingRun>> CeilingRun::Start(
    const CeilingRunOptions& options) {
  CeilingProcess::Options far;
  far.directory = options.directory;
  far.file_count = std::min(options.file_count, CeilingFiles::kFilesMax);
  far.sync = options.sync;
  if (far.directory.empty()) {
    ASSIGN_OR_RETURN(far.directory, UsualDirectory());
  }
  Settle();
  std::vector<std::unique_ptr<CeilingProcess>> followers(options.replicas - 1);
  for (auto& follower : followers) {
    ASSIGN_OR_RETURN(follower, CeilingProcess::Start(far));
  }
  for (const auto& follower : followers) {
    far.followers.push_back(follower->target());
  }
  ASSIGN_OR_RETURN(auto process, CeilingProcess::Start(far));
  return std::unique_ptr<CeilingRun>(
      new CeilingRun(options, std::move(followers), std::move(process)));
}

void CeilingRun::Settle() { sync(); }

absl::StatusOr<Figures> CeilingRun::Produce(int64_t records,
                                            const RecordShape& shape) {
  const double batch_bytes = BatchBytesPerRecord(shape);
  CeilingLoad load;
  load.target = process_->target();
  load.message_bytes = options_.message_bytes;
  load.window_bytes = options_.window_bytes;
  load.total_bytes = std::max<int64_t>(
      load.message_bytes,
      static_cast<int64_t>(static_cast<double>(records) * batch_bytes));
  ASSIGN_OR_RETURN(const CeilingFigure moved, MeasureProduceCeiling(load));
  return CeilingFiguresOf("ceiling produce", moved, batch_bytes, shape);
}

absl::StatusOr<Figures> CeilingRun::ProducePaced(const env::Clock* clock,
                                                 int64_t records, double rate,
                                                 const RecordShape& shape) {
  const int64_t record_bytes = std::llround(BatchBytesPerRecord(shape));
  ASSIGN_OR_RETURN(Figures figures,
                   MeasurePacedCeiling(clock,
                                       {.target = process_->target(),
                                        .message_bytes = options_.message_bytes,
                                        .window_bytes = options_.window_bytes,
                                        .total_bytes = records * record_bytes},
                                       record_bytes, rate));
  figures.bytes = figures.records * shape.bytes;
  return figures;
}

absl::StatusOr<Figures> CeilingRun::Fetch(int64_t records,
                                          const RecordShape& shape) {
  CeilingLoad load;
  load.target = process_->target();
  load.message_bytes = options_.message_bytes;
  load.window_bytes = options_.window_bytes;
  ASSIGN_OR_RETURN(const CeilingFigure moved, MeasureFetchCeiling(load));
  return CeilingFiguresOf("ceiling consume", moved, BatchBytesPerRecord(shape),
                          shape);
}

absl::StatusOr<Figures> CeilingRun::RoundTrip(int64_t count, int64_t bytes) {
  CeilingLoad load;
  load.target = process_->target();
  load.message_bytes = bytes;
  Figures figures;
  figures.work = "ceiling round trip";
  ASSIGN_OR_RETURN(figures.latency_ns, MeasureRoundTrip(load, count));
  figures.records = static_cast<int64_t>(figures.latency_ns.count());
  figures.bytes = figures.records * bytes;
  figures.elapsed = absl::Nanoseconds(figures.latency_ns.sum());
  return figures;
}

}  // namespace barnabas::cli
