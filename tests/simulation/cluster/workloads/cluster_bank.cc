#include "tests/simulation/cluster/workloads/cluster_bank.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <memory>

#include "absl/strings/str_cat.h"
#include "model/item_codec.h"
#include "tests/simulation/cluster/workloads/cluster_pages.h"
#include "tests/simulation/cluster/workloads/cluster_rows.h"

namespace ringleader::simulation {
namespace {

constexpr int kBankPairs = 2;
constexpr int64_t kBankPauseMillisMax = 300;

// The cache gate does not watch ids with this prefix, of which there are many.
std::string LedgerId(int64_t transfer) { return absl::StrCat(kRowPrefix, transfer); }

std::string PairId(uint64_t pair, bool is_left) {
  return absl::StrCat(is_left ? "left-" : "right-", pair);
}

constexpr std::array<const char*, 3> kDuelIds = {"duel-left", "duel-right", "duel-judge"};

bool IsExplainedByFaults(data::v1::Error error) {
  return error != data::v1::ERROR_VALIDATION && error != data::v1::ERROR_TABLE_NOT_FOUND &&
         error != data::v1::ERROR_INTERNAL && error != data::v1::ERROR_TOKEN_MISMATCH &&
         error != data::v1::ERROR_TRIMMED;
}

}  // namespace

bool Bank::CreateTable(std::string* why_not) {
  if (!client_.has_value()) {
    client_.emplace(world_);
    random_ = world_.simulation().random().Fork();
    has_index_ = random_->Chance(0.5);
    for (int64_t left = random_->Between(3, 8); left > 0; --left)
      accounts_.push_back(absl::StrCat("account-", left));
  }
  const auto table =
      client_->CreateTable(kTable, coordinator::v1::STREAM_VIEW_NEW_AND_OLD_IMAGES, has_index_);
  *why_not = table.status().ToString();
  has_table_ = table.ok();
  if (has_table_) std::ranges::move(client_->ShardReads(*table), std::back_inserter(shards_));
  return has_table_;
}

void Bank::Start() {
  if (!has_table_) return;
  for (const Lane lane :
       {&Bank::Transfer, &Bank::Transfer, &Bank::RepeatTransfer, &Bank::Touch, &Bank::AdvancePair,
        &Bank::Duel, &Bank::Audit, &Bank::ReadPair, &Bank::FollowStream}) {
    (this->*lane)();
  }
}

void Bank::Send(data::v1::Request request, Lane lane,
                std::function<void(const data::v1::Response&)> take) {
  if (is_stopped_) return;
  ++under_way_;
  client_->Send(
      std::move(request), [this, lane, take = std::move(take)](const data::v1::Response& response) {
        --under_way_;
        if (!IsExplainedByFaults(response.error()))
          Wrong("an error that no fault explains: " + response.message());
        take(response);
        if (lane == nullptr) return;
        world_.simulation().At(std::chrono::milliseconds(random_->Between(1, kBankPauseMillisMax)),
                               [this, lane] { (this->*lane)(); });
      });
}

// Accounts start at 0 and may be overdrawn. The ledger item shows whether the transfer was applied.
void Bank::Transfer() {
  const int64_t number = ++last_transfer_;
  const uint64_t from = random_->Below(accounts_.size());
  const uint64_t to = (from + 1 + random_->Below(accounts_.size() - 1)) % accounts_.size();
  const int64_t amount = random_->Between(1, 100);
  const char* const condition =
      random_->Chance(0.3) ? "attribute_not_exists(balance) OR balance > :n" : "";
  std::vector<data::v1::Request> actions = {
      AddById(kTable, accounts_[from], "balance", -amount, condition),
      AddById(kTable, accounts_[to], "balance", amount),
      PutJson(kTable, absl::StrCat(R"({"id":")", LedgerId(number), R"(","source":)", from,
                                   R"(,"target":)", to, R"(,"amount":)", amount, "}"))};
  if (random_->Chance(0.3)) {
    actions.push_back(random_->Chance(0.5) ? PutJson(kTable, R"({"id":"scratch"})")
                                           : DeleteById(kTable, "scratch"));
  }
  SendTransfer(number,
               WriteTransaction(std::move(actions), random_->Chance(0.5) ? LedgerId(number) : ""),
               &Bank::Transfer);
}

// Sends an earlier transfer again as a new request with the same token.
void Bank::RepeatTransfer() {
  if (!repeatable_.has_value())
    return Send(GetById(kTable, "scratch"), &Bank::RepeatTransfer, [](const auto&) {});
  auto [number, request] = *std::exchange(repeatable_, std::nullopt);
  SendTransfer(number, std::move(request), &Bank::RepeatTransfer);
}

void Bank::SendTransfer(int64_t number, data::v1::Request request, Lane lane) {
  const bool was_acknowledged = acknowledged_.contains(number);
  Send(request, lane,
       [this, number, request, lane, was_acknowledged](const data::v1::Response& response) {
         if (response.error() == data::v1::ERROR_NONE) acknowledged_.insert(number);
         if (response.error() == data::v1::ERROR_UNKNOWN_OUTCOME) uncertain_.insert(number);
         const bool is_canceled = response.error() == data::v1::ERROR_TRANSACTION_CANCELED;
         if (is_canceled && was_acknowledged)
           Wrong(absl::StrCat("transfer ", number, " was committed and then canceled"));
         if (response.replayed()) ++counts_["bank: transfer replayed"];
         if (is_canceled) ++counts_["bank: transfer canceled"];
         if (lane == &Bank::Transfer && !request.transact_write().request_token().empty())
           repeatable_.emplace(number, request);
       });
}

void Bank::Touch() {
  Send(AddById(kTable, accounts_[random_->Below(accounts_.size())], "touches", 1), &Bank::Touch,
       [this](const data::v1::Response& response) {
         touches_acknowledged_ += response.error() == data::v1::ERROR_NONE ? 1 : 0;
         touches_uncertain_ += response.error() == data::v1::ERROR_UNKNOWN_OUTCOME ? 1 : 0;
       });
}

void Bank::AdvancePair() {
  const uint64_t pair = random_->Below(kBankPairs);
  Send(WriteTransaction({AddById(kTable, PairId(pair, true), "generation", 1),
                         AddById(kTable, PairId(pair, false), "generation", 1)}),
       &Bank::AdvancePair, [](const auto&) {});
}

// Each side enters the round only if the other has not. Both also check one item, which they share.
void Bank::Duel() {
  constexpr const char* kIsEarlier = "attribute_not_exists(duel) OR duel < :n";
  const int64_t round = ++last_duel_;
  const auto winners = std::make_shared<int>(0);
  for (const int side : {0, 1}) {
    data::v1::Request enter = AddById(kTable, kDuelIds[side], "duel", round, kIsEarlier);
    enter.mutable_update()->mutable_expressions()->set_update("SET duel = :n");
    Send(WriteTransaction({CheckById(kTable, kDuelIds[1 - side], kIsEarlier, round),
                           CheckById(kTable, kDuelIds[2], kIsEarlier, round), std::move(enter)}),
         side == 0 ? &Bank::Duel : nullptr,
         [this, round, winners](const data::v1::Response& response) {
           if (response.error() != data::v1::ERROR_NONE) return;
           ++counts_["bank: duel won"];
           if (++*winners > 1) Wrong(absl::StrCat("both sides have won duel ", round));
         });
  }
}

void Bank::Audit() {
  Send(ReadTransactionOf(kTable, accounts_), &Bank::Audit,
       [this](const data::v1::Response& response) {
         if (response.error() != data::v1::ERROR_NONE) return;
         int64_t sum = 0;
         for (const data::v1::Response& account : response.results())
           sum += NumberIn(account.item(), "balance");
         if (sum != 0) Wrong(absl::StrCat("a transactional read sees the sum ", sum));
         ++counts_["bank: audit"];
       });
}

// The reads use the cache of one of the clients that faults may kill or pause.
void Bank::ReadPair() {
  if (is_stopped_) return;
  world_.simulation().At(std::chrono::milliseconds(random_->Between(1, 60)),
                         [this] { ReadPair(); });
  const int reader = static_cast<int>(random_->Below(world_.options().clients));
  if (!world_.ClientRuns(reader) || pair_reads_ >= 16) return;
  const uint64_t pair = random_->Below(kBankPairs);
  const bool left_first = random_->Chance(0.5);
  const auto key = [pair](bool is_left) {
    return model::DecodeItem(KeyWithId(PairId(pair, is_left))).value();
  };
  const auto generation = [](const ReadResult& read) {
    return NumberIn(model::EncodeItem(read.item), "generation");
  };
  if (random_->Chance(0.3))
    CachePage(world_.connection(reader), kTable, QueryWhere("id", PairId(pair, left_first)));
  ++pair_reads_;
  world_.connection(reader).GetAsync(
      kTable, key(left_first), {}, [=, this](const absl::StatusOr<ReadResult>& first) {
        --pair_reads_;
        if (!first.ok() || !world_.ClientRuns(reader)) return;
        world_.connection(reader).GetAsync(
            kTable, key(!left_first), {},
            [=, this, seen = generation(*first)](const absl::StatusOr<ReadResult>& second) {
              if (!second.ok()) return;
              ++counts_["bank: pair read"];
              if (generation(*second) >= seen) return;
              Wrong(absl::StrCat("a client saw pair ", pair, " at generation ", seen,
                                 " and then at ", generation(*second)));
            });
      });
}

void Bank::FollowStream() {
  data::v1::Request& read = shards_[random_->Below(shards_.size())];
  read.mutable_read_changes()->set_limit(static_cast<uint32_t>(random_->Between(1, 20)));
  Send(read, &Bank::FollowStream, [this, &read](const data::v1::Response& response) {
    if (response.error() == data::v1::ERROR_NONE) TakeChanges(read, response.changes());
  });
}

void Bank::TakeChanges(data::v1::Request& read, const data::v1::Changes& changes) {
  for (const data::v1::ChangeRecord& record : changes.records()) {
    std::string& item = streamed_[record.key()];
    if (record.old_item() != item || record.new_item() == item) {
      Wrong(absl::StrCat("stream record ", record.sequence(),
                         " does not continue the history of its item"));
    }
    item = record.new_item();
    history_.push_back(record);
    if (item.empty()) streamed_.erase(record.key());
    ++counts_["bank: stream record"];
  }
  read.mutable_read_changes()->set_start(data::v1::ReadChanges::START_AT);
  read.mutable_read_changes()->set_sequence(changes.next());
  const coordinator::v1::Split* split =
      changes.split() ? client_->map().FindSplit(read.read_changes().shard()) : nullptr;
  if (split == nullptr) return;
  ++counts_["bank: stream continues in the children"];
  read.mutable_read_changes()->set_sequence(0);
  read.mutable_read_changes()->set_shard(split->lower());
  data::v1::ReadChanges& upper = *shards_.emplace_back(read).mutable_read_changes();
  upper.set_shard(split->upper());
  upper.set_first_token(split->token());
}

absl::StatusOr<Bank::Items> Bank::ScanAll(const std::string& table, const std::string& index) {
  Items items;
  QueryOptions options{.index = index};
  do {
    ASSIGN_OR_RETURN(const QueryPage page, world_.administration().Scan(table, options));
    for (const Item& item : page.items) {
      Item key;
      key.Set("id", *item.Find("id"));
      if (!items.emplace(model::EncodeItem(key), model::EncodeItem(item)).second)
        return absl::InternalError("an item is listed twice");
    }
    options.start_key = page.last_key;
  } while (!options.start_key.empty());
  return items;
}

void Bank::CheckBalances(const Items& items) {
  std::vector<int64_t> balances(accounts_.size());
  for (int64_t number = 1; number <= last_transfer_; ++number) {
    const auto entry = items.find(KeyWithId(LedgerId(number)));
    const bool is_applied = entry != items.end();
    if (is_applied != acknowledged_.contains(number) &&
        !(is_applied && uncertain_.contains(number))) {
      return Wrong(absl::StrCat("transfer ", number,
                                is_applied ? " was refused and is applied" : " is lost"));
    }
    if (!is_applied) continue;
    balances[NumberIn(entry->second, "source")] -= NumberIn(entry->second, "amount");
    balances[NumberIn(entry->second, "target")] += NumberIn(entry->second, "amount");
    ++counts_["bank: transfer applied"];
  }
  int64_t touches = 0;
  for (size_t i = 0; i < accounts_.size(); ++i) {
    const auto found = items.find(KeyWithId(accounts_[i]));
    const std::string account = found == items.end() ? "" : found->second;
    touches += NumberIn(account, "touches");
    if (NumberIn(account, "balance") == balances[i]) continue;
    return Wrong(absl::StrCat(accounts_[i], " has ", NumberIn(account, "balance"),
                              ", and the ledger says ", balances[i]));
  }
  if (touches < touches_acknowledged_ || touches > touches_acknowledged_ + touches_uncertain_) {
    Wrong(absl::StrCat(touches, " plain writes are applied, and ", touches_acknowledged_,
                       " were acknowledged"));
  }
}

// A scan waits for write locks, and the updates conflict with all locks.
bool Bank::Check(std::string* why_not) {
  if (!has_table_) return true;
  *why_not = "requests are under way";
  if (under_way_ > 0) return false;
  std::vector<data::v1::Request> probes;
  for (const std::string& id : accounts_) probes.push_back(AddById(kTable, id, "probes", 0));
  for (const char* id : kDuelIds) probes.push_back(AddById(kTable, id, "probes", 0));
  const data::v1::Response checked = client_->Execute(WriteTransaction(std::move(probes)));
  const absl::StatusOr<Items> items = ScanAll(kTable, "");
  const absl::StatusOr<Items> entries = has_index_ ? ScanAll(kTable, "by-balance") : Items();
  *why_not = absl::StrCat(checked.message(), "; ", items.status().ToString(), "; ",
                          entries.status().ToString());
  if (checked.error() != data::v1::ERROR_NONE || !items.ok() || !entries.ok()) return false;
  for (size_t i = 0; i < shards_.size(); ++i) {  // the list grows with each split
    data::v1::Request& read = shards_[i];
    read.mutable_read_changes()->set_limit(0);
    data::v1::Response page;
    do {
      page = client_->Execute(read);
      *why_not = page.message();
      if (page.error() != data::v1::ERROR_NONE) return false;
      TakeChanges(read, page.changes());
    } while (page.changes().records_size() > 0 || page.changes().split());
  }
  Items indexed = *items;
  std::erase_if(indexed, [this](const auto& item) {
    return !has_index_ || model::DecodeItem(item.second)->Find("balance") == nullptr;
  });
  *why_not = indexed == *entries ? "the stream differs from the table"
                                 : "the index differs from the table";
  if (indexed != *entries || streamed_ != *items) return false;
  CheckBalances(*items);
  return true;
}

}  // namespace ringleader::simulation
