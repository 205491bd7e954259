#include "client/key_value/locks/lock_line.h"

#include <algorithm>
#include <utility>

#include "client/calls/client_request.h"
#include "client/key_value/opened_table.h"
#include "common/probes/mutants.h"

namespace ringleader::key_value {
namespace {

// The search for the next live place widens from the first number of tickets to the second.
constexpr uint64_t kSearchedPlacesMin = 3;
constexpr uint64_t kSearchedPlacesMax = 192;

absl::Status StatusOfWrite(const OpenedTable::Written& written) { return written.status(); }

absl::StatusOr<LockLine::View> ViewOfLine(uint64_t first,
                                          const std::vector<data::v1::Response>& responses) {
  LockLine::View view;
  for (size_t i = 0; i < responses.size(); ++i) {
    ASSIGN_OR_RETURN(ReadResult read, client::ReadResultOf(responses[i]));
    if (i == 0) {
      if (auto line = FromItem<LineRecord>(read.item); line.ok()) view.line = *line;
    } else if (auto place = FromItem<PlaceRecord>(read.item);
               place.ok() && place->ticket == first + i - 1) {
      view.places.push_back(*std::move(place));
    }
  }
  return view;
}

}  // namespace

LockLine::LockLine(Runtime& runtime, OpenedTable table, absl::string_view name)
    : runtime_(runtime.shared_from_this()), table_(std::move(table)), name_(name) {}

Future<absl::StatusOr<LockLine::View>> LockLine::Read(uint64_t first, uint64_t count) const {
  std::vector<Future<data::v1::Response>> gets;
  const auto add = [&](const Attributes& key) {
    data::v1::Request get = client::GetRequest(table_.name(), *key.item(), {});
    get.set_wants_time(true);  // no cache answers such a read
    gets.push_back(table_.Send(std::move(get)));
  };
  add(LockLineKey(name_));
  for (uint64_t i = 0; i < count; ++i) add(LockPlaceKey(name_, first + i));
  return WhenAll(std::move(gets)).Then([first](const std::vector<data::v1::Response>& responses) {
    return ViewOfLine(first, responses);
  });
}

Future<absl::StatusOr<LineRecord>> LockLine::IssueTicket() const {
  return table_
      .UpdateAsync(LockLineKey(name_),
                   "SET first_ticket = if_not_exists(first_ticket, :zero), "
                   "beats = if_not_exists(beats, :zero), "
                   "renewed_ms = if_not_exists(renewed_ms, :now) ADD next_ticket :one",
                   {{":zero", 0}, {":one", 1}, {":now", now_ms()}},
                   {.return_values = ReturnValues::kUpdatedNew})
      .Then([](const OpenedTable::Written& written) -> absl::StatusOr<LineRecord> {
        RETURN_IF_ERROR(written.status());
        return FromItem<LineRecord>(written->item);
      });
}

LockLine::Written LockLine::WritePlace(const PlaceRecord& place) const {
  return table_.UpdateAsync(
      LockPlaceKey(name_, place.ticket),
      "SET ticket = :ticket, waiter_id = :id, claim = :claim, beats = :beats, waiter = :waiter",
      {{":ticket", place.ticket},
       {":id", place.waiter_id},
       {":claim", place.claim},
       {":beats", place.beats},
       {":waiter", place.waiter}});
}

// A user who may not delete an item empties it, and later tickets use its key again.
Future<absl::Status> LockLine::Erase(const Attributes& key, const std::string& attributes,
                                     const std::string& condition, const Attributes& values) const {
  return Future<absl::Status>::Start([&](auto done) {
    table_.RemoveAsync(key, condition, values)
        .OnReady([line = *this, key, attributes, condition, values,
                  done](const OpenedTable::Written& removed) {
          if (KindOf(removed.status()) != ErrorKind::kPermissionDenied)
            return done(removed.status());
          line.table_.UpdateAsync(key, "REMOVE " + attributes, values, {.condition = condition})
              .OnReady(
                  [line, done](const OpenedTable::Written& emptied) { done(emptied.status()); });
        });
  });
}

Future<absl::Status> LockLine::RemovePlace(uint64_t ticket, uint64_t claim) const {
  return Erase(LockPlaceKey(name_, ticket), "ticket, waiter_id, claim, beats, waiter",
               "attribute_not_exists(claim) OR claim = :claim", {{":claim", claim}});
}

LockLine::Written LockLine::Readmit(const std::optional<LineRecord>& line, uint64_t ticket) const {
  const Attributes key = LockLineKey(name_);
  if (!line.has_value()) {
    return table_.UpdateAsync(
        key, "SET first_ticket = :ticket, next_ticket = :next, beats = :zero, renewed_ms = :now",
        {{":ticket", ticket}, {":next", ticket + 1}, {":zero", 0}, {":now", now_ms()}},
        {.condition = "attribute_not_exists(next_ticket)"});
  }
  if (ticket >= line->next_ticket) {
    return table_.UpdateAsync(key, "SET next_ticket = :next", {{":next", ticket + 1}},
                              {.condition = "next_ticket < :next"});
  }
  return table_.UpdateAsync(key, "SET first_ticket = :ticket, renewed_ms = :now ADD beats :one",
                            {{":ticket", ticket}, {":now", now_ms()}, {":one", 1}},
                            {.condition = "first_ticket > :ticket"});
}

LockLine::Written LockLine::Beat(uint64_t ticket) const {
  return table_.UpdateAsync(LockLineKey(name_), "SET renewed_ms = :now ADD beats :one",
                            {{":ticket", ticket}, {":now", now_ms()}, {":one", 1}},
                            {.condition = "first_ticket = :ticket"});
}

LockLine::Written LockLine::CutOff(const LineRecord& line) const {
  return table_.UpdateAsync(
      LockLineKey(name_), "SET cutoff = :beats, renewed_ms = :now ADD beats :one",
      {{":beats", line.beats}, {":first", line.first_ticket}, {":now", now_ms()}, {":one", 1}},
      {.condition = "beats = :beats AND first_ticket = :first"});
}

LockLine::Written LockLine::Ring(uint64_t waiter) const {
  return table_.UpdateAsync(LockBellKey(waiter), "ADD rings :one", {{":one", 1}});
}

Future<absl::Status> LockLine::MoveTurn(const LineRecord& line, uint64_t ticket) const {
  if (ticket == line.next_ticket) {
    return Erase(LockLineKey(name_), "first_ticket, next_ticket, beats, cutoff, renewed_ms",
                 "first_ticket = :first AND next_ticket = :next",
                 {{":first", line.first_ticket}, {":next", ticket}});
  }
  return table_
      .UpdateAsync(
          LockLineKey(name_), "SET first_ticket = :ticket, renewed_ms = :now ADD beats :one",
          {{":ticket", ticket}, {":first", line.first_ticket}, {":now", now_ms()}, {":one", 1}},
          {.condition = "first_ticket = :first AND next_ticket > :ticket"})
      .Then(&StatusOfWrite);
}

Future<absl::Status> LockLine::PassTurn(uint64_t ticket, std::optional<uint64_t> claim) const {
  return FindSuccessor(*this, ticket, claim);
}

// A waiter that joins or leaves writes its place and then reads the line. This writes the line and
// then reads the places again, so one of the two notices the other.
Future<absl::Status> LockLine::FindSuccessor(LockLine line, uint64_t ticket,
                                             std::optional<uint64_t> claim) {
  const uint64_t gone = ticket;
  uint64_t passed = ticket;  // the tickets from this one up to `ticket` have just lost their turn
  for (uint64_t width = kSearchedPlacesMin;;) {
    auto reading = line.Read(passed, ticket - passed + width);
    const absl::StatusOr<View> view = co_await reading;
    if (!view.ok()) co_return view.status();
    const LineRecord now = view->line.value_or(LineRecord());
    const bool has_turn = view->line.has_value() && now.first_ticket == ticket;
    const PlaceRecord* next = nullptr;
    std::vector<Future<absl::Status>> writes;
    for (const PlaceRecord& place : view->places) {
      const bool is_gone = place.ticket == gone && claim.value_or(place.claim) == place.claim;
      const bool is_live = !is_gone && (IsLive(place, now) || MUTANT("queue-forgets-cutoff"));
      if (place.ticket < ticket) {
        if (is_live) writes.push_back(line.Ring(place.waiter_id).Then(&StatusOfWrite));
      } else if (has_turn && next == nullptr && place.ticket < now.next_ticket) {
        if (is_live) next = &place;
        if (!is_live && claim != place.claim)
          writes.push_back(line.RemovePlace(place.ticket, place.claim));
      }
    }
    const uint64_t turn = next ? next->ticket : std::min(ticket + width, now.next_ticket);
    const bool moves = has_turn && (next == nullptr || turn != ticket);
    if (moves) writes.push_back(line.MoveTurn(now, turn));
    auto writing = WhenAll(std::move(writes));
    const std::vector<absl::Status> results = co_await writing;
    if (!moves) co_return absl::OkStatus();
    passed = ticket;
    if (KindOf(results.back()) == ErrorKind::kConditionFailed) continue;
    if (!results.back().ok()) co_return results.back();
    if (next != nullptr && !MUTANT("queue-wakes-nobody")) {
      auto ringing = line.Ring(next->waiter_id);
      const OpenedTable::Written rung = co_await ringing;
      if (!rung.ok()) co_return rung.status();
    }
    ticket = turn;
    width = next ? 1 : std::min(4 * width, kSearchedPlacesMax);
  }
}

}  // namespace ringleader::key_value
