#include "storage/object/folder_store.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::object {
namespace {

constexpr char kIncoming[] = ".incoming";
constexpr int kPublishAttempts = 8;

absl::Status UnlessAbsent(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

// DISK_FULL and the like would blame the disk of the logs.
absl::Status AsStoreError(const absl::Status& status) {
  if (status.ok()) return status;
  return MakeError(ErrorCode::kRemoteUnavailable, AsStd(status.message()),
                   "check that the folder of remote.url is mounted, is "
                   "writable and has space");
}

template <typename T>
absl::StatusOr<T> AsStoreError(absl::StatusOr<T> result) {
  if (result.ok()) return result;
  return AsStoreError(result.status());
}

// Write names its temporary files with two numbers.
bool IsIncomingName(std::string_view name) {
  return name.find_first_not_of("0123456789-") == std::string_view::npos &&
         std::count(name.begin(), name.end(), '-') == 1;
}

absl::Status WriteSynced(env::File* file, std::string_view bytes) {
  RETURN_IF_ERROR(file->MakePrivate());
  RETURN_IF_ERROR(file->WriteAt(0, {&bytes, 1}));
  RETURN_IF_ERROR(file->WriteBack());
  return file->Sync();
}

}  // namespace

template <typename Result, typename Work>
void FolderStore::Run(const std::string& name, std::function<void(Result)> done,
                      Work work) {
  auto checked = [this, name, work = std::move(work)]() -> Result {
    RETURN_IF_ERROR(CheckMounted(name));
    Result result = work();
    RETURN_IF_ERROR(CheckMounted(name));
    return result;
  };
  if (options_.workers->Run([done, checked = std::move(checked)] {
        done(AsStoreError(checked()));
      }))
    return;
  done(MakeError(ErrorCode::kOverloaded,
                 absl::StrCat("too many calls wait for ", options_.path),
                 "try again"));
}

absl::Status FolderStore::CheckMounted(const std::string& name) const {
  if (name == kIdentityName || options_.files->Exists(PathOf(kIdentityName)) ||
      options_.files->IsDirectory(PathOf(kClaimsFolder)))
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kRemoteUnavailable,
      absl::StrCat(options_.path, " is not a store: it lacks the file ",
                   kIdentityName));
}

void FolderStore::Put(const std::string& name, std::string bytes, Done done) {
  if (!IsObjectName(name)) return done(CheckObjectName(name));
  Run(name, std::move(done),
      [this, name, bytes = std::move(bytes)] { return Write(name, bytes); });
}

void FolderStore::Get(const std::string& name, ByteRange range,
                      Downloaded done) {
  if (!IsObjectName(name)) return done(CheckObjectName(name));
  Run(name, std::move(done), [this, name, range] { return Read(name, range); });
}

void FolderStore::List(const std::string& folder, const std::string& token,
                       Listed done) {
  if (!folder.empty() && !IsObjectName(folder))
    return done(CheckObjectName(folder));
  Run("", std::move(done), [this, folder, token]() -> absl::StatusOr<Listing> {
    Listing listing;
    if (options_.files->Exists(PathOf(folder)) && !folder.empty() &&
        !options_.files->IsDirectory(PathOf(folder)))
      return listing;
    RETURN_IF_ERROR(
        Collect(folder.empty() ? "" : folder + "/", token, &listing));
    return listing;
  });
}

void FolderStore::Delete(const std::string& name, Done done) {
  if (!IsObjectName(name)) return done(CheckObjectName(name));
  Run(name, std::move(done), [this, name] { return Remove(name); });
}

absl::Status FolderStore::Write(const std::string& name,
                                std::string_view bytes) {
  env::FileSystem& files = *options_.files;
  if (name == kIdentityName) {
    RETURN_IF_ERROR(files.CreateDirectory(options_.path));
    const size_t slash = options_.path.rfind('/');
    RETURN_IF_ERROR(files.SyncDirectory(
        slash == std::string::npos
            ? "."
            : options_.path.substr(0, std::max<size_t>(slash, 1))));
    // Only its existence counts, and the file may be that of a user or a node.
    if (files.Exists(PathOf(name))) return files.SyncDirectory(options_.path);
  }
  RETURN_IF_ERROR(files.CreateDirectory(PathOf(kIncoming)));
  const int64_t hour = absl::ToInt64Hours(options_.clock->Monotonic());
  if (cleaned_hour_.exchange(hour) != hour) RETURN_IF_ERROR(RemoveLeftovers());
  const std::string incoming =
      absl::StrCat(PathOf(kIncoming), "/", options_.seed, "-", ++writes_);
  ASSIGN_OR_RETURN(auto file, files.Open(incoming, env::OpenMode::kCreateNew));
  absl::Status status = WriteSynced(file.get(), bytes);
  file.reset();
  if (status.ok()) {
    // A Delete may remove a new directory while it is still empty.
    for (int attempt = 0; attempt < kPublishAttempts; ++attempt) {
      status = Publish(incoming, name);
      if (!absl::IsNotFound(status)) break;
    }
  }
  // If this fails too, RemoveLeftovers removes the file later.
  if (!status.ok()) files.RemoveFile(incoming).IgnoreError();
  return status;
}

