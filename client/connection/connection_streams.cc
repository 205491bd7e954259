// The client's StreamReader.
#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/calls/client_request.h"
#include "client/connection/connection.h"
#include "client/connection/stream_poller.h"
#include "client/connection/stream_position.h"
#include "client/routing/reads/shards.h"
#include "client/routing/reads/stream_follower.h"

namespace ringleader::client {
namespace {

// Each shard returns up to 1 MiB.
constexpr size_t kParallelShardsMax = 16;

}  // namespace

// The position in all shards of a stream. It is positioned on the caller's thread, and then read on
// the router's executor.
class ShardedReader {
 public:
  ShardedReader(Connection& connection, const RequestSender& router,
                const coordinator::v1::Stream& stream)
      : connection_(connection),
        router_(router),
        follower_{stream.table_id(), stream.id(), /*begins_at_oldest=*/true,
                  /*is_background=*/false} {
    position_.stream = stream.id();
    connection_.RunAndWait([this](RequestSender&) { ReadShards(); });
    for (const auto& [id, shard] : shards_) {
      if (shard.parent == 0) Open(id);
    }
  }

  absl::Status Resume(const StreamPosition& saved) {
    if (saved.formation != position_.formation || !IsComplete(saved)) {
      return MakeError(ErrorKind::kValidation,
                       "the stream position is incomplete or comes from another cluster");
    }
    position_ = saved;
    open_.clear();
    for (const auto& [id, next] : saved.next) open_.push_back(id);
    return absl::OkStatus();
  }

  absl::Status SkipToLatest() {
    open_.clear();
    position_.next.clear();
    for (const auto& [id, shard] : shards_) {
      if (shard.split_ms == 0) Open(id);
    }
    for (size_t left = open_.size(); left > 0;) {
      const auto responses = connection_.ExecuteAndWait(NextRound(left, /*is_latest=*/true));
      for (size_t i = 0; i < responses.size(); ++i) {
        RETURN_IF_ERROR(StatusOfResponse(responses[i]));
        position_.next[round_[i]] = responses[i].changes().next();
      }
    }
    return absl::OkStatus();
  }

  // Asks each shard once, until some have records. `done` must keep this object alive.
  void Read(Callback<StreamPage> done) {
    unasked_ = open_.size();
    unavailable_ = absl::OkStatus();
    ReadRound(std::move(done));
  }

  std::string position() const { return position_.Text(); }

 private:
  using Responses = std::vector<data::v1::Response>;  // in the order of `round_`

  void ReadRound(Callback<StreamPage> done) {
    auto receive = [this, deliver = std::move(done)](const Responses& responses) mutable {
      absl::StatusOr<StreamPage> page = PageOf(responses);
      const bool is_empty = page.ok() && page->records.empty();
      if (is_empty && unasked_ > 0) return ReadRound(std::move(deliver));
      if (is_empty && !unavailable_.ok()) page = unavailable_;
      deliver(std::move(page));
    };
    connection_.ExecuteAll(NextRound(unasked_, /*is_latest=*/false), std::move(receive));
  }

  absl::StatusOr<StreamPage> PageOf(const Responses& responses) {
    StreamPage page;
    for (size_t i = 0; i < responses.size(); ++i) {
      const absl::Status status = StatusOfResponse(responses[i]);
      if (IsTransient(status)) {
        unavailable_.Update(status);
      } else {
        RETURN_IF_ERROR(AppendStreamRecords(round_[i], responses[i], page.records));
      }
    }
    // The position advances only once nothing can fail.
    for (size_t i = 0; i < responses.size(); ++i) unasked_ += Advance(round_[i], responses[i]);
    page.ended = open_.empty();
    return page;
  }

  void ReadShards() {
    position_.formation = router_.map().formation();
    shards_ = ShardsOfStream(router_.map(), position_.stream);
    splits_ = router_.map().splits();
  }

  ShardPosition PositionOf(uint64_t shard) const {
    return {shard, shards_.at(shard).first_token, position_.next.at(shard)};
  }

  void Open(uint64_t shard) {
    open_.push_back(shard);
    position_.next[shard] = 0;
  }

  // Returns true if the position has exactly one shard from each line of ancestors.
  bool IsComplete(const StreamPosition& saved) const {
    const auto is_known = [this](const auto& each) { return shards_.contains(each.first); };
    return std::ranges::all_of(saved.next, is_known) &&
           std::ranges::all_of(shards_, [&](const auto& each) {
             size_t found = 0;
             for (uint64_t id = each.first; id != 0; id = shards_.at(id).parent)
               found += saved.next.count(id);
             return found == 1 || each.second.split_ms != 0;
           });
  }

  // Returns requests for the shards at the front of `open_` and moves them to its back, so that a
  // busy shard cannot starve the others. Subtracts their number from `left`.
  std::vector<data::v1::Request> NextRound(size_t& left, bool is_latest) {
    std::vector<data::v1::Request> requests(std::min(left, kParallelShardsMax));
    left -= requests.size();
    round_.clear();
    for (data::v1::Request& request : requests) {
      const ShardPosition shard = PositionOf(open_.front());
      open_.pop_front();
      open_.push_back(shard.id);
      request = is_latest ? follower_.ReadEnd(shard) : follower_.Read(shard);
      round_.push_back(shard.id);
    }
    return requests;
  }

