// Makes the calls of a real ObjectStore, for tests and benchmarks in Python.
//
//   store_driver FOLDER
//   store_driver URL ENDPOINT REGION CREDENTIALS CA_FILE PATIENCE_S
//                PROXY ADDRESSING SSE SSE_KMS_KEY_ID
//
// Each line of stdin is a command. Its answer is one line that begins with "ok"
// or "error".
//
//   put NAME FILE   get NAME POSITION SIZE FILE   list [FOLDER]   delete NAME
//   fill FOLDER MIB  writes a log
//   upload           uploads and checks the rest of that log
//   read CACHE_MIB   reads all of it from the store, with a new cache
//   download         gets its chunks in parallel, without any check
#include <unistd.h>

#include <csignal>
#include <deque>
#include <fstream>
#include <functional>
#include <future>
#include <iostream>
#include <iterator>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/lock_checks.h"
#include "storage/env/posix_file.h"
#include "storage/env/random.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/thread_pool.h"
#include "storage/object/folder_store.h"
#include "storage/object/s3_store.h"
#include "storage/record/crc32c.h"
#include "storage/remote/remote_reader.h"
#include "storage/remote/uploads.h"
#include "tests/support/batches.h"

namespace barnabas::object {
namespace {

using Answer = absl::StatusOr<std::string>;

template <typename Result, typename Object, typename Method,
          typename... Arguments>
std::future<Result> Begin(Object& object, Method method,
                          const Arguments&... arguments) {
  const auto promise = std::make_shared<std::promise<Result>>();
  std::invoke(method, object, arguments..., [promise](Result result) {
    promise->set_value(std::move(result));
  });
  return promise->get_future();
}

class Driver {
 public:
  ~Driver() {
    loop_.Stop();
    workers_.Stop();
    http_.reset();
  }

  absl::Status Open(const std::vector<std::string>& words) {
    if (words.size() == 1) {
      store_ = std::make_unique<FolderStore>(FolderStore::Options{
          words[0], &files_, &workers_, &clock_, env::RandomSeed()});
      return absl::OkStatus();
    }
    if (words.size() != 10)
      return absl::InvalidArgumentError("see the usage in the source");
    ASSIGN_OR_RETURN(
        const auto address,
        BucketAddress::Parse(words[0], words[1], words[2], words[7]));
    ASSIGN_OR_RETURN(const auto proxy, ParseProxy(words[6]));
    ASSIGN_OR_RETURN(const auto encryption,
                     EncryptionHeaders(words[8], words[9]));
    ASSIGN_OR_RETURN(
        http_,
        StartHttpClient({words[4], absl::Seconds(std::stoi(words[5])), proxy}));
    KeySourceOptions source{words[3], address.region, {},
                            &files_,  http_.get(),    &loop_};
    for (char** each = environ; *each != nullptr; ++each) {
      const std::string text = *each;
      source.environment[text.substr(0, text.find('='))] =
          text.substr(text.find('=') + 1);
    }
    ASSIGN_OR_RETURN(const KeySource keys, MakeKeySource(source));
    store_ = std::make_unique<S3Store>(S3Store::Options{
        address, keys, http_.get(), &loop_, env::RandomSeed(), encryption});
    return absl::OkStatus();
  }

  Answer Run(const std::string& line) {
    std::istringstream stream(line);
    std::vector<std::string> words{std::istream_iterator<std::string>(stream),
                                   {}};
    words.resize(5);
    if (words[0] == "put") {
      std::ostringstream bytes;
      bytes << std::ifstream(words[2]).rdbuf();
      RETURN_IF_ERROR(
          Begin<absl::Status>(*store_, &ObjectStore::Put, words[1], bytes.str())
              .get());
      return "";
    }
    if (words[0] == "get") {
      ASSIGN_OR_RETURN(
          const auto bytes,
          Get(words[1], {std::stol(words[2]), std::stol(words[3])}).get());
      std::ofstream(words[4]) << bytes.value_or("");
      return bytes.has_value() ? "found" : "absent";
    }
    if (words[0] == "delete") {
      RETURN_IF_ERROR(
          Begin<absl::Status>(*store_, &ObjectStore::Delete, words[1]).get());
      return "";
    }
    if (words[0] == "list") return List(words[1]);
    if (words[0] == "fill") return Fill(words[1], std::stol(words[2]) * kMiB);
    if (words[0] == "upload") return Upload();
    if (words[0] == "read") return Read(std::stol(words[1]) * kMiB);
    if (words[0] == "download") return DownloadChunks();
    return absl::InvalidArgumentError("unknown command");
  }

 private:
  std::future<Download> Get(const std::string& name, ByteRange range) {
    return Begin<Download>(*store_, &ObjectStore::Get, name, range);
  }

  Answer List(const std::string& folder) {
    std::string text;
    Listing page;
    do {
      ASSIGN_OR_RETURN(page, Begin<absl::StatusOr<Listing>>(
                                 *store_, &ObjectStore::List, folder, page.next)
                                 .get());
      for (const auto& [name, size, archived] : page.objects)
        absl::StrAppend(&text, name, ":", size, archived ? ":archived " : " ");
    } while (!page.next.empty());
    return text;
  }

