// SubmitWrite, AnswerRead and AnswerCurrentRead implement the unary methods of
// a controller's services.
//
// Each returns the reactor for the service method. They are called on gRPC's
// threads and never block. Request and response are valid until the call is
// finished.
//
// * SubmitWrite passes the request to the active controller, which plans it
//   (active/request_plans), and answers when the change is committed.
// * AnswerRead answers at once from this controller's committed image.
// * AnswerCurrentRead first has a majority confirm that this controller leads,
//   so that the answer reflects every change that was answered before the call.
#ifndef BARNABAS_CONTROLLER_SERVICE_UNARY_ANSWERS_H_
#define BARNABAS_CONTROLLER_SERVICE_UNARY_ANSWERS_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/rpc/status_bridge.h"
#include "client/serving/access/guarded_services.h"
#include "controller/service/active_driver.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/history.h"
#include "proto/types/error.h"

namespace barnabas::controller {

// Finishes a call with the response to a write.
template <typename Response>
ActiveDriver::Done FinishWith(grpc::ServerUnaryReactor* reactor,
                              Response* response) {
  return [reactor, response](absl::StatusOr<active::AdminResponse> answer) {
    if (answer.ok()) *response = std::get<Response>(std::move(*answer));
    reactor->Finish(rpc::ToGrpc(answer.status()));
  };
}

// A write may reach a restored controller before the registration of the broker
// that forwards it (history_guard.h). The broker repeats the write.
inline absl::Status CheckForwardedPosition(
    const ActiveDriver& driver, const grpc::CallbackServerContext& context) {
  const auto found = context.client_metadata().find(image::kPositionKey);
  internal::v1::MetadataHistory position;
  if (found == context.client_metadata().end() || !driver.leading() ||
      (position.ParseFromArray(found->second.data(),
                               static_cast<int>(found->second.size())) &&
       image::Continues(image::HistoryOf(driver.image()), position))) {
    return absl::OkStatus();
  }
  return MakeError(ErrorCode::kControllerNotAvailable,
                   "the active controller lacks metadata that the broker has",
                   "barnabas cluster health");
}

template <typename Request, typename Response>
grpc::ServerUnaryReactor* SubmitWrite(ActiveDriver* driver,
                                      grpc::CallbackServerContext* context,
                                      const Request* request,
                                      Response* response) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  const absl::Status current = CheckForwardedPosition(*driver, *context);
  if (current.ok()) {
    driver->Submit(*request, FinishWith(reactor, response),
                   rpc::CallerOf(*context));
  } else {
    reactor->Finish(rpc::ToGrpc(current));
  }
  return reactor;
}

inline absl::Status CheckReplayed(const image::ClusterImage& image) {
  if (image.version() >= LogIndex(0)) return absl::OkStatus();
  return MakeError(ErrorCode::kControllerNotAvailable,
                   "this controller is still replaying its log", "try again");
}

// Finishes the call with the response that `read` creates from the image.
template <typename Response, typename Read>
void FinishRead(const image::ClusterImage& image,
                grpc::ServerUnaryReactor* reactor, Response* response,
                Read read) {
  absl::Status status = CheckReplayed(image);
  if (status.ok()) {
    absl::StatusOr<Response> answer = read(image);
    status = answer.status();
    if (answer.ok()) *response = std::move(*answer);
  }
  reactor->Finish(rpc::ToGrpc(status));
}

// `read` takes an image and returns a StatusOr<Response>.
template <typename Response, typename Read>
grpc::ServerUnaryReactor* AnswerRead(const ActiveDriver& driver,
                                     grpc::CallbackServerContext* context,
                                     Response* response, Read read) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  FinishRead(driver.image(), reactor, response, read);
  return reactor;
}

// `read` may refer to the request, which is valid until the call is finished.
template <typename Response, typename Read>
grpc::ServerUnaryReactor* AnswerCurrentRead(
    ActiveDriver* driver, grpc::CallbackServerContext* context,
    Response* response, Read read) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  driver->ReadCurrent(
      [driver, reactor, response, read](const absl::Status& current) {
        if (!current.ok()) return reactor->Finish(rpc::ToGrpc(current));
        FinishRead(driver->image(), reactor, response, read);
      });
  return reactor;
}

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_UNARY_ANSWERS_H_