  // Returns the number of children that it has opened. They go first, so that this Read reaches
  // them. A parent stays open until the map shows its children.
  size_t Advance(uint64_t shard, const data::v1::Response& response) {
    if (response.changes().split()) ReadShards();
    const auto split = splits_.find(shard);
    const ShardStep step =
        StepAfter(PositionOf(shard), response, split == splits_.end() ? nullptr : &split->second);
    position_.next.erase(shard);
    for (const ShardPosition& next : step.next) position_.next[next.id] = next.next;
    if (step.state == ShardStep::kClosed || step.state == ShardStep::kSplit)
      std::erase(open_, shard);
    if (step.state != ShardStep::kSplit) return 0;
    for (const ShardPosition& child : step.next) open_.push_front(child.id);
    return step.next.size();
  }

  Connection& connection_;
  const RequestSender& router_;
  const StreamFollower follower_;
  StreamPosition position_;
  std::map<uint64_t, Shard> shards_;
  std::map<uint64_t, coordinator::v1::Split> splits_;  // by parent
  std::deque<uint64_t> open_;  // the shards that may have more records, in the order of their turns
  std::vector<uint64_t> round_;  // the shards that are being asked
  size_t unasked_ = 0;           // the shards that this Read has yet to ask
  absl::Status unavailable_;     // the first transient error of this Read
};

// The application's handle, which passes each call to the executor.
class Connection::Reader : public StreamReader {
 public:
  Reader(Connection& connection, const std::shared_ptr<ShardedReader>& shards)
      : connection_(connection),
        shards_(shards),
        poller_(std::make_shared<StreamPoller>(connection.router(), *connection.executor_,
                                               std::bind_front(&ShardedReader::Read, shards))) {}
  ~Reader() override {
    if (has_read_async_ && connection_.CheckProcess().ok())
      connection_.executor_->Post([poller = poller_] { poller->Close(); });
  }

  absl::StatusOr<StreamPage> Read() override { return ReadWithin({}); }

  absl::StatusOr<StreamPage> ReadWithin(std::chrono::milliseconds wait_max) override {
    connection_.CheckMayWait();
    Awaited<absl::StatusOr<StreamPage>> awaited;
    Start(wait_max, awaited.Done());
    return awaited.Wait();
  }

  void ReadAsync(std::chrono::milliseconds wait_max, Callback<StreamPage> done) override {
    has_read_async_ = true;
    Start(wait_max, std::move(done));
  }

  std::string position() const override { return shards_->position(); }

 private:
  void Start(std::chrono::milliseconds wait_max, Callback<StreamPage> done) {
    if (const absl::Status usable = connection_.CheckProcess(); !usable.ok()) return done(usable);
    connection_.executor_->Post([poller = poller_, wait_max, deliver = std::move(done)]() mutable {
      poller->Read(wait_max, std::move(deliver));
    });
  }

  Connection& connection_;
  const std::shared_ptr<ShardedReader> shards_;
  const std::shared_ptr<StreamPoller> poller_;
  bool has_read_async_ = false;  // otherwise no read can be outstanding in the destructor
};

absl::StatusOr<std::unique_ptr<StreamReader>> Connection::OpenStream(absl::string_view table,
                                                                     const StreamOptions& options) {
  StreamPosition saved;
  if (!options.position.empty()) {
    ASSIGN_OR_RETURN(saved, StreamPosition::Parse(options.position));
  }
  if (const absl::Status valid = model::ValidateName(table, "TableName"); !valid.ok()) {
    return MakeError(ErrorKind::kValidation, valid.message());
  }
  coordinator::v1::ListStreamsRequest request;
  request.set_table_name(std::string(table));
  ASSIGN_OR_RETURN(const auto listed,
                   Administer<coordinator::v1::ListStreamsResponse>("ListStreams", request));
  // A disabled stream may be that of a deleted table, which an existing table of the name hides.
  // A caller with only the permissions for streams cannot tell, and gets the newest one.
  uint64_t table_id = 0;
  const bool is_enabled =
      !listed.streams().empty() && listed.streams().rbegin()->disabled_ms() == 0;
  if (options.position.empty() && !is_enabled) {
    const absl::StatusOr<TableDescription> described = DescribeTable(table);
    const ErrorKind kind = KindOf(described.status());
    if (described.ok()) {
      table_id = described->id;
    } else if (listed.streams().empty() ||
               (kind != ErrorKind::kTableNotFound && kind != ErrorKind::kPermissionDenied)) {
      return described.status();
    }
  }
  const auto stream =
      std::find_if(listed.streams().rbegin(), listed.streams().rend(), [&](const auto& each) {
        if (!options.position.empty()) return each.id() == saved.stream;
        return table_id == 0 || each.table_id() == table_id;
      });
  if (stream == listed.streams().rend()) {
    if (!options.position.empty()) {
      return MakeError(ErrorKind::kTrimmed,
                       absl::StrCat("the position belongs to another table than ", table,
                                    ", or its stream was disabled more than 24 hours ago"));
    }
    return MakeError(
        ErrorKind::kNotFound,
        absl::StrCat("table ", table, " has no stream; enable one with `ringctl table ", "update ",
                     table, " --stream new-and-old-images`"));
  }
  auto reader = std::make_shared<ShardedReader>(*this, router(), *stream);
  if (!options.position.empty()) {
    RETURN_IF_ERROR(reader->Resume(saved));
  } else if (options.start == StreamOptions::Start::kLatest) {
    RETURN_IF_ERROR(reader->SkipToLatest());
  }
  return std::make_unique<Reader>(*this, reader);
}

}  // namespace ringleader::client
