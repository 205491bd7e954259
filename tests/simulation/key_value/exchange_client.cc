#include "tests/simulation/key_value/exchange_client.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "gateway/key_value/key_value_service.h"

namespace ringleader::simulation {

std::shared_ptr<ExchangeClient::Stream> ExchangeClient::StreamTo(const std::string& server) {
  std::shared_ptr<Stream>& current = streams_[server];
  if (current != nullptr && current->takes_calls) return current;
  current = std::make_shared<Stream>();
  const auto end = [stream = current] {
    stream->takes_calls = false;
    stream->call = nullptr;
    while (!stream->open.empty())
      End(*stream, stream->open.begin()->first, absl::UnavailableError("the stream has ended"));
  };
  current->call = network_.Start(
      server, absl::StrCat(gateway::kKeyValuePrefix, "Exchange"), {},
      std::make_unique<PostingHandler>(
          executor_, [stream = current](const std::string& bytes) { Take(*stream, bytes); }, end));
  return current;
}

void ExchangeClient::Start(const std::string& server, const std::string& method,
                           std::string request, Duration timeout, Callbacks callbacks) {
  const std::shared_ptr<Stream> stream = StreamTo(server);
  kv::v1::SharedCall& call = *stream->unsent.add_calls();
  call.set_method(method);
  call.set_request(std::move(request));
  call.set_timeout_ms(static_cast<uint32_t>(timeout / std::chrono::milliseconds(1)));
  const uint32_t index = stream->calls++;
  stream->open[index] = std::move(callbacks);
  SendSoon(stream);
  executor_.PostAfter(timeout, [this, stream, index] {
    if (!stream->open.contains(index)) return;
    stream->unsent.add_cancel(index);
    SendSoon(stream);
    End(*stream, index, absl::DeadlineExceededError("the call is canceled"));
  });
}

void ExchangeClient::SendSoon(const std::shared_ptr<Stream>& stream) {
  executor_.PostAfter(std::chrono::microseconds(random_.Below(2000)), [this, stream] {
    if (stream->call == nullptr || stream->unsent.ByteSizeLong() == 0) return;
    stream->unsent.set_wants_report(random_.Chance(0.2));
    stream->call->Send(std::exchange(stream->unsent, {}).SerializeAsString());
    if (!random_.Chance(0.05)) return;
    stream->takes_calls = false;
    stream->call->Finish(random_.Chance(0.5) ? absl::OkStatus() : absl::CancelledError());
  });
}

void ExchangeClient::Take(Stream& stream, const std::string& message) {
  kv::v1::CallsResponse response;
  CHECK(response.ParseFromString(message));
  CHECK_LE(response.started(), stream.calls);
  for (const kv::v1::CallResult& result : response.results()) {
    const auto open = stream.open.find(result.index());
    if (open == stream.open.end()) continue;
    if (result.more()) {
      CHECK(open->second.take != nullptr) << "a call has got the message of a watch";
      open->second.take(result.response());
    } else if (result.code() == 0) {
      End(stream, result.index(), result.response());
    } else {
      End(stream, result.index(),
          absl::Status(static_cast<absl::StatusCode>(result.code()), result.message()));
    }
  }
}

void ExchangeClient::End(Stream& stream, uint32_t index, absl::StatusOr<std::string> result) {
  stream.open.extract(index).mapped().done(std::move(result));
}

}  // namespace ringleader::simulation
