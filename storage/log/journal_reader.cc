#include "storage/log/journal_reader.h"

#include <algorithm>
#include <cstdint>
#include <memory>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"

namespace barnabas::log {
namespace {

constexpr char kSaltKey[] = "salt";

class RoundReader {
 public:
  RoundReader(const env::File& file, const JournalHeader& header)
      : file_(file), header_(header) {}

  // Reads the round at `position` if it is intact and its number is at least
  // `number_min`. Returns its number.
  absl::StatusOr<std::optional<int64_t>> Read(int64_t position,
                                              int64_t number_min) {
    const int64_t at = header_.shape.InFile(position);
    RETURN_IF_ERROR(Fill(at, kRoundHeaderBytes));
    const std::optional<RoundHeader> round = RoundHeader::Decode(bytes_);
    if (!round.has_value()) return std::nullopt;
    const size_t size =
        kRoundHeaderBytes + static_cast<size_t>(round->entry_bytes);
    if (round->salt != header_.salt || round->number < number_min ||
        size > static_cast<size_t>(header_.shape.round_bytes_max)) {
      return std::nullopt;
    }
    RETURN_IF_ERROR(Fill(at, size));
    if (bytes_.size() < size || !RoundHeader::IsIntact(bytes_)) {
      return std::nullopt;
    }
    return round->number;
  }

  // Reads the round at `place` or, if it is invalid, a later one.
  absl::StatusOr<std::optional<JournalPlace>> Find(const JournalPlace& place) {
    const JournalShape& shape = header_.shape;
    const int64_t end =
        place.position + std::min(2 * shape.round_bytes_max, shape.ring_bytes);
    for (int64_t at = place.position; at < end; at += shape.block_bytes) {
      ASSIGN_OR_RETURN(const std::optional<int64_t> number,
                       Read(at, place.round));
      if (number.has_value()) return JournalPlace{at, *number};
    }
    return std::nullopt;
  }

  std::string_view round() const { return bytes_; }

 private:
  absl::Status Fill(int64_t at, size_t size) {
    bytes_.resize(size);
    ASSIGN_OR_RETURN(const size_t got, file_.ReadAt(at, size, bytes_.data()));
    bytes_.resize(got);
    return absl::OkStatus();
  }

  const env::File& file_;
  const JournalHeader header_;
  std::string bytes_;
};

// Returns false if `entries` are not a sequence of whole entries.
bool VisitEntries(std::string_view entries, JournalVisitor visit) {
  while (entries.size() > kJournalEntryBytes) {
    const std::string_view rest = entries.substr(kJournalEntryBytes);
    const std::optional<record::BatchHeader> header =
        record::BatchHeader::Parse(rest);
    if (!header.has_value() ||
        header->SizeBytes() < static_cast<int64_t>(record::kBatchHeaderBytes) ||
        header->SizeBytes() > std::ssize(rest)) {
      return false;
    }
    const auto size = static_cast<size_t>(header->SizeBytes());
    visit(JournalEntry::Decode(entries.data()), *header, rest.substr(0, size));
    entries = rest.substr(size);
  }
  return entries.empty();
}

}  // namespace

absl::StatusOr<std::optional<JournalHeader>> ReadJournalHeader(
    const env::File& file) {
  std::optional<JournalHeader> best;
  for (const int64_t at : {int64_t{0}, kJournalSlotDistance}) {
    char bytes[kJournalHeaderBytes];
    ASSIGN_OR_RETURN(const size_t got, file.ReadAt(at, sizeof(bytes), bytes));
    const std::optional<JournalHeader> header =
        JournalHeader::Decode(std::string_view(bytes, got));
    if (header.has_value() &&
        (!best || header->generation > best->generation)) {
      best = header;
    }
  }
  return best;
}

absl::StatusOr<std::optional<uint64_t>> ReadJournalSalt(
    env::FileSystem* files, const std::string& directory) {
  const std::string path = JoinPath(directory, kJournalSaltFileName);
  ASSIGN_OR_RETURN(const std::optional<std::string> text,
                   ReadSmallFile(files, path));
  const absl::StatusOr<KeyValues> lines = OpenText(text.value_or(""), path);
  uint64_t salt = 0;
  if (!lines.ok() ||
      !absl::SimpleAtoi(ValueOf(*lines, kSaltKey).value_or(""), &salt)) {
    return std::nullopt;
  }
  return salt;
}

absl::Status WriteJournalSalt(env::FileSystem* files,
                              const std::string& directory, uint64_t salt) {
  return ReplaceFile(files, directory, kJournalSaltFileName,
                     SealText({{kSaltKey, absl::StrCat(salt)}}));
}

absl::StatusOr<std::string> ReadJournal(env::FileSystem* files,
                                        const std::string& directory,
                                        JournalVisitor visit) {
  const std::string path = JoinPath(directory, kJournalFileName);
  if (!files->Exists(path)) return absl::StrCat(path, " is missing");
  ASSIGN_OR_RETURN(const std::optional<uint64_t> salt,
                   ReadJournalSalt(files, directory));
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   files->Open(path, env::OpenMode::kRead));
  ASSIGN_OR_RETURN(const std::optional<JournalHeader> header,
                   ReadJournalHeader(*file));
  if (!header.has_value()) {
    return absl::StrCat(path, " at position 0: neither header is valid");
  }
  RoundReader reader(*file, *header);
  if (salt.has_value() && salt != header->salt) {
    ASSIGN_OR_RETURN(const std::optional<JournalPlace> round,
                     reader.Find(header->first));
    // The broker ended between its writes of the headers and of the salt.
    if (salt == header->previous_salt && header->first.position == 0 &&
        !round.has_value()) {
      return "";
    }
    return absl::StrCat(path, " belongs to another start or another broker");
  }
  // Trimmed rounds were synced too.
  int64_t synced_bytes =
      2 * kJournalSlotDistance +
      std::min(header->first.position, header->shape.ring_bytes);
  std::string damage;
  JournalPlace next = header->first;
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<JournalPlace> found,
                     reader.Find(next));
    if (!found.has_value()) break;
    synced_bytes =
        std::max(synced_bytes, RoundHeader::Decode(reader.round())->file_bytes);
    const bool follows = found->round == next.round;
    const bool whole =
        VisitEntries(reader.round().substr(kRoundHeaderBytes), visit);
    if ((!follows || !whole) && damage.empty()) {
      damage = absl::StrCat(path, " at position ",
                            header->shape.InFile(next.position), ": round ",
                            next.round, " is damaged, although it was synced");
    }
    next = {header->shape.After(found->position, std::ssize(reader.round())),
            found->round + 1};
  }
  ASSIGN_OR_RETURN(const int64_t size, file->Size());
  if (!damage.empty() || size >= synced_bytes) return damage;
  return absl::StrCat(path, " has ", size, " bytes, although ", synced_bytes,
                      " were synced");
}

}  // namespace barnabas::log
