// Byte streams of Redis clients. The requests do not depend on where the stream is cut, the parser
// keeps its limit, and every command replies and leaves values that can be stored.
#include <string>
#include <vector>

#include "redis/commands/command.h"
#include "tests/fuzz/fuzz.h"

namespace ringleader::redis {
namespace {

constexpr size_t kFuzzedRequestBytesMax = 2048;

// An error ends the result as a request without arguments.
std::vector<Arguments> ParseInPieces(absl::string_view bytes, size_t piece_bytes) {
  RequestParser parser(kFuzzedRequestBytesMax);
  std::vector<Arguments> requests;
  for (fuzz::Input input(bytes); !input.empty();) {
    for (absl::string_view piece = input.Bytes(piece_bytes); !piece.empty();) {
      const absl::StatusOr<Arguments> request = parser.Next(piece);
      if (!request.ok()) {
        requests.emplace_back();
        return requests;
      }
      CHECK_LE(parser.buffered_bytes(), 2 * kFuzzedRequestBytesMax);
      CHECK_LE(BytesOf(*request), kFuzzedRequestBytesMax);
      if (!request->empty()) requests.push_back(*request);
    }
  }
  return requests;
}

void RunAll(const std::vector<Arguments>& requests) {
  Keyspace keyspace(/*now_ms=*/1'000'000);
  Random random(1);
  int database = 0;
  for (const Arguments& arguments : requests) {
    if (arguments.empty() || keyspace.charged_bytes() > kValueBytesMax) break;
    const Command* const command = ResolveCommand(arguments).value_or(nullptr);
    if (command == nullptr || command->run == nullptr) continue;
    std::string output;
    ReplyWriter reply(output, 3);
    while (!RunCommand(*command, {arguments, keyspace, reply, database, random, Guard()})) {
      for (Key& key : keyspace.TakeMissing()) keyspace.Add(std::move(key), {});
    }
    CHECK(absl::EndsWith(output, "\r\n"));
    if (output.size() > kFuzzedRequestBytesMax) break;  // long replies would slow the search
  }
  for (const auto& [key, slot] : keyspace.slots()) {
    if (!slot.value.has_value() || std::holds_alternative<StreamLog>(slot.value->data)) continue;
    const std::string bytes = EncodeData(slot.value->data);
    CHECK(EncodeData(DecodeData(slot.value->data.index(), bytes).value_or("?")) == bytes);
  }
}

}  // namespace
}  // namespace ringleader::redis

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace redis = ringleader::redis;
  ringleader::fuzz::Input input(ringleader::fuzz::View(data, size));
  const size_t piece_bytes = 1 + input.Below(16);
  const absl::string_view bytes = input.Rest();
  const std::vector<redis::Arguments> requests = redis::ParseInPieces(bytes, piece_bytes);
  CHECK(requests == redis::ParseInPieces(bytes, bytes.size()));
  redis::RunAll(requests);
  return 0;
}
