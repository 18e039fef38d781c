#include "storage/remote/object_ref.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::remote {

ObjectRef ObjectRef::Of(UploadId upload, std::string_view bytes,
                        size_t index_position) {
  const std::string_view index = bytes.substr(index_position);
  ObjectRef ref{upload, static_cast<int32_t>(bytes.size()),
                static_cast<int32_t>(index.size())};
  credentials::Digest(credentials::Hash::kSha256, index)
      .copy(ref.hash.data(), ref.hash.size());
  return ref;
}

std::string ObjectRef::NameIn(const TopicPartition& key) const {
  return absl::StrCat(key.topic.ToString(), "/", key.partition.value(), "/",
                      absl::Dec(upload.stamp.value(), absl::kZeroPad20), "-",
                      absl::Hex(upload.attempt, absl::kZeroPad16), "-",
                      absl::BytesToHexString({hash.data(), hash.size()}));
}

bool ObjectRef::HasIndex(std::string_view index) const {
  return Of(upload, index).hash == hash;
}

absl::Status DamagedObject(std::string_view cause) {
  return MakeError(ErrorCode::kCorruptRecord, cause,
                   "restore the object from a copy, and check that no "
                   "lifecycle rule or other program changes the store");
}

}  // namespace barnabas::remote
