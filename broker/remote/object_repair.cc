#include "broker/remote/object_repair.h"

#include <glog/logging.h>

#include <algorithm>
#include <deque>
#include <functional>

#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// A listing does not show that a failed attempt has left wrong bytes.
constexpr int kRepairAttempts = 3;

class ObjectRepair : public std::enable_shared_from_this<ObjectRepair> {
 public:
  ObjectRepair(RemoteContext* context, remote::ReplicaView view,
               std::set<std::string> damaged, archive::Done done)
      : context_(context),
        view_(std::move(view)),
        damaged_(std::move(damaged)),
        done_(std::move(done)) {}

  void Begin() {
    if (!view_.manifest_ref.has_value()) return done_(absl::OkStatus());
    const std::string name = view_.manifest_ref->NameIn(manifest_.key);
    context_->archive().List(
        name.substr(0, name.rfind('/')),
        [this](const object::ListedObject& each) {
          present_[each.name] = each.size;
        },
        [self = shared_from_this()](const absl::Status& listed) {
          listed.ok() ? self->FindLost(0, self->manifest_.start)
                      : self->done_(listed);
        });
  }

 private:
  struct Lost {
    remote::ObjectRef ref;
    OffsetRange offsets = {};
    int attempts = 0;
    bool confirmed = false;
  };

  bool IsListed(const remote::ObjectRef& ref) const {
    const auto found = present_.find(ref.NameIn(manifest_.key));
    return found != present_.end() && found->second == ref.size;
  }
  bool IsLost(const remote::ObjectRef& ref) const {
    return !IsListed(ref) || damaged_.contains(ref.NameIn(manifest_.key));
  }

  void NoteLost(const remote::ManifestEntries& chunks, Offset begin) {
    const Offset first =
        std::max(manifest_.start, view_.log->facts().log_start);
    for (const remote::ManifestEntry& each : chunks) {
      if (begin >= first && each.end > begin && IsLost(each.object))
        lost_.push_back({each.object, {begin, each.end}});
      begin = each.end;
    }
  }

  void FindLost(size_t page, Offset begin) {
    if (page == manifest_.pages.size()) {
      NoteLost(manifest_.chunks, begin);
      if (IsLost(*view_.manifest_ref)) lost_.push_back({*view_.manifest_ref});
      return Continue();
    }
    context_->archive().reader().LoadPage(
        manifest_.key, manifest_.pages[page].object,
        context_->On(
            [=, self = shared_from_this()](
                const absl::StatusOr<remote::ManifestEntries>& chunks) {
              self->status_.Update(chunks.status());
              if (chunks.ok()) self->NoteLost(*chunks, begin);
              self->FindLost(page + 1, self->manifest_.pages[page].end);
            }));
  }

  void Continue() {
    const auto self = shared_from_this();
    if (lost_.empty() || !context_->MayWrite()) return done_(status_);
    // Another replica may have repaired it.
    if (const Lost& lost = lost_.front(); !lost.confirmed && IsListed(lost.ref))
      return context_->archive().CheckObject(
          manifest_.key, lost.ref, [self](const absl::Status& checked) {
            if (CodeOf(checked) != ErrorCode::kCorruptRecord)
              return self->Next(checked);
            self->lost_.front().confirmed = true;
            self->Continue();
          });
    if (context_->PostponeUpload([self] { self->Continue(); })) return;
    context_->RunOnWorker([self, done = context_->On(std::bind_front(
                                     &ObjectRepair::Upload, self))] {
      done(self->Build(self->lost_.front()));
    });
  }

  // It runs on a worker.
  absl::StatusOr<std::string> Build(const Lost& lost) const {
    if (lost.ref == view_.manifest_ref)
      return remote::EncodeManifest(manifest_);
    ASSIGN_OR_RETURN(
        remote::Extension built,
        remote::Extend({manifest_.key}, *view_.log,
                       {lost.ref.upload, lost.offsets.begin, lost.offsets.end},
                       context_->sizes));
    if (built.objects.front().ref != lost.ref)
      return NotYet("its log does not have all batches of a lost chunk");
    return std::move(built.objects.front().bytes);
  }

  void Upload(absl::StatusOr<std::string> bytes) {
    if (!bytes.ok()) return Next(bytes.status());
    const std::string name = lost_.front().ref.NameIn(manifest_.key);
    context_->ChargeUpload(std::ssize(*bytes));
    context_->archive().Put(
        name, *std::move(bytes),
        [name, self = shared_from_this()](const absl::Status& put) {
          LOG_IF(WARNING, put.ok())
              << "The lost object " << name << " was uploaded again";
          if (put.ok()) return self->Next(put);
          ++self->lost_.front().attempts < kRepairAttempts ? self->Continue()
                                                           : self->done_(put);
        });
  }

  void Next(const absl::Status& status) {
    status_.Update(status);
    lost_.pop_front();
    Continue();
  }

  RemoteContext* const context_;
  const remote::ReplicaView view_;
  const remote::Manifest& manifest_ = *view_.manifest;
  const std::set<std::string> damaged_;
  const archive::Done done_;
  archive::Objects present_;
  std::deque<Lost> lost_;
  absl::Status status_;
};

}  // namespace

void RepairObjects(RemoteContext* context, const remote::ReplicaView& view,
                   std::set<std::string> damaged, archive::Done done) {
  std::make_shared<ObjectRepair>(context, view, std::move(damaged),
                                 std::move(done))
      ->Begin();
}

}  // namespace barnabas::broker
