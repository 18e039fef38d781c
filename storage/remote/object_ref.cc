#include "storage/remote/object_ref.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "storage/env/credentials/scram.h"
#include "storage/remote/fields.h"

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

std::optional<ObjectRef> ObjectRef::Decode(std::string_view bytes) {
  FieldReader reader(bytes);
  ObjectRef ref{{LogIndex(reader.Take<int64_t>()), reader.Take<uint64_t>()},
                reader.Take<int32_t>(),
                reader.Take<int32_t>()};
  reader.TakeBytes(ref.hash.size()).copy(ref.hash.data(), ref.hash.size());
  reader.Require(ref.index_size > 0 && ref.index_size <= kIndexBytesMax &&
                 ref.index_size <= ref.size && ref.size <= kObjectBytesMax);
  return reader.IsComplete() ? std::optional(ref) : std::nullopt;
}

std::string ObjectRef::Encode() const {
  std::string bytes;
  PutFields(&bytes, upload.stamp.value(), upload.attempt, size, index_size);
  return bytes.append(hash.data(), hash.size());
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

absl::Status WrongDownload(const std::string& name, bool exists) {
  return DamagedObject(absl::StrCat("the object ", name,
                                    exists ? " is damaged" : " is missing",
                                    " in the store"));
}

}  // namespace barnabas::remote
