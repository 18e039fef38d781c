#include "broker/group_plane.h"

#include <utility>

#include "barnabas/internal/v1/controller.grpc.pb.h"
#include "client/rpc/unary_call.h"
#include "storage/offsets/rocks_offset_store.h"

namespace barnabas::broker {

GroupPlane::GroupPlane(const Deps& deps)
    : deps_(deps),
      loop_(
          std::make_shared<env::ThreadEventLoop>(env::ThreadEventLoop::Options{
              .clock = deps.context->clock, .name = "groups"})),
      worker_({.name = "offsets"}),
      peers_(loop_, deps.peer_channels),
      coordinator_(
          {.self = deps.context->self,
           .loop = loop_.get(),
           .worker = &worker_,
           .partitions = deps.context->table,
           .registry = deps.registry,
           .clock = deps.clock,
           .open =
               [this](bool discard) {
                 return offsets::OpenRocksOffsetStore(
                     deps_.context->data_dir + "/" + offsets::kDirectoryName,
                     discard);
               },
           .create_topic = std::bind_front(&GroupPlane::CreateTopic, this),
           .network = &peers_,
           .restored = deps.restored}),
      router_(loop_, &coordinator_, deps.context->table, deps.tls),
      lag_(deps.context),
      dispatcher_(deps.context, coordinator_.peers(), deps.registry) {}

absl::Status GroupPlane::Start() {
  deps_.loop_watch->Add("groups", loop_.get());
  lag_.Start();
  queue_reporter_.Start();
  return deps_.metadata->Watch(this).status();
}

void GroupPlane::EndCalls() {
  loop_->PostAlways([this] {
    router_.Stop();
    peers_.Stop();
  });
}

void GroupPlane::Stop() {
  deps_.metadata->Unwatch(this);
  loop_->Stop();
  worker_.Stop();
}

void GroupPlane::OnChange(const image::ClusterImage& image,
                          const image::ImageChanges&) {
  if (image.FindTopic(kOffsetsTopic) == nullptr &&
      image.FindTopic(kTransactionsTopic) == nullptr)
    return;
  loop_->PostAlways([this] { coordinator_.OnMetadataChanged(); });
}

void GroupPlane::CreateTopic(const char* name,
                             std::function<void(const absl::Status&)> done) {
  internal::v1::CreateOffsetsTopicRequest request;
  request.set_name(name);
  const std::string endpoint = deps_.controllers->Current();
  const auto stub = internal::v1::Controller::NewStub(
      deps_.controller_channels->Get(endpoint));
  rpc::CallUnary<internal::v1::CreateOffsetsTopicResponse>(
      {.timeout = absl::Seconds(3)}, request,
      [&](auto... arguments) {
        stub->async()->CreateOffsetsTopic(arguments...);
      },
      [this, loop = loop_, endpoint,
       done = std::move(done)](const auto& answer) {
        loop->PostAlways([this, endpoint, done, status = answer.status()] {
          if (IsRetriable(CodeOf(status)))
            deps_.controllers->Failed(endpoint, status);
          done(status);
        });
      });
}

}  // namespace barnabas::broker
