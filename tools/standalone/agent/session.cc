#include "standalone/agent/session.h"

#include "absl/strings/str_cat.h"
#include "common/base/coding.h"

namespace ringleader::agent {
namespace {

constexpr size_t kRequestHeadBytes = 8;
constexpr size_t kRequestBytesMax = 1 << 20;
constexpr size_t kOpenRequestsMax = 32;

}  // namespace

void Session::TakeRequests() {
  const auto self = shared_from_this();
  while (open_requests_ < kOpenRequestsMax && input_.size() >= kRequestHeadBytes) {
    const uint32_t id = LoadFixed32(input_.data());
    const uint32_t bytes = LoadFixed32(input_.data() + 4);
    if (bytes > kRequestBytesMax) return stream_->Close();
    if (input_.size() < kRequestHeadBytes + bytes) break;
    ++open_requests_;
    auto respond = [session = self, id](Reply reply) mutable {
      // The reference moves to the loop, which must be the thread that destroys the stream.
      Executor& loop = session->loop_;
      loop.Post(
          [owner = std::move(session), id, sent = std::move(reply)] { owner->Send(id, sent); });
    };
    (*handler_)(input_.substr(kRequestHeadBytes, bytes), std::move(respond));
    input_.erase(0, kRequestHeadBytes + bytes);
  }
  if (open_requests_ >= kOpenRequestsMax || std::exchange(is_reading_, true)) return;
  stream_->Read([self](absl::string_view bytes) {
    if (bytes.empty()) return self->stream_->Close();
    self->is_reading_ = false;
    self->input_.append(bytes.data(), bytes.size());
    self->TakeRequests();
  });
}

void Session::Send(uint32_t id, const Reply& reply) {
  std::string& frame = output_.emplace_back();
  PutFixed32(id, frame);
  PutFixed32(reply.kind, frame);
  PutFixed32(static_cast<uint32_t>(reply.ticket.size()), frame);
  PutFixed32(static_cast<uint32_t>(reply.body.size()), frame);
  std::string note;
  if (!reply.reason.empty()) note = absl::StrCat(reply.reason, "\n", AdviceFor(reply.reason));
  PutFixed32(static_cast<uint32_t>(note.size()), frame);
  PutFixed32(reply.scope_ms, frame);
  PutFixed64(reply.scope, frame);
  absl::StrAppend(&frame, reply.ticket, note, reply.body);
  if (output_.size() == 1) WriteNext();
}

void Session::WriteNext() {
  stream_->Write(std::move(output_.front()), [self = shared_from_this()](bool is_written) {
    if (!is_written) return self->stream_->Close();
    self->output_.pop_front();
    --self->open_requests_;
    if (!self->output_.empty()) self->WriteNext();
    self->TakeRequests();
  });
}

}  // namespace ringleader::agent
