#include "storage/object/s3_store.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/object/responses.h"
#include "storage/record/byte_order.h"
#include "storage/record/crc32c.h"

namespace barnabas::object {
namespace {

// A page has 1,000 keys of up to 1 KiB, and escaping may triple them.
constexpr int64_t kListingBytesMax = 4 * kMiB;

// A missing bucket and a wrong server also answer with 404.
bool IsAbsent(const HttpResponse& response) {
  return response.status == 404 && ParseRefusal(response).code == "NoSuchKey";
}

bool HasRange(HttpResponse& response, ByteRange range) {
  const int64_t size = std::ssize(response.body);
  if (size > range.size) return false;
  if (response.status == 200)
    return (range.position == 0 || size == 0) &&
           response.headers.contains("etag");
  const int64_t end = range.position + size;
  const std::string expected =
      absl::StrCat("bytes ", range.position, "-", end - 1, "/");
  const std::string& found = response.headers["content-range"];
  return response.status == 206 &&
         (size == range.size ? found.starts_with(expected)
                             : found == absl::StrCat(expected, end));
}

std::string ChecksumHeader(std::string_view bytes) {
  std::string crc(sizeof(uint32_t), '\0');
  record::StoreBigEndian(record::Crc32c(bytes), crc.data());
  return absl::Base64Escape(crc);
}

}  // namespace

absl::StatusOr<HttpHeaders> EncryptionHeaders(const std::string& method,
                                              const std::string& key_id) {
  if (!method.empty() && method != "AES256" && method != "aws:kms")
    return MakeError(ErrorCode::kInvalidNodeFile,
                     "remote.sse has an unknown value",
                     "set it to AES256 or aws:kms");
  HttpHeaders headers;
  if (!method.empty()) headers["x-amz-server-side-encryption"] = method;
  if (key_id.empty()) return headers;
  if (method != "aws:kms")
    return MakeError(
        ErrorCode::kInvalidNodeFile,
        "remote.sse_kms_key_id is set, but remote.sse does not use KMS",
        "set remote.sse to aws:kms");
  if (!std::all_of(key_id.begin(), key_id.end(), absl::ascii_isgraph))
    return MakeError(ErrorCode::kInvalidNodeFile,
                     "remote.sse_kms_key_id is not one word of ASCII",
                     "set it to the id, the alias or the ARN of the key");
  headers["x-amz-server-side-encryption-aws-kms-key-id"] = key_id;
  return headers;
}

HttpRequest S3Store::RequestOf(const char* method,
                               const std::string& name) const {
  const BucketAddress& address = options_.address;
  return {.method = method,
          .origin = address.origin,
          .path = EncodePath(
              absl::StrCat(address.path, "/", address.prefix, name))};
}

void S3Store::Put(const std::string& name, std::string bytes, Done done) {
  if (!IsObjectName(name)) return done(CheckObjectName(name));
  HttpRequest request = RequestOf("PUT", name);
  request.headers = {{"content-type", "application/octet-stream"},
                     {"x-amz-checksum-crc32c", ChecksumHeader(bytes)}};
  request.headers.insert(options_.encryption.begin(),
                         options_.encryption.end());
  request.body = std::make_shared<std::string>(std::move(bytes));
  const auto accept = [done](const HttpResponse& response) {
    // A web server at a wrong address may answer everything with 200.
    if (response.status != 200 || !response.headers.contains("etag") ||
        !response.body.empty())
      return ParseRefusal(response).status;
    done(absl::OkStatus());
    return absl::OkStatus();
  };
  Begin({"write", name, std::move(request), accept, done});
}

void S3Store::Get(const std::string& name, ByteRange range, Downloaded done) {
  if (!IsObjectName(name)) return done(CheckObjectName(name));
  HttpRequest request = RequestOf("GET", name);
  request.headers["range"] = absl::StrCat("bytes=", range.position, "-",
                                          range.position + range.size - 1);
  request.response_bytes_max = std::max(request.response_bytes_max, range.size);
  const auto accept = [done, range](HttpResponse& response) {
    if (HasRange(response, range)) {
      done(std::move(response.body));
    } else if (response.status == 416) {
      done(std::string());
    } else if (IsAbsent(response)) {
      done(std::nullopt);
    } else if (response.status / 100 == 2) {
      return MakeError(
          ErrorCode::kRemoteUnavailable,
          "the response does not have the requested range of an object",
          "check remote.endpoint, and that proxies pass on the header Range");
    } else {
      return ParseRefusal(response).status;
    }
    return absl::OkStatus();
  };
  Begin({"read", name, std::move(request), accept, done});
}

void S3Store::List(const std::string& folder, const std::string& token,
                   Listed done) {
  if (!folder.empty() && !IsObjectName(folder))
    return done(CheckObjectName(folder));
  const BucketAddress& address = options_.address;
  const std::string below = folder.empty() ? "" : folder + "/";
  // Without the encoding, one foreign key could make the XML invalid.
  std::map<std::string, std::string> query = {
      {"encoding-type", "url"},
      {"list-type", "2"},
      {"max-keys", "1000"},
      {"prefix", address.prefix + below}};
  if (!token.empty()) query["continuation-token"] = token;
  HttpRequest request{.origin = address.origin,
                      .path = address.path.empty() ? "/" : address.path,
                      .query = EncodeQuery(query),
                      .response_bytes_max = kListingBytesMax};
  const auto accept = [this, below, token,
                       done](const HttpResponse& response) -> absl::Status {
    if (response.status != 200) return ParseRefusal(response).status;
    ASSIGN_OR_RETURN(
        Listing listing,
        ParseListing(response.body, options_.address.prefix, below));
    if (!token.empty() && listing.next == token)
      return MakeError(ErrorCode::kRemoteUnavailable,
                       "the server repeats a page of the listing",
                       "check that it supports ListObjectsV2");
    done(std::move(listing));
    return absl::OkStatus();
  };
  Begin({"list", below, std::move(request), accept, done});
}

void S3Store::Delete(const std::string& name, Done done) {
  if (!IsObjectName(name)) return done(CheckObjectName(name));
  const auto accept = [done](const HttpResponse& response) {
    if (response.status != 204 && !IsAbsent(response))
      return ParseRefusal(response).status;
    done(absl::OkStatus());
    return absl::OkStatus();
  };
  Begin({"delete", name, RequestOf("DELETE", name), accept, done});
}

void S3Store::Begin(Call call) {
  if (++calls_ > kCallsMax) {
    --calls_;
    return call.fail(
        MakeError(ErrorCode::kOverloaded,
                  absl::StrCat(kCallsMax, " calls already wait for the store"),
                  "try again"));
  }
  call.began = options_.loop->clock().Monotonic();
  options_.loop->PostAlways([this, shared = std::make_shared<Call>(
                                       std::move(call))] { Attempt(shared); });
}

void S3Store::Attempt(const std::shared_ptr<Call>& call) {
  ++call->attempts;
  keys_.Get([this, call](const absl::StatusOr<AccessKey>& key) {
    if (!key.ok()) return OnError(call, key.status(), /*repeatable=*/true);
    options_.http->Send(
        Sign(call->request, *key, options_.address.region,
             options_.loop->clock().Wall()),
        [this, call](absl::StatusOr<HttpResponse> response) {
          options_.loop->PostAlways(
              [this, call, response = std::move(response)]() mutable {
                OnResponse(call, std::move(response));
              });
        });
  });
}

void S3Store::OnResponse(const std::shared_ptr<Call>& call,
                         absl::StatusOr<HttpResponse> response) {
  const bool writes = call->request.body != nullptr;
  if (!response.ok()) return OnError(call, response.status(), !writes);
  const absl::Status status = call->accept(*response);
  if (status.ok()) {
    --calls_;
    return;
  }
  // The body was cut or is wrong.
  if (response->status / 100 == 2) return OnError(call, status, !writes);
  const Refusal refusal = ParseRefusal(*response);
  if (refusal.concerns_key) keys_.Distrust();
  // An error without a code comes from a proxy, so the store may still write.
  OnError(call, status,
          (refusal.temporary || refusal.concerns_key) &&
              !(writes && refusal.code.empty()));
}

void S3Store::OnError(const std::shared_ptr<Call>& call,
                      const absl::Status& status, bool repeatable) {
  if (repeatable && call->attempts < kAttemptsMax &&
      options_.loop->clock().Monotonic() < call->began + kRetryTimeMax) {
    options_.loop->After(
        BackoffDelay(kBackoff, call->attempts - 1, options_.seed + ++retries_),
        [this, call] { Attempt(call); });
    return;
  }
  --calls_;
  call->fail(WithContext(
      status,
      absl::StrCat("cannot ", call->verb, " s3://", options_.address.bucket,
                   "/", options_.address.prefix, call->name)));
}

}  // namespace barnabas::object
