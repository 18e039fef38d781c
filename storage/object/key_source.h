// KeySource: obtains the access key of a bucket from one named source.
//
// README.md lists the sources. No other source is tried if that one fails. A
// source runs on `loop`, and reads its small files there. Errors never contain
// a secret.
#ifndef BARNABAS_STORAGE_OBJECT_KEY_SOURCE_H_
#define BARNABAS_STORAGE_OBJECT_KEY_SOURCE_H_

#include <functional>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "storage/env/event_loop.h"
#include "storage/env/file.h"
#include "storage/object/http_client.h"
#include "storage/object/signature.h"

namespace barnabas::object {

using KeyFound = std::function<void(const absl::StatusOr<AccessKey>&)>;
// Each call reads the source again. The callback runs on the loop.
using KeySource = std::function<void(const KeyFound&)>;

struct KeySourceOptions {
  // "file:PATH", "environment", "web_identity", "container" or "instance".
  std::string name;
  std::string region;
  // The variables of the process.
  std::map<std::string, std::string> environment;

  env::FileSystem* files = nullptr;
  HttpClient* http = nullptr;
  env::EventLoop* loop = nullptr;
};

// Returns INVALID_NODE_FILE for an unknown source, or if it lacks a variable.
absl::StatusOr<KeySource> MakeKeySource(const KeySourceOptions& options);

}  // namespace barnabas::object

#endif  // BARNABAS_STORAGE_OBJECT_KEY_SOURCE_H_
