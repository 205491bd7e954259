// One attempt of a request: where it goes, and what follows from its answer.
#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/protocol/transactions.h"
#include "client/protocol/unchecked.h"
#include "client/routing/failed_connection.h"
#include "client/routing/incarnation.h"
#include "client/routing/reads/search.h"
#include "client/routing/request_key.h"
#include "client/routing/router.h"
#include "client/routing/router_operation.h"
#include "common/base/check.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "common/process/features.h"
#include "model/codec/index_codec.h"
#include "model/codec/key_codec.h"
#include "model/error_cause.h"
#include "model/large_items.h"

namespace ringleader::client {
namespace {

// At a busy partition, an attempt lasts up to this many times its usual time.
constexpr int kBusyAttemptFactor = 3;

uint32_t MillisecondsLeft(Duration left) {
  const int64_t whole = std::chrono::duration_cast<std::chrono::milliseconds>(left).count();
  return static_cast<uint32_t>(std::max<int64_t>(whole, 1));
}

// Returns the least time for an attempt. A Redis transaction can have 100,000 keys, and each
// repetition adds to the work of the node that is still busy with it.
Duration TimeForLargeTransaction(const data::v1::Request& request, Duration left) {
  constexpr Duration kTimePerKey = std::chrono::microseconds(500);
  // The home gives a step 5 s, and more if it has many keys.
  if (request.has_internal()) return left * 2 / 5;
  return std::min(ActionsOf(request).size() * kTimePerKey, left / 2);
}

data::v1::Response ValidationResponse(const absl::Status& status) {
  data::v1::Response response;
  response.set_error(data::v1::ERROR_VALIDATION);
  response.set_message(std::string(status.message()));
  response.set_cause(static_cast<uint32_t>(model::CauseOf(status)));
  return response;
}

// Children get the next ids. A coordinator's map lags by a few splits at most. A lower id that
// the map lacks belongs to a split that a recovery of the coordinators has forgotten. Each
// recovery also skips a fixed number of ids, which the map does not show until the next split.
bool MayBeOfSplit(const ClusterMap& map, uint64_t partition) {
  constexpr uint64_t kUnseenChildrenMax = 64;
  constexpr uint64_t kIdsSkippedByRecovery = 10'000;  // coordinator::kRecoverySkippedIds
  uint64_t highest = 0;
  for (const coordinator::v1::Partition* each : map.partitions())
    highest = std::max(highest, each->id());
  if (partition <= highest) return true;
  const uint64_t ahead = (partition - highest) % kIdsSkippedByRecovery;
  return std::min(ahead, kIdsSkippedByRecovery - ahead) <= kUnseenChildrenMax;
}

}  // namespace

void Router::Attempt(Operation& operation) {
  CHECK(operation.channel == nullptr);
  CHECK_EQ(operation.retry_timer, TimerId{0});
  const bool is_released = std::exchange(operation.is_released, false);
  // A timer that stood still with the machine may come before that of the deadline.
  if (Now() >= operation.deadline) return GiveUp(operation, "no answer in time");
  if ((operation.attempts > 0 || operation.was_held) &&
      (operation.may_have_happened ? operation.callers.HaveAllLeft()
                                   : operation.callers.HasAnyLeft()))
    return GiveUp(operation, "the caller has left");
  if (!map_.routable()) return WaitForMap(operation, "no coordinator has sent the cluster map yet");
  if (!Resolve(operation)) return;
  if (operation.request.has_transact_get() && ReadAcrossPartitions(operation)) return;
  if (operation.request.has_search() && SearchAcrossPartitions(operation)) return;
  if (!is_released && !held_.empty() && JoinHeld(operation)) return;
  if (operation.is_write() && !PrepareWrite(operation)) return;
  std::optional<Target> target = PickTarget(operation);
  if (!target.has_value()) {
    ++operation.attempts;
    operation.last_message =
        absl::StrCat("partition ", operation.partition, " has no node that could be asked");
    return RetryLater(operation, 0);
  }
  operation.target = *std::move(target);
  Send(operation);
}

// Returns true if every partition has to be searched. The parts then take the place of this
// attempt.
bool Router::SearchAcrossPartitions(Operation& operation) {
  if (operation.token.has_value() || options_.route == RouteMode::kCoordinators) return false;
  ++operation.attempts;
  operation.target = {};
  operation.last_sent = Now();
  operation.request.set_table_id(operation.table);
  const auto index = model::IndexCodec::Find(map_.FindTable(operation.table)->schema,
                                             IndexNameOf(operation.request));
  StartSearch(*this, operation.request, index->schema(), operation.deadline,
              [this, number = operation.number](data::v1::Response response) {
                Operation* const found = Find(number);
                if (found == nullptr) return;
                if (response.error() == data::v1::ERROR_WRONG_SCHEMA) return RetryLater(*found, 0);
                // Each part has had its own retries.
                response.error() == data::v1::ERROR_TABLE_NOT_FOUND
                    ? TableIsGone(*found, std::move(response))
                    : Finish(*found, std::move(response));
              });
  return true;
}

// Finds table, token and partition. False: the operation is over, or waits.
bool Router::Resolve(Operation& operation) {
  if (!ResolveTable(operation)) return false;
  const uint64_t wanted = operation.request.route().partition();
  if (operation.token.has_value()) {
    const uint64_t before =
        std::exchange(operation.partition, map_.FindByToken(*operation.token)->id());
    // Its keys may now belong to two partitions, so the sender has to group them again.
    const bool has_many_keys =
        operation.request.has_deliver_index() || operation.request.has_internal();
    if (has_many_keys && before != 0 && before != operation.partition) {
      FinishWith(operation, data::v1::ERROR_UNAVAILABLE, "the partition has split");
      return false;
    }
  } else if (operation.step != nullptr) {
    const auto* partition = map_.FindByToken(operation.step->from);
    operation.partition = partition->id();
    operation.step->last = partition->last_token();
  } else if (wanted != 0) {  // a scan of one partition
    if (operation.partition == 0) operation.partition = wanted;
    const auto* partition = map_.FindPartition(operation.partition);
    // The sender's map may be older or newer than this one.
    if (partition == nullptr && MayBeOfSplit(map_, wanted)) {
      FinishWith(operation, data::v1::ERROR_UNAVAILABLE,
                 absl::StrCat("partition ", wanted, " has split or is not known here yet"));
      return false;
    }
    if (partition == nullptr) {
      FinishWith(operation, data::v1::ERROR_VALIDATION,
                 absl::StrCat("There is no partition ", wanted));
      return false;
    }
    if (operation.caller_epoch != 0 && operation.caller_epoch != partition->epoch()) {
      FinishWith(operation, data::v1::ERROR_UNAVAILABLE,
                 absl::StrCat("partition ", wanted, " is known here as of epoch ",
                              partition->epoch(), ", not ", operation.caller_epoch));
      return false;
    }
  } else {  // a scan of all, through a coordinator
    operation.partition = map_.partitions().front()->id();
  }
  return true;
}

// Returns the active table that the request names. Returns null if the operation is over or waits.
const MapTable* Router::UsableTable(Operation& operation) {
  const data::v1::Request& request = operation.request;
  const bool is_by_id = request.table_case() == data::v1::Request::kTableId;
  const MapTable* table =
      is_by_id ? map_.FindTable(request.table_id()) : map_.FindTable(request.table_name());
  if (options_.loads_restored_tables && table != nullptr && !table->description.restore().empty())
    return table;
  // Who names an id has it from a map: where that is newer than this one, the table is not gone.
  const bool is_behind = is_by_id && (table == nullptr ? request.table_id() > map_.highest_table()
                                                       : table->description.state() ==
                                                             coordinator::v1::TABLE_STATE_CREATING);
  if (is_behind && Now() - operation.began >= options_.unknown_table_wait) {
    FinishWith(operation, data::v1::ERROR_UNAVAILABLE, "the table is not known here yet");
    return nullptr;
  }
  if (is_behind) {
    WaitForMap(operation, "the table is not known");
    return nullptr;
  }
  if (table == nullptr) {
    TableUnusable(operation, data::v1::ERROR_TABLE_NOT_FOUND, request.table_name());
    return nullptr;
  }
  // Of the routers inside servers, only the job runner's has a list of coordinators.
  if (model::IsReservedTable(table->schema.name) && !options_.coordinators.empty() &&
      !options_.loads_restored_tables) {
    FinishWith(operation, data::v1::ERROR_VALIDATION, model::kTableIsReserved);
    return nullptr;
  }
  if (table->description.state() != coordinator::v1::TABLE_STATE_ACTIVE) {
    TableUnusable(operation, data::v1::ERROR_TABLE_IN_USE, table->schema.name);
    return nullptr;
  }
  return table;
}

bool Router::ResolveTable(Operation& operation) {
  const data::v1::Request& request = operation.request;
  if (request.has_deliver_index() && options_.sends_internal) {
    // The receiver judges the table by the source's schema version, so this map's tables do not
    // matter.
    operation.table = request.table_id();
    operation.token = model::TokenInKey(request.deliver_index().changes(0).key());
    return true;
  }
  if (IsTransaction(request)) return ResolveActions(operation);
  // The caller may have the right to this prefix alone, and a node of 0.13 would return all keys.
  if (request.read_changes().has_prefix() &&
      !HasFeature(map_.cluster_version(), feature::kPrefixes)) {
    FinishWith(operation, data::v1::ERROR_UNAVAILABLE, "The cluster has no feeds of prefixes yet");
    return false;
  }
  if (request.has_read_changes() || (request.has_internal() && options_.sends_internal)) {
    operation.token =
        request.has_internal() ? request.internal().token() : request.read_changes().first_token();
    return true;
  }
  if (request.has_internal() || request.has_check()) {
    FinishWith(operation, data::v1::ERROR_VALIDATION,
               "This operation is valid only inside a transaction");
    return false;
  }
  // An index may be dropped and created again under its name, so every attempt resolves it.
  const bool reads_index = !IndexNameOf(request).empty();
  if (operation.table != 0 && !reads_index) return true;
  if (operation.step != nullptr) *operation.step = operation.asked;
  const MapTable* table = UsableTable(operation);
  if (table == nullptr) return false;
  if (reads_index && !AwaitIndex(operation, *table)) return false;
  const auto token = TokenOfRequest(request, table->schema);
  if (!token.ok()) {
    Finish(operation, ValidationResponse(token.status()));
    return false;
  }
  if (!request.has_scan()) {
    operation.token = *token;
  } else if (operation.step != nullptr && token->has_value()) {
    if (**token < operation.step->from || **token > operation.step->last) {
      FinishWith(operation, data::v1::ERROR_VALIDATION,
                 absl::StrCat("The provided starting key is invalid: Invalid ExclusiveStartKey. "
                              "Please use ExclusiveStartKey with correct Segment. TotalSegments: ",
                              request.scan().segments(), " Segment: ", request.scan().segment()));
      return false;
    }
    operation.step->from = **token;
  }
  if (request.table_case() != data::v1::Request::kTableId)
    operation.table_name = request.table_name();
  operation.table = table->schema.id;
  ResolveUnchanged(TableIncarnation(map_.formation(), operation.table), operation.request);
  if (operation.step != nullptr) operation.step->table = operation.table;
  return true;
}

// Returns true if the index can be read. Otherwise the operation waits briefly for a newer map and
// then fails, because the caller may have seen the index become active before this map did.
bool Router::AwaitIndex(Operation& operation, const MapTable& table) {
  const absl::Status readable = CheckIndexIsReadable(table.schema, IndexNameOf(operation.request));
  if (readable.ok()) return true;
  if (Now() - operation.began < options_.unknown_table_wait) {
    WaitForMap(operation, readable.message());
  } else {
    FinishWith(operation, data::v1::ERROR_VALIDATION, readable.message());
  }
  return false;
}

// What the map has may be old. Who names an id had it from a map: that one is not newer than this.
// What can be no table's name needs no asking.
void Router::TableUnusable(Operation& operation, data::v1::Error error, absl::string_view name) {
  const data::v1::Request& request = operation.request;
  const bool is_by_name = request.table_case() != data::v1::Request::kTableId;
  const bool can_be_asked =
      is_by_name && table_question_ &&
      (model::IsReservedTable(name) || model::ValidateName(name, "TableName").ok());
  if (operation.table_error != data::v1::ERROR_NONE) {
    error = operation.table_error;
  } else if (can_be_asked) {
    AskForTable(request.table_name());
    return WaitForMap(operation, "whether there is such a table is being asked");
  } else if (error == data::v1::ERROR_TABLE_NOT_FOUND &&
             Now() - operation.began < options_.unknown_table_wait) {
    return WaitForMap(operation, "the table is not known");
  }
  FinishWith(operation, error,
             error == data::v1::ERROR_TABLE_NOT_FOUND
                 ? "Requested resource not found"
                 : absl::StrCat("Table is being created or deleted: ", name));
}

// One question at a time for a name, and few in all: who waits comes again. Its answer holds for
// what began before it was asked.
void Router::AskForTable(const std::string& name) {
  if (tables_asked_for_.size() >= options_.table_questions_max) return;
  const Duration asked = Now();
  if (!tables_asked_for_.emplace(name, asked).second) return;
  const auto take = [this, name, asked](const absl::StatusOr<data::v1::Error>& answer) {
    tables_asked_for_.erase(name);
    // Nobody could say, and who waits asks again; or it is there, and the map will have it.
    if (!answer.ok() || *answer == data::v1::ERROR_NONE) return;
    const auto is_answered = [&](const Operation& operation) {
      return operation.table == 0 && operation.began <= asked &&
             operation.request.table_name() == name;
    };
    for (const auto& [number, operation] : operations_) {
      if (is_answered(*operation)) operation->table_error = *answer;
    }
    Wake(is_answered);
  };
  table_question_(name, options_.table_question_timeout, take);
}

// False: there is no sequence to be had now, and the operation waits.
bool Router::PrepareWrite(Operation& operation) {
  // An attempt that was not answered may still be on its way: from then on this is not the only
  // copy.
  const bool may_be_alone = !operation.may_have_happened;
  const bool is_numbered = operation.request.session().session() != 0;
  if (is_numbered && !operation.ticket.has_value()) {  // its caller's
    if (!may_be_alone) operation.request.mutable_session()->set_sole_copy(false);
    return true;
  }
  if (operation.ticket.has_value() && MUTANT("retry-is-a-new-write")) {
    sessions_.End(*operation.ticket);
    operation.ticket.reset();
  }
  if (!operation.ticket.has_value()) operation.ticket = sessions_.Begin(*operation.token);
  if (!operation.ticket.has_value()) {
    ++operation.attempts;
    operation.last_error = data::v1::ERROR_RESOURCE_EXHAUSTED;
    operation.last_message = "too many writes to this part of the ring are outstanding";
    RetryLater(operation, 0);
    return false;
  }
  operation.ticket->Fill(operation.request.mutable_session());
  operation.request.mutable_session()->set_sole_copy(may_be_alone || MUTANT("always-sole-copy"));
  return true;
}

void Router::Send(Operation& operation) {
  ++operation.attempts;
  ++counts_.attempts;
  if (operation.attempts > 1) {
    RARE_BRANCH("client: a request is sent again");
    ++counts_.retries;
  }
  const Duration now = operation.last_sent = Now();
  data::v1::Request& request = operation.request;
  const MapTable* table = map_.FindTable(operation.table);
  if (operation.table != 0) request.set_table_id(operation.table);
  const bool names_partition = !operation.target.is_coordinator || operation.step != nullptr ||
                               request.route().partition() != 0;
  // A search may have to read a large index, and a coordinator's scan thousands of empty
  // partitions, so their later attempts get more time.
  const bool may_be_long = request.has_search() || (request.has_scan() && !names_partition);
  const int factor = may_be_long && operation.attempts > 1 ? 3 : 1;
  const Duration timeout = std::max(factor * options_.attempt_timeout,
                                    TimeForLargeTransaction(request, operation.deadline - now));
  operation.attempt_ends = std::min(operation.deadline, now + kBusyAttemptFactor * timeout);
  // A node drops a read whose answer is no longer awaited. The copies of a write join each other.
  const bool is_plain_read = request.has_get() || request.has_query() || request.has_scan();
  const bool expires = is_plain_read && !operation.target.is_coordinator;
  request.set_timeout_ms(
      MillisecondsLeft((expires ? operation.attempt_ends : operation.deadline) - now));
  if (operation.target.is_coordinator && !request.has_scan()) {
    request.clear_route();  // it knows better
  } else if (names_partition) {
    request.mutable_route()->set_partition(operation.partition);
    request.mutable_route()->set_epoch(map_.FindPartition(operation.partition)->epoch());
  }
  if (!request.has_deliver_index()) {
    request.set_schema_version(
        operation.target.is_coordinator || table == nullptr ? 0 : table->schema.version);
  }
  std::shared_ptr<Channel> channel;
  if (!std::exchange(operation.has_failed_detour, false) ||
      destinations_.HasProvenDetour(operation.target.address))
    channel = destinations_.DetourTo(operation.target.address);
  if (channel == nullptr) channel = destinations_.ChannelTo(operation.target.address);
  const uint64_t id = channel->Submit(
      &request,
      [this, number = operation.number, attempt = operation.attempts](Completion&& completion) {
        Completed(number, attempt, std::move(completion));
      },
      request.has_get() ? gathering_.Wait(operation.table, map_.nodes().size()) : Duration(0));
  if (id == 0) {
    operation.last_error = data::v1::ERROR_RESOURCE_EXHAUSTED;
    operation.last_message =
        absl::StrCat("too many requests to ", operation.target.address, " are outstanding");
    return RetryLater(operation, 0);
  }
  operation.channel = std::move(channel);
  operation.channel_id = id;
  SetExpiry(operation, std::min(operation.deadline, now + timeout));
}

void Router::Completed(uint64_t number, int attempt, Completion&& completion) {
  Operation* operation = Find(number);
  CHECK(operation != nullptr && operation->attempts == attempt && operation->channel != nullptr)
      << "an answer to an attempt that was given up";
  const std::shared_ptr<Channel> channel = std::exchange(operation->channel, nullptr);
  if (completion.fate == Fate::kAnswered) {
    destinations_.NoteAnswer(operation->target.address, *channel);
    gathering_.NoteAnswer(operations_.size());
    if (operation->request.has_get())
      gathering_.NoteGetTime(operation->table, Now() - operation->last_sent);
    Duration* const progress = operation->ProgressAt(*channel);
    if (progress != nullptr && completion.response.error() == data::v1::ERROR_NONE)
      *progress = Now();
    const HeldRequests::Key key = operation->HeldKey(operation->target.leader.node);
    const bool frees_place = completion.response.throttling() != data::v1::THROTTLING_TABLE_QUEUE;
    if (!TriesFresherReplica(*operation, completion.response))
      Answered(*operation, std::move(completion.response));
    if (frees_place) held_.Finished(key);
    return;
  }
  NoteSilence(*operation, *channel);
  // With kAuto, nodes may be unreachable by design. The coordinator's answer must then stand.
  const bool is_unsent = options_.route == RouteMode::kAuto && !operation->target.is_coordinator &&
                         HadNoConnection(channel->address(), completion.status);
  NoAnswer(*operation, completion.fate == Fate::kUnknown && !is_unsent,
           absl::StrCat(operation->target.address, ": ", completion.status.ToString()));
}

void Router::Answered(Operation& operation, data::v1::Response&& response) {
  operation.last_error = response.error();
  if (response.error() != data::v1::ERROR_NONE) operation.last_message = response.message();
  operation.has_met_unchecked |= absl::StrContains(response.message(), kAwaitsCheck);
  switch (response.error()) {
    case data::v1::ERROR_WRONG_ROUTE:
      return WrongRoute(operation, response);
    case data::v1::ERROR_RESOURCE_EXHAUSTED:
      if (operation.request.has_internal() && !operation.request.is_patient()) break;
      if (response.throttling() == data::v1::THROTTLING_TABLE_QUEUE && MayHold(operation))
        return Hold(operation, response.retry_after_ms());
      if (response.is_final() || (options_.passes_throttling && !operation.may_have_happened))
        break;
      [[fallthrough]];
    case data::v1::ERROR_WRONG_SCHEMA:
    case data::v1::ERROR_UNAVAILABLE:
      if (operation.target.is_coordinator) ++coordinator_;
      return RetryElsewhere(operation, response.retry_after_ms());
    case data::v1::ERROR_INTERNAL:
    case data::v1::ERROR_UNKNOWN_OUTCOME:
      if (!operation.is_write()) break;
      if (response.is_final()) {
        response.set_error(data::v1::ERROR_UNKNOWN_OUTCOME);
        break;
      }
      operation.may_have_happened = true;
      return RetryLater(operation, response.retry_after_ms());
    case data::v1::ERROR_DEADLINE:  // of this copy only, if that had less time than the request
      if (operation.request.timeout_ms() <
          MillisecondsLeft(operation.deadline - operation.last_sent))
        return RetryLater(operation, 0);
      break;
    case data::v1::ERROR_SESSION_EXPIRED:
      return SessionExpired(operation, std::move(response));
    case data::v1::ERROR_TABLE_NOT_FOUND:
      if (IsTransaction(operation.request))
        return TableOfActionIsGone(operation, std::move(response));
      return TableIsGone(operation, std::move(response));
    case data::v1::ERROR_TRANSACTION_CANCELED:
      ++operation.cancellations;
      if (RetriesCanceledRead(operation)) return RetryLater(operation, 0);
      break;
    default:
      break;
  }
  retry_.Answered();
  Finish(operation, std::move(response));
}

// A node speaks of the table that this map has for the name, and there may be another by now. Whom
// the caller or a coordinator named is the table that was meant.
void Router::TableIsGone(Operation& operation, data::v1::Response response) {
  if (operation.table_name.empty() || operation.may_have_happened) {
    retry_.Answered();
    return Finish(operation, std::move(response));
  }
  ReturnTicket(operation);
  if (operation.step != nullptr) *operation.step = operation.asked;
  operation.table = 0;
  OutdateUnchanged(operation.request);
  operation.request.set_table_name(std::exchange(operation.table_name, {}));
  TableUnusable(operation, data::v1::ERROR_TABLE_NOT_FOUND, operation.request.table_name());
}

void Router::NoAnswer(Operation& operation, bool may_have_arrived, absl::string_view why) {
  if (may_have_arrived && operation.is_write()) operation.may_have_happened = true;
  operation.last_error = data::v1::ERROR_UNAVAILABLE;
  operation.last_message = std::string(why);
  operation.has_met_unchecked |= absl::StrContains(why, kAwaitsCheck);
  if (operation.target.is_coordinator) {
    ++coordinator_;
  } else if (operation.target.address == operation.target.leader.address) {
    operation.was_leader_unresponsive = true;
    map_.Refute(operation.partition, operation.target.leader, Now());
  }
  RetryElsewhere(operation, 0);
}

void Router::WrongRoute(Operation& operation, const data::v1::Response& response) {
  if (response.has_route_hint() && map_.Learn(response.route_hint())) {
    const uint64_t partition = operation.partition;
    Attempt(operation);  // at once: what is known has moved forward, so this can't go on
    LeaveDeposedLeaders();
    return Wake([partition](const Operation& waiting) { return waiting.partition == partition; });
  }
  if (operation.target.is_coordinator) {
    ++coordinator_;
  } else if (operation.target.address == operation.target.leader.address) {
    map_.Refute(operation.partition, operation.target.leader, Now());
  }
  RetryElsewhere(operation, response.retry_after_ms());
}

void Router::SessionExpired(Operation& operation, data::v1::Response response) {
  if (operation.may_have_happened || !operation.ticket.has_value()) {
    return Finish(operation, std::move(response));
  }
  // No attempt was carried out, and this sequence never will be.
  sessions_.Renew(*operation.ticket);
  ReturnTicket(operation);
  RetryLater(operation, 0);
}

// The next attempt takes a new sequence. No earlier one may have been carried out.
void Router::ReturnTicket(Operation& operation) {
  CHECK(!operation.may_have_happened);
  if (!operation.ticket.has_value()) return;
  sessions_.End(*operation.ticket);
  operation.ticket.reset();
  operation.request.clear_session();
}

// The attempt failed. Did the map learn of a newer leader while it was under way, then nothing will
// wake the operation any more: it is tried at once. Each time what is known has moved forward.
void Router::RetryElsewhere(Operation& operation, uint32_t retry_after_ms) {
  const auto* partition = map_.FindPartition(operation.partition);
  if (retry_after_ms == 0 && partition != nullptr) {
    const Leader leader = map_.LeaderOf(*partition, Now());
    const Leader& asked = operation.target.leader;
    if (leader.node != 0 && IsNewer(leader, asked.epoch, asked.term)) {
      return RetryAfter(operation, Duration(0), /*also_when_map_changes=*/false);
    }
  }
  RetryLater(operation, retry_after_ms);
}

void Router::RetryLater(Operation& operation, uint32_t retry_after_ms) {
  RetryAfter(operation,
             retry_.NextDelay(operation.attempts, std::chrono::milliseconds(retry_after_ms)),
             /*also_when_map_changes=*/retry_after_ms == 0);
}

void Router::WaitForMap(Operation& operation, absl::string_view why) {
  operation.last_message = std::string(why);
  RetryAfter(operation, options_.unknown_table_wait / 4, /*also_when_map_changes=*/true);
}

}  // namespace ringleader::client
