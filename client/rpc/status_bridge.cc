#include "client/rpc/status_bridge.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "barnabas/v1/error.pb.h"
#include "google/protobuf/any.pb.h"
#include "google/rpc/error_details.pb.h"
#include "google/rpc/status.pb.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::rpc {
namespace {

constexpr char kDomain[] = "barnabas";
// Many HTTP/2 peers accept 8 KiB of headers, and base64 adds a third.
constexpr size_t kDetailBytesMax = 5 * 1024;
constexpr size_t kMessageBytes = 1024;
// The rest of the 8 KiB is for the names, and for the headers of a response.
constexpr int64_t kTrailerValueBytesMax = 7 * 1024;

std::string Shortened(std::string text) {
  if (text.size() > kMessageBytes) {
    text.resize(kMessageBytes);
    // Do not cut within a UTF-8 character.
    while (!text.empty() && (text.back() & 0xC0) == 0x80) text.pop_back();
    if (!text.empty() && (text.back() & 0x80) != 0) text.pop_back();
    text += "...";
  }
  return text;
}

// Encodes as gRPC does for the message of a status, up to `bytes_max`.
std::string PercentEncoded(std::string_view text, int64_t bytes_max) {
  std::string encoded;
  size_t complete = 0;
  for (const char byte : text) {
    // Do not cut within a UTF-8 character.
    if ((byte & 0xC0) != 0x80) complete = encoded.size();
    if (byte >= ' ' && byte <= '~' && byte != '%') {
      encoded.push_back(byte);
    } else {
      absl::StrAppendFormat(&encoded, "%%%02X", static_cast<uint8_t>(byte));
    }
    if (std::ssize(encoded) > bytes_max) return encoded.substr(0, complete);
  }
  return encoded;
}

void AddReason(ErrorCode code, google::rpc::Status* status) {
  google::rpc::ErrorInfo reason;
  reason.set_reason(std::string(NameOf(code)));
  reason.set_domain(kDomain);
  status->add_details()->PackFrom(reason);
}

void AddRetry(int64_t delay_ms, google::rpc::Status* status) {
  google::rpc::RetryInfo retry;
  retry.mutable_retry_delay()->set_seconds(delay_ms / 1000);
  retry.mutable_retry_delay()->set_nanos(static_cast<int32_t>(delay_ms % 1000) *
                                         1000000);
  status->add_details()->PackFrom(retry);
}

void AddHelp(const std::string& hint, google::rpc::Status* status) {
  google::rpc::Help help;
  help.add_links()->set_description(hint);
  status->add_details()->PackFrom(help);
}

}  // namespace

grpc::Status ToGrpc(const absl::Status& status) {
  if (status.ok()) return grpc::Status::OK;
  const ErrorCode code = CodeOf(status);
  v1::Error error = ToProto(status);
  error.set_message(Shortened(error.message()));
  error.set_hint(Shortened(error.hint()));
  google::rpc::Status wire;
  wire.set_code(static_cast<int32_t>(status.code()));
  wire.set_message(error.message());
  wire.add_details()->PackFrom(error);
  google::rpc::Status whole = wire;
  AddReason(code, &whole);
  if (const std::optional<int64_t> delay_ms = RetryAfterOf(status)) {
    AddRetry(*delay_ms, &whole);
  }
  if (!error.hint().empty()) AddHelp(error.hint(), &whole);
  const google::rpc::Status& sent =
      whole.ByteSizeLong() <= kDetailBytesMax ? whole : wire;
  return grpc::Status(static_cast<grpc::StatusCode>(wire.code()),
                      wire.message(), sent.SerializeAsString());
}

absl::Status FromGrpc(const grpc::Status& status) {
  if (status.ok()) return absl::OkStatus();
  google::rpc::Status details;
  if (details.ParseFromString(status.error_details())) {
    for (const google::protobuf::Any& detail : details.details()) {
      v1::Error error;
      if (!detail.UnpackTo(&error)) continue;
      if (error.code() == v1::ERROR_CODE_UNSPECIFIED) continue;
      if (error.message().empty()) error.set_message(status.error_message());
      return FromProto(error);
    }
  }
  // gRPC never returns an unknown code here, but a server might.
  const int code = static_cast<int>(status.error_code());
  const bool known = code >= 1 && code <= 16;
  return absl::Status(
      known ? static_cast<absl::StatusCode>(code) : absl::StatusCode::kUnknown,
      status.error_message());
}

std::vector<std::pair<std::string, std::string>> PlainTrailersOf(
    const grpc::Status& status) {
  if (status.error_details().empty()) return {};
  const absl::Status error = FromGrpc(status);
  std::vector<std::pair<std::string, std::string>> trailers = {
      {"barnabas-error-code", std::string(NameOf(CodeOf(error)))}};
  const int64_t room =
      kTrailerValueBytesMax - std::ssize(status.error_details()) * 4 / 3 -
      std::ssize(PercentEncoded(status.error_message(), kTrailerValueBytesMax));
  // HTTP/2 permits no space at either end of a value.
  const std::string hint(
      absl::StripAsciiWhitespace(PercentEncoded(HintOf(error), room)));
  if (!hint.empty()) trailers.emplace_back("barnabas-error-hint", hint);
  return trailers;
}

}  // namespace barnabas::rpc
