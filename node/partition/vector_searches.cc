#include "node/partition/vector_searches.h"

#include <utility>
#include <vector>

#include "common/base/check.h"
#include "node/execution/evaluate.h"
#include "node/search/group_searcher.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

// A structure that was unused for this long is dropped on a follower, or when memory is short.
constexpr Duration kStructureIdleAfter = std::chrono::seconds(20);

}  // namespace

// Sorts the keys of a write batch by group.
class VectorSearches::Changes : public leveldb::WriteBatch::Handler {
 public:
  explicit Changes(const Groups& groups) : groups_(groups) {}

  void Put(const leveldb::Slice& key, const leveldb::Slice&) override { Note(ViewOf(key)); }
  void Delete(const leveldb::Slice& key) override { Note(ViewOf(key)); }

  void Post() {
    for (auto& [group, keys] : keys_)
      groups_.find(group)->second.searcher->PostChanges(std::move(keys));
  }

 private:
  void Note(absl::string_view key) {
    auto group = groups_.upper_bound(key);
    if (group != groups_.begin() && (--group)->second.searcher->group().keys.Contains(key))
      keys_[group->first].emplace_back(key);
  }

  const Groups& groups_;
  std::map<absl::string_view, std::vector<std::string>> keys_;
};

VectorSearches::VectorSearches(const ReplicaContext& context)
    : context_(context),
      self_(std::make_shared<VectorSearches*>(this)),
      reader_(std::make_shared<SharedReader>(context.state.store().database())) {
  context_.state.ObserveWrites(std::bind_front(&VectorSearches::Follow, this));
}

VectorSearches::~VectorSearches() {
  *self_ = nullptr;
  reader_->Close();
  context_.state.ObserveWrites(nullptr);
  while (!running_.empty())
    Answer(running_.begin()->first,
           ErrorResponse(data::v1::ERROR_UNAVAILABLE, "the replica was closed"));
  for (const auto& [start, group] : groups_) group.searcher->PostClose();
}

void VectorSearches::Follow(const leveldb::WriteBatch& batch) {
  if (groups_.empty()) return;
  Changes changes(groups_);
  const leveldb::Status iterated = batch.Iterate(&changes);
  CHECK(iterated.ok()) << "the store has taken a malformed batch";
  changes.Post();
}

void VectorSearches::Start(WaitingRequest read, const TableInfo& table) {
  CHECK(context_.place.searches != nullptr);
  auto plan =
      SearchPlan::Make(read.pending.request.search(), table.schema, *context_.state.stored().range);
  if (!plan.ok()) return context_.requests.AnswerWaiting(read, StatusResponse(plan.status()));
  Group& group = groups_[(*plan)->group.keys.start];
  if (group.searcher == nullptr) {
    group.searcher =
        std::make_shared<GroupSearcher>((*plan)->group, reader_, *context_.place.searches);
  }
  ++group.searches;
  group.used = context_.Now();
  const uint64_t number = ++last_number_;
  auto done = [self = self_, applier = Executor::Current(),
               number](absl::StatusOr<data::v1::Response> result) {
    applier->Post([self, number, posted = std::move(result)]() mutable {
      if (*self != nullptr) (*self)->Finished(number, std::move(posted));
    });
  };
  const auto search = std::make_shared<RunningSearch>(*std::move(plan), std::move(done));
  running_.emplace(number, Running{std::move(read), search, &group});
  group.searcher->PostSearch(search);
}

// A dropped index is recorded as a retired table.
bool VectorSearches::HasIndexOf(const Group& group) const {
  return !context_.state.tables().retired().Contains(group.searcher->group().index);
}

void VectorSearches::Finished(uint64_t number, absl::StatusOr<data::v1::Response> result) {
  Store& store = context_.state.store();
  if (!result.ok() && !absl::IsCancelled(result.status())) store.MarkDamaged(result.status());
  const auto found = running_.find(number);
  if (found == running_.end()) return;
  if (!store.failure().ok() && !absl::IsResourceExhausted(store.failure()))
    return Answer(number, StorageDamaged());
  if (!result.ok())
    return Answer(number, ErrorResponse(data::v1::ERROR_UNAVAILABLE, result.status().message()));
  // The purge may have removed entries before the search read them.
  if (!HasIndexOf(*found->second.group))
    return Answer(number, ErrorResponse(data::v1::ERROR_WRONG_SCHEMA,
                                        "the index was deleted during the search"));
  if (result->has_matches())
    result->mutable_matches()->set_last_token(context_.state.stored().range->last);
  Answer(number, *std::move(result));
}

void VectorSearches::Answer(uint64_t number, data::v1::Response response) {
  Running running = std::move(running_.extract(number).mapped());
  running.search->Abandon();
  --running.group->searches;
  context_.requests.AnswerWaiting(running.read, std::move(response));
}

void VectorSearches::Maintain(bool leads) {
  if (groups_.empty()) return;
  for (auto next = running_.begin(); next != running_.end();) {
    const auto& [number, running] = *next++;
    if (context_.requests.IsPastItsTime(running.read.pending)) Answer(number, PastItsTime());
  }
  const uint64_t shortages = context_.place.searches->shortages();
  const bool drops_idle = std::exchange(shortages_, shortages) != shortages || !leads;
  const Instant now = context_.Now();
  std::erase_if(groups_, [&](const Groups::value_type& each) {
    const Group& group = each.second;
    const bool is_useful = group.searcher->is_large() && HasIndexOf(group) &&
                           !context_.state.seal().has_value() &&
                           !(drops_idle && WaiterElapsed(group.used, now) >= kStructureIdleAfter);
    if (is_useful || group.searches > 0) return false;
    group.searcher->PostClose();
    return true;
  });
}

}  // namespace ringleader