absl::Status FolderStore::Publish(const std::string& incoming,
                                  const std::string& name) {
  std::vector<std::string> folders = {options_.path};
  for (size_t end = name.find('/'); end != std::string::npos;
       end = name.find('/', end + 1)) {
    folders.push_back(PathOf(name.substr(0, end)));
    RETURN_IF_ERROR(options_.files->CreateDirectory(folders.back()));
  }
  RETURN_IF_ERROR(options_.files->Rename(incoming, PathOf(name)));
  // Another process may have created a directory without having synced it yet.
  for (const std::string& folder : folders)
    RETURN_IF_ERROR(options_.files->SyncDirectory(folder));
  return absl::OkStatus();
}

Download FolderStore::Read(const std::string& name, ByteRange range) {
  const auto file = options_.files->Open(PathOf(name), env::OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return std::nullopt;
  RETURN_IF_ERROR(file.status());
  ASSIGN_OR_RETURN(const int64_t size, (*file)->Size());
  std::string bytes(std::clamp<int64_t>(size - range.position, 0, range.size),
                    '\0');
  ASSIGN_OR_RETURN(const size_t got,
                   (*file)->ReadAt(range.position, bytes.size(), bytes.data()));
  bytes.resize(got);
  return bytes;
}

// It visits the directories in the order of their paths. The token is the first
// directory of the next page, so a large directory is read only once.
absl::Status FolderStore::Collect(const std::string& folder,
                                  const std::string& from, Listing* listing) {
  if (listing->objects.size() >= kPageObjects) {
    listing->next = folder;
    return absl::OkStatus();
  }
  std::string path = PathOf(folder);
  path.pop_back();
  const auto names = options_.files->List(path);
  if (!names.ok()) return UnlessAbsent(names.status());
  std::vector<std::string> inner;
  for (const std::string& each : *names) {
    const std::string name = folder + each;
    const std::string below = name + "/";
    if (!IsObjectName(name) || (below < from && !from.starts_with(below)))
      continue;
    if (options_.files->IsDirectory(PathOf(name))) {
      inner.push_back(below);
    } else if (folder >= from) {
      const auto file =
          options_.files->Open(PathOf(name), env::OpenMode::kRead);
      const auto size = file.ok() ? (*file)->Size() : file.status();
      RETURN_IF_ERROR(UnlessAbsent(size.status()));
      if (size.ok()) listing->objects.push_back({name, *size});
    }
  }
  std::sort(inner.begin(), inner.end());
  for (const std::string& each : inner) {
    if (listing->next.empty()) RETURN_IF_ERROR(Collect(each, from, listing));
  }
  return absl::OkStatus();
}

absl::Status FolderStore::RemoveLeftovers() {
  const auto names = options_.files->List(PathOf(kIncoming));
  if (!names.ok()) return UnlessAbsent(names.status());
  const int64_t oldest_ms =
      absl::ToUnixMillis(options_.clock->Wall() - kIncomingAgeMax);
  for (const std::string& name : *names) {
    if (!IsIncomingName(name)) continue;
    const std::string path = absl::StrCat(PathOf(kIncoming), "/", name);
    const auto file = options_.files->Open(path, env::OpenMode::kRead);
    const auto written_ms = file.ok() ? (*file)->ModifiedMs() : file.status();
    RETURN_IF_ERROR(UnlessAbsent(written_ms.status()));
    if (written_ms.ok() && *written_ms < oldest_ms)
      RETURN_IF_ERROR(UnlessAbsent(options_.files->RemoveFile(path)));
  }
  return absl::OkStatus();
}

// It does not sync. An object that returns after a crash is listed again.
absl::Status FolderStore::Remove(std::string name) {
  RETURN_IF_ERROR(UnlessAbsent(options_.files->RemoveFile(PathOf(name))));
  for (size_t end = name.rfind('/'); end != std::string::npos;
       end = name.rfind('/')) {
    name.resize(end);
    // This fails as long as the directory has other objects.
    if (!options_.files->RemoveDirectory(PathOf(name)).ok()) break;
  }
  return absl::OkStatus();
}

}  // namespace barnabas::object
