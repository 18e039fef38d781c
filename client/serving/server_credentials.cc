#include "client/serving/server_credentials.h"

#include <glog/logging.h>
#include <grpc/grpc.h>
#include <grpc/grpc_security.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace barnabas::rpc {
namespace {

std::string_view TextOfSlice(const grpc_slice& slice) {
  return {reinterpret_cast<const char*>(GRPC_SLICE_START_PTR(slice)),
          GRPC_SLICE_LENGTH(slice)};
}

std::vector<std::string> PropertiesNamed(const grpc_auth_context* context,
                                         const char* name) {
  std::vector<std::string> values;
  auto found = grpc_auth_context_find_properties_by_name(context, name);
  while (const auto* property = grpc_auth_property_iterator_next(&found)) {
    values.emplace_back(property->value, property->value_length);
  }
  return values;
}

// The argument of gRPC's callbacks. gRPC deletes it with the credentials.
struct CallbackState {
  std::shared_ptr<const tls::CertificateSource> source;
  std::shared_ptr<Gate> gate;
  std::shared_ptr<const tls::Credentials> used;
};

grpc_ssl_certificate_config_reload_status FetchCertificate(
    void* argument, grpc_ssl_server_certificate_config** config) {
  auto& state = *static_cast<CallbackState*>(argument);
  const auto newest = state.source->current();
  if (std::exchange(state.used, newest) == newest)
    return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
  const grpc_ssl_pem_key_cert_pair pair{newest->key.text.c_str(),
                                        newest->chain.text.c_str()};
  *config = grpc_ssl_server_certificate_config_create(newest->cas.text.c_str(),
                                                      &pair, 1);
  return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
}

void AskGate(void* argument, grpc_auth_context* context,
             const grpc_metadata* metadata, size_t count,
             grpc_process_auth_metadata_done_cb done, void* call) {
  std::string_view path;
  for (size_t i = 0; i < count; ++i) {
    if (TextOfSlice(metadata[i].key) == ":path")
      path = TextOfSlice(metadata[i].value);
  }
  const auto certificate =
      PropertiesNamed(context, GRPC_X509_PEM_CERT_PROPERTY_NAME);
  const absl::Status status =
      static_cast<CallbackState*>(argument)->gate->Check(
          path, certificate.empty() ? "" : certificate.front(),
          PropertiesNamed(context, GRPC_PEER_URI_PROPERTY_NAME));
  done(call, nullptr, 0, nullptr, 0,
       static_cast<grpc_status_code>(status.code()),
       std::string(status.message()).c_str());
}

class ReloadingCredentials final : public grpc::ServerCredentials {
 public:
  ReloadingCredentials(CallbackState state, bool client_certificates) {
    auto* argument = new CallbackState(std::move(state));
    const auto request =
        client_certificates
            ? GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY
            : GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_AND_VERIFY;
    credentials_ = grpc_ssl_server_credentials_create_with_options(
        grpc_ssl_server_credentials_create_options_using_config_fetcher(
            request, FetchCertificate, argument));
    grpc_server_credentials_set_auth_metadata_processor(
        credentials_,
        {argument->gate == nullptr ? nullptr : AskGate,
         [](void* owned) { delete static_cast<CallbackState*>(owned); },
         argument});
  }
  ~ReloadingCredentials() override {
    grpc_server_credentials_release(credentials_);
  }

  void SetAuthMetadataProcessor(
      const std::shared_ptr<grpc::AuthMetadataProcessor>&) override {
    LOG(FATAL) << "the gate is the only processor of these credentials";
  }

 private:
  int AddPortToServer(const std::string& address,
                      grpc_server* server) override {
    return grpc_server_add_http2_port(server, address.c_str(), credentials_);
  }

  grpc_server_credentials* credentials_ = nullptr;
};

}  // namespace

std::shared_ptr<grpc::ServerCredentials> MakeServerCredentials(
    std::shared_ptr<const tls::CertificateSource> source,
    bool client_certificates, std::shared_ptr<Gate> gate) {
  return std::make_shared<ReloadingCredentials>(
      CallbackState{std::move(source), std::move(gate), nullptr},
      client_certificates);
}

}  // namespace barnabas::rpc
