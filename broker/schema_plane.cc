#include "broker/schema_plane.h"

#include <glog/logging.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "broker/registry/confluent_api.h"
#include "broker/requests/topic_lookup.h"
#include "metadata/image/schema_state.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/env/tls/http_tls.h"

namespace barnabas::broker {

SchemaPlane::SchemaPlane(const BrokerContext& context,
                         AdminForwarder* forwarder, env::Registry* metrics)
    : context_(context),
      metrics_(metrics),
      catch_up_(context.self, forwarder),
      registry_({.clock = context.clock,
                 .image = [table = context.table]()
                     -> absl::StatusOr<image::ClusterImage> {
                   image::ClusterImage image = table->image();
                   RETURN_IF_ERROR(CheckStarted(image));
                   return image;
                 },
                 .forwarder = forwarder,
                 .catch_up = &catch_up_}) {
  context.validator->UseSchemas(
      {[table = context.table] { return table->image(); },
       std::bind_front(&MetadataCatchUp::Run, &catch_up_)});
}

absl::StatusOr<int32_t> SchemaPlane::Listen(
    const config::HostPort& address, const rpc::ListenerSecurity& security,
    AccessPlane* access) {
  context_.listener = kSchemasListener;
  access->Fill(&context_);
  admission_ =
      std::make_unique<rpc::Admission>(access->AdmissionFor(&context_));
  rpc::WebServer::Options web;
  web.host = address.host;
  web.port = address.port;
  if (security.certificates != nullptr)
    web.tls =
        tls::MakeHttpTls(security.certificates, security.client_certificates);
  web.common_name = context_.common_name;
  web.connections_max = 1024;
  // As a string of JSON, the largest schema may have three times its size.
  web.body_bytes_max = 3 * kMiB;
  std::map<int, env::Counter*> answers;
  for (const int kind : {2, 4, 5}) {
    answers[kind] = metrics_->AddCounter(
        "barnabas_schema_rest_requests_total",
        "Answered requests to the REST API of the schema registry.",
        {{"status", absl::StrCat(kind, "xx")}});
  }
  const ConfluentApi api{&registry_, admission_.get(),
                         web.tls == nullptr && address.IsLoopback()};
  web.answer = [api, answers](rpc::WebRequest request,
                              rpc::WebServer::Respond respond) {
    ServeConfluentApi(
        api, std::move(request),
        [&answers, respond = std::move(respond)](rpc::WebAnswer answer) {
          answers.at(answer.status / 100)->Increment();
          respond(std::move(answer));
        });
  };
  ASSIGN_OR_RETURN(web_, rpc::WebServer::Start(std::move(web)));
  LOG(INFO) << "The schema registry accepts REST requests on port "
            << web_->port();
  return web_->port();
}

void SchemaPlane::Stop() {
  registry_.Stop();
  web_.reset();
  catch_up_.Stop();
}

}  // namespace barnabas::broker
