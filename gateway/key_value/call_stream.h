// CallStream is the receiving side of KeyValue.Exchange (gateway/design.md). It groups the calls of
// each message into batches, which then take the same path as a call that comes alone.
//
// Reads wait here while their results would pile up before a client that reads slowly. They have
// not started then, so the client's window holds its further calls back.
//
// Threads: the events of one handler, which come one at a time.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_CALL_STREAM_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_CALL_STREAM_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "gateway/key_value/method_table.h"
#include "gateway/key_value/stream_results.h"

namespace ringleader::gateway {

class CallStream final : public CallHandler {
 public:
  CallStream(KeyValueService& service, const IncomingCall& incoming);

  void OnMessage(std::string message) override;
  void OnSendIdle() override;
  void OnPeerFinished() override { results_->NotePeerFinished(); }
  void OnEnd(const absl::Status& status) override;

 private:
  struct Group {
    const KeyValueMethod* method = nullptr;
    ServedCall::Batch batch;
    std::vector<uint32_t> reads = {};  // the indexes of its calls, if they are reads
    Instant arrived = {};              // if it is held
  };

  absl::Status Take(const std::string& message);
  // Adds a call to one of the message's groups.
  absl::Status Add(const kv::v1::SharedCall& call, uint32_t index, KeyValueShard& shard,
                   size_t reads_max, std::vector<Group>& groups);
  void Start(Group group);
  void StartHeldReads();

  KeyValueService& service_;
  KeyValueShard& home_;
  const std::shared_ptr<Call> stream_;
  const std::shared_ptr<access::CallGuard> guard_;
  const Duration timeout_;    // of the whole stream; zero: none
  const uint64_t formation_;  // the cluster for which the stream was accepted
  const std::shared_ptr<StreamResults> results_;
  uint32_t calls_ = 0;
  std::deque<Group> held_reads_;
  flow::ByteBudget::Charge held_bytes_;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_CALL_STREAM_H_
