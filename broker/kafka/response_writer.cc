#include "broker/kafka/response_writer.h"

#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

constexpr size_t kPiecesPerSend = 64;

}  // namespace

void ResponseWriter::Add(EncodedResponse response) {
  if (response.records.empty()) return Push({std::move(response.bytes), {}});
  size_t begin = 0;
  for (size_t i = 0; i < response.records.size(); ++i) {
    Push({response.bytes.substr(begin, response.insertions[i] - begin), {}});
    Push({{}, std::move(response.records[i])});
    begin = response.insertions[i];
  }
  Push({response.bytes.substr(begin), {}});
}

void ResponseWriter::Push(Piece piece) {
  if (piece.size() == 0) return;
  unsent_ += piece.size();
  held_ += piece.held();
  if (piece.text.empty()) ++records_;
  pieces_.push_back(std::move(piece));
}

absl::Status ResponseWriter::Send(env::Socket& socket) {
  // Otherwise the few bytes between two ranges would be a packet of their own.
  const bool cork = records_ > 0;
  if (cork) socket.Cork(true);
  while (!pieces_.empty()) {
    const absl::StatusOr<size_t> sent = SendFirst(socket);
    if (!sent.ok()) return sent.status();
    if (*sent == 0) break;
    Consume(static_cast<int64_t>(*sent));
  }
  if (cork) socket.Cork(false);
  return absl::OkStatus();
}

absl::StatusOr<size_t> ResponseWriter::SendFirst(env::Socket& socket) {
  if (const std::optional<log::FileRange>& range =
          pieces_.front().records.range) {
    if (!range->IsIntact())
      return MakeError(ErrorCode::kLogTruncated,
                       "a log was truncated while its batches were being sent");
    return socket.SendFile(*range->file, range->position + sent_,
                           range->size - sent_);
  }
  absl::InlinedVector<std::string_view, kPiecesPerSend> parts;
  for (const Piece& piece : pieces_) {
    if (piece.records.range.has_value() || parts.size() == kPiecesPerSend)
      break;
    parts.emplace_back(
        piece.text.empty() ? piece.records.buffer->bytes() : piece.text.data(),
        piece.size());
  }
  parts.front().remove_prefix(sent_);
  return socket.Send(parts);
}

void ResponseWriter::Consume(int64_t bytes) {
  unsent_ -= bytes;
  for (sent_ += bytes; !pieces_.empty() && sent_ >= pieces_.front().size();
       pieces_.pop_front()) {
    const Piece& piece = pieces_.front();
    sent_ -= piece.size();
    held_ -= piece.held();
    if (piece.text.empty()) --records_;
  }
}

}  // namespace barnabas::broker