  // Like Read, it returns the end offset and the checksum of all batches.
  Answer Fill(const std::string& folder, int64_t bytes) {
    RETURN_IF_ERROR(files_.CreateDirectory(folder));
    ASSIGN_OR_RETURN(auto log, log::PartitionLog::Open({.files = &files_,
                                                        .clock = &clock_,
                                                        .directory = folder}));
    const std::string model = support::SimpleBatch(2000);
    uint32_t crc = 0;
    while (log->facts().size_bytes < bytes) {
      const std::string batch =
          support::Stored(model, log->facts().log_end, LeaderEpoch(0));
      const std::string_view slice = batch;
      RETURN_IF_ERROR(
          log->AppendAsFollower({support::HeaderOf(batch), {&slice, 1}}));
      crc = record::ExtendCrc32c(crc, batch);
    }
    view_.high_watermark = log->facts().log_end;
    view_.log = std::move(log);
    return absl::StrCat(view_.high_watermark.value(), " ", crc);
  }

  Answer Upload() {
    using remote::Uploads;
    using Result = absl::StatusOr<Uploads::Outcome>;
    Uploads uploads({store_.get(), &workers_, &clock_});
    const auto write = [this](Uploads& self, const Uploads::Done& done) {
      self.Write(view_, env::RandomSeed(), done);
    };
    while (view_.manifest->end < view_.high_watermark) {
      ASSIGN_OR_RETURN(const auto written, Begin<Result>(uploads, write).get());
      ASSIGN_OR_RETURN(
          const auto checked,
          Begin<Result>(uploads, &Uploads::Check, view_, written.proposal)
              .get());
      view_.manifest = checked.manifest;
      view_.manifest_ref = checked.proposal.manifest;
    }
    return absl::StrCat(view_.manifest->chunks.size());
  }

  Answer Read(int64_t cache_bytes) {
    using remote::RemoteReader;
    RemoteReader& reader =
        readers_.emplace_back(&caches_.emplace_back(remote::BlockCache::Options{
                                  store_.get(), cache_bytes}),
                              &workers_);
    ASSIGN_OR_RETURN(auto loaded,
                     Begin<absl::StatusOr<remote::Manifest>>(
                         reader, &RemoteReader::LoadManifest,
                         view_.manifest->key, view_.manifest_ref.value())
                         .get());
    const auto manifest =
        std::make_shared<const remote::Manifest>(std::move(loaded));
    RemoteReader::Request request{Offset(0), 2 * kMiB,
                                  RemoteReader::kBlocksAheadMax};
    uint32_t crc = 0;
    while (request.from < manifest->end) {
      ASSIGN_OR_RETURN(const auto read,
                       Begin<absl::StatusOr<RemoteReader::Batches>>(
                           reader, &RemoteReader::Read, manifest, request)
                           .get());
      crc = record::ExtendCrc32c(crc, read.bytes);
      request.from = read.next_offset;
    }
    return absl::StrCat(request.from.value(), " ", crc);
  }

  // As AWS's command line does by default, it has ten ranges of 8 MiB in
  // flight.
  Answer DownloadChunks() {
    std::deque<std::future<Download>> running;
    for (const remote::ManifestEntry& chunk : view_.manifest->chunks) {
      for (int64_t position = 0; position < chunk.object.size;
           position += 8 * kMiB) {
        running.push_back(Get(chunk.object.NameIn(view_.manifest->key),
                              {position, 8 * kMiB}));
        if (running.size() < 10) continue;
        RETURN_IF_ERROR(running.front().get().status());
        running.pop_front();
      }
    }
    for (auto& each : running) RETURN_IF_ERROR(each.get().status());
    return "";
  }

  env::SystemClock clock_;
  env::PosixFileSystem files_;
  env::ThreadEventLoop loop_{{.clock = &clock_}};
  env::ThreadPool workers_{{.threads = 4}};
  std::unique_ptr<HttpClient> http_;
  std::unique_ptr<ObjectStore> store_;

  remote::ReplicaView view_{.manifest = std::make_shared<remote::Manifest>()};
  // They stay, because downloads may outlive a read.
  std::deque<remote::BlockCache> caches_;
  std::deque<remote::RemoteReader> readers_;
};

}  // namespace
}  // namespace barnabas::object

int main(int argc, char** argv) {
  barnabas::env::StopLockChecks();
  std::signal(SIGPIPE, SIG_IGN);
  barnabas::object::Driver driver;
  const absl::Status opened = driver.Open({argv + 1, argv + argc});
  for (std::string line; std::getline(std::cin, line);) {
    const auto answer = opened.ok() ? driver.Run(line) : opened;
    if (answer.ok()) {
      std::cout << "ok " << *answer << std::endl;
    } else {
      std::cout << "error " << answer.status().message() << "; "
                << barnabas::HintOf(answer.status()) << std::endl;
    }
  }
}
