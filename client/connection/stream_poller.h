// StreamPoller repeats a read of a stream until it has records or its time is over. Nodes do not
// hold a read until a change arrives, so the client polls, with pauses that grow to 200 ms.
//
// Threads: every method runs on the router's executor. It must be owned by a std::shared_ptr.
// Invariant: each Read gets exactly one callback, and none is left waiting for a timer after Close.
#ifndef RINGLEADER_CLIENT_CONNECTION_STREAM_POLLER_H_
#define RINGLEADER_CLIENT_CONNECTION_STREAM_POLLER_H_

#include <chrono>
#include <memory>
#include <utility>

#include "client/routing/request_sender.h"
#include "common/async/backoff.h"
#include "ringleader/client.h"

namespace ringleader::client {

class StreamPoller : public std::enable_shared_from_this<StreamPoller> {
 public:
  using ReadOnce = absl::AnyInvocable<void(Callback<StreamPage>)>;

  StreamPoller(const RequestSender& router, Executor& executor, ReadOnce read_once)
      : router_(router), executor_(executor), read_once_(std::move(read_once)) {}

  void Read(std::chrono::milliseconds wait_max, Callback<StreamPage> done);
  // Ends an outstanding read with kUnavailable. No Read may follow.
  void Close();

 private:
  void Poll(async::Backoff pauses);
  void Finish(absl::StatusOr<StreamPage> page);

  const RequestSender& router_;
  Executor& executor_;
  ReadOnce read_once_;
  Callback<StreamPage> done_;  // null unless a read is outstanding
  Duration deadline_{0};
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CONNECTION_STREAM_POLLER_H_
