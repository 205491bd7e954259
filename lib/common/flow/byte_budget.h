// ByteBudget is the one count of the memory that a gateway holds for its clients, whichever
// protocol they speak (gateway/design.md).
//
// Bytes are held for one of three uses. Each use has a share, so that none can starve the others:
//
//   work      requests and the results that they collect; they end by themselves
//   lasting   streams, and the states that they follow; at most half of the budget
//   unread    messages that a client has not taken; at most half, or a quarter for heavy clients
//
// Unread bytes return only if their client reads. When a call or a message needs their room,
// the stalled streams of the client that holds the most are therefore cut.
//
// The budget is thread-safe. A Charge is thread-compatible, and a Reader is thread-safe.
#ifndef RINGLEADER_COMMON_FLOW_BYTE_BUDGET_H_
#define RINGLEADER_COMMON_FLOW_BYTE_BUDGET_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/mutex.h"
#include "common/env/clock.h"

namespace ringleader::flow {

class ByteBudget {
 public:
  enum class Use : uint8_t { kWork, kLasting, kUnread };
  // A stream is stalled if its client has taken nothing for this long. A transport reports only
  // whole messages, so large ones get more time.
  static constexpr Duration kStallMin = std::chrono::seconds(2);
  static constexpr Duration kStallPerMiB = std::chrono::seconds(1);
  // A client that holds more unread bytes than this is heavy.
  static constexpr uint64_t kLightClientBytesMax = 1 << 20;

  // Charge holds bytes until it is destroyed.
  class Charge {
   public:
    Charge(std::shared_ptr<ByteBudget> budget, Use use) : budget_(std::move(budget)), use_(use) {}
    ~Charge() { Set(0); }
    Charge(const Charge&) = delete;
    Charge& operator=(const Charge&) = delete;

    // Returns false, and adds nothing, if the bytes do not fit.
    [[nodiscard]] bool TryAdd(uint64_t bytes);
    // Counts bytes that are held whether they fit or not.
    void Set(uint64_t bytes);
    uint64_t bytes() const { return bytes_; }

   private:
    const std::shared_ptr<ByteBudget> budget_;
    const Use use_;
    uint64_t bytes_ = 0;
  };

  // Reader holds the unread bytes of one stream.
  class Reader {
   public:
    // `client` names the connection. `cut` ends the stream at once, and may run on any thread.
    Reader(std::shared_ptr<ByteBudget> budget, std::string client, std::function<void()> cut)
        : budget_(std::move(budget)), client_(std::move(client)), cut_(std::move(cut)) {}
    ~Reader() { Set(0); }
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;

    // Returns whether the stream may queue another large message. It cuts stalled streams, possibly
    // this one, to make room. The caller must hold no lock that a `cut` needs.
    bool MakeRoom() { return budget_->MakeRoom(client_); }
    // Takes the bytes that are unread now. Fewer than before show that the client reads.
    void Set(uint64_t bytes) { budget_->SetUnread(*this, bytes); }

   private:
    friend class ByteBudget;

    const std::shared_ptr<ByteBudget> budget_;
    const std::string client_;
    const std::function<void()> cut_;
    // The budget's mutex guards the rest.
    uint64_t bytes_ = 0;
    uint64_t place_ = 0;  // in Client::readers, while it has bytes
    Instant since_;
    bool is_cut_ = false;
  };

  // The clock outlives every Reader.
  ByteBudget(uint64_t bytes_max, const Clock& clock) : bytes_max_(bytes_max), clock_(clock) {}

  // These two are for an owner that keeps its own sum.
  void Add(Use use, int64_t bytes) { HeldFor(use) += static_cast<uint64_t>(bytes); }
  [[nodiscard]] bool TryAdd(Use use, uint64_t bytes);

  // Cuts stalled streams if the unread bytes exceed the share of heavy clients. The caller must
  // hold no lock that a Reader's `cut` needs.
  void CutStalled();

  bool IsFull() const { return held() >= bytes_max_; }
  uint64_t held() const { return held(Use::kWork) + held(Use::kLasting) + held(Use::kUnread); }
  uint64_t held(Use use) const { return held_[static_cast<size_t>(use)]; }
  // Returns the unread bytes of the heavy clients, or of the light ones.
  uint64_t unread_by(bool heavy) const { return unread_by_[heavy ? 1 : 0]; }
  uint64_t bytes_max() const { return bytes_max_; }
  uint64_t cut_streams() const { return cut_streams_; }

 private:
  struct Client {
    uint64_t bytes = 0;
    std::map<uint64_t, Reader*> readers;  // the one that has waited longest is first
  };

  std::atomic<uint64_t>& HeldFor(Use use) { return held_[static_cast<size_t>(use)]; }
  bool MakeRoom(const std::string& client);
  bool HasRoom(const std::string& client);
  void SetUnread(Reader& reader, uint64_t bytes);
  void Move(Reader& reader, uint64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::vector<std::function<void()>> TakeStalled() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const uint64_t bytes_max_;
  const Clock& clock_;
  std::array<std::atomic<uint64_t>, 3> held_{};
  std::array<std::atomic<uint64_t>, 2> unread_by_{};
  std::atomic<uint64_t> cut_streams_{0};

  Mutex mutex_;
  std::map<std::string, Client> clients_ ABSL_GUARDED_BY(mutex_);  // that have unread bytes
  uint64_t places_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::flow

#endif  // RINGLEADER_COMMON_FLOW_BYTE_BUDGET_H_
