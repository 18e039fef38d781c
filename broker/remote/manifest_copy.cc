#include "broker/remote/manifest_copy.h"

#include <glog/logging.h>

#include <algorithm>

#include "storage/log/checkpoint_file.h"

namespace barnabas::broker {

using remote::kManifestFileNames;

std::string ManifestCopy::Directory() const {
  return context_->data_dir + "/" + partition_->key().ToString();
}

ManifestCopy::Shared ManifestCopy::Find(const std::string& ref) const {
  if (ref == current_.ref) return current_.manifest;
  return ref == expected_.ref ? expected_.manifest : nullptr;
}

ManifestCopy::Shared ManifestCopy::Refresh(const image::ClusterImage& image) {
  const TopicPartition& key = partition_->key();
  const std::string& ref = image.RemoteOf(key).manifest();
  if (ref != current_.ref && (ref.empty() || ref == expected_.ref)) {
    current_ = ref.empty() ? Known() : expected_;
    Publish(absl::OkStatus());
  }
  if (ref.empty())
    return std::make_shared<remote::Manifest>(remote::Manifest{key});
  Save();
  if (ref == current_.ref) return current_.manifest;
  if (!load_.TryBegin()) return nullptr;
  const image::PartitionState& state = *image.FindPartition(key);
  std::vector<BrokerId> peers = state.replicas;
  std::erase(peers, context_->self);
  std::stable_partition(peers.begin(), peers.end(),
                        [&](BrokerId id) { return id != state.leader; });
  const auto next = context_->On([self = shared_from_this(), ref, peers](
                                     size_t file, const std::string& bytes) {
    if (!bytes.empty()) self->saved_.at(file) = ref;
    self->OnBytes(ref, bytes, peers);
  });
  // A file that cannot be read is replaced from the next source.
  context_->RunOnWorker([files = context_->files, directory = Directory(),
                         object = remote::ObjectRef::Decode(ref), next] {
    for (size_t i = 0; i < std::size(kManifestFileNames); ++i) {
      const std::string bytes =
          log::ReadSmallFile(files, directory + "/" + kManifestFileNames[i])
              .value_or(std::nullopt)
              .value_or("");
      if (object.has_value() && object->HasIndex(bytes)) return next(i, bytes);
    }
    next(size_t{0}, std::string());
  });
  return nullptr;
}

void ManifestCopy::OnBytes(const std::string& ref, const std::string& bytes,
                           std::vector<BrokerId> peers) {
  const auto object = remote::ObjectRef::Decode(ref);
  if (!object.has_value())
    return OnLoaded(
        ref, remote::DamagedObject("the reference to a manifest is invalid"));
  if (object->HasIndex(bytes))
    return OnLoaded(ref, remote::DecodeManifest(bytes));
  const auto self = shared_from_this();
  if (peers.empty()) {
    return context_->archive().reader().LoadManifest(
        partition_->key(), *object,
        context_->On(std::bind_front(&ManifestCopy::OnLoaded, self, ref)));
  }
  RemoteCall call;
  call.set_partition(partition_->key().ToString());
  call.set_manifest(ref);
  const BrokerId peer = peers.back();
  peers.pop_back();
  context_->Call(
      peer, call, 0, [=](const absl::StatusOr<RemoteAnswer>& answer) {
        self->OnBytes(ref, answer.ok() ? answer->manifest() : "", peers);
      });
}

void ManifestCopy::OnLoaded(const std::string& ref,
                            absl::StatusOr<remote::Manifest> manifest) {
  load_.End(manifest.status());
  const image::ClusterImage image = context_->image();
  const std::string& committed = image.RemoteOf(partition_->key()).manifest();
  if (committed == current_.ref || committed.empty()) return;
  if (manifest.ok())
    current_ = {ref, std::make_shared<remote::Manifest>(std::move(*manifest))};
  Publish(manifest.status());
}

void ManifestCopy::Publish(const absl::Status& error) {
  partition_->tier().Set(
      {current_.manifest, &context_->archive().reader(), error});
}

void ManifestCopy::Save() {
  const auto is_saved = [this](const Known& each) {
    return each.manifest == nullptr || each.ref == saved_[0] ||
           each.ref == saved_[1];
  };
  const Known& known = is_saved(current_) ? expected_ : current_;
  const Known& other = is_saved(current_) ? current_ : expected_;
  if (is_saved(known) || !partition_->Log().ok() || !save_.TryBegin()) return;
  const size_t file =
      other.manifest != nullptr && saved_[0] == other.ref ? 1 : 0;
  saved_[file] = known.ref;
  const auto done = context_->On(
      [this, self = shared_from_this(), file](const absl::Status& saved) {
        save_.End(saved);
        if (!saved.ok()) saved_.at(file).clear();
        LOG_IF(WARNING, save_.failures() == 1 && partition_->Log().ok())
            << "The manifest of partition " << partition_->key()
            << " cannot be saved; the broker tries again: " << saved.message();
      });
  context_->RunOnWorker([files = context_->files, directory = Directory(),
                         manifest = known.manifest, file, done] {
    done(log::ReplaceFileIfDifferent(files, directory, kManifestFileNames[file],
                                     remote::EncodeManifest(*manifest)));
  });
}

const remote::ManifestEntries& ManifestCopy::FirstPage() {
  const bool paged =
      current_.manifest != nullptr && !current_.manifest->pages.empty();
  const remote::ObjectRef first =
      paged ? current_.manifest->pages.front().object : remote::ObjectRef();
  if (std::exchange(page_ref_, first) == first) return page_;
  page_.clear();
  if (!paged) return page_;
  context_->archive().reader().LoadPage(
      partition_->key(), first,
      context_->On([self = shared_from_this(), first](
                       const absl::StatusOr<remote::ManifestEntries>& page) {
        if (self->page_ref_ != first) return;
        // After an error, the next call tries again.
        if (!page.ok()) self->page_ref_ = {};
        self->page_ = page.value_or(remote::ManifestEntries());
      }));
  return page_;
}

}  // namespace barnabas::broker
