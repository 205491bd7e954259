#include "tests/simulation/cluster/workloads/cluster_triggers.h"

#include <set>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "jobs/triggers/call_result.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::simulation {
namespace {

constexpr const char* kDeadLetterTable = "dead-letters";

coordinator::v1::TriggerRequest DrawTrigger(Random& random) {
  coordinator::v1::TriggerRequest request;
  request.set_request_id(1);
  request.mutable_start()->set_oldest(random.Chance(0.5));
  coordinator::v1::TriggerDefinition& trigger = *request.mutable_trigger();
  trigger.set_name("audit");
  trigger.set_table(Bank::kTable);
  if (random.Chance(0.25)) {
    trigger.set_kinesis_stream("arn:aws:kinesis:us-east-1:000000000000:stream/audit");
  } else {
    trigger.set_url("simulated");
  }
  trigger.set_timeout_s(2);
  trigger.set_batch_size(static_cast<uint32_t>(random.Between(4, 40)));
  trigger.set_batch_window_s(random.Chance(0.2) ? 1 : 0);
  trigger.set_bisects(random.Chance(0.5));
  trigger.set_reports_item_failures(random.Chance(0.5));
  trigger.set_parallel_batches(static_cast<uint32_t>(random.Between(1, 3)));
  if (random.Chance(0.3))
    trigger.add_filters(R"({"dynamodb":{"Keys":{"id":{"S":[{"prefix":""}]}}}})");
  if (random.Chance(0.3)) {
    trigger.set_retries_max(0);
    trigger.set_dead_letter_table(kDeadLetterTable);
  }
  return request;
}

}  // namespace

class Triggers::Target : public triggers::TriggerTargets {
 public:
  explicit Target(Simulation& simulation)
      : random_(simulation.random().Fork()),
        threads_(simulation, Duration(0), "target"),
        executor_(threads_.Start("target")) {}

  absl::StatusOr<std::string> UrlOf(
      const coordinator::v1::TriggerDefinition& trigger) const override {
    return trigger.url();
  }

  void Call(const coordinator::v1::TriggerDefinition& trigger, std::string event,
            Done done) override {
    std::vector<Record> batch;
    const model::Item parsed = *model::ItemFromPlainJson(event);
    if (!trigger.kinesis_stream().empty()) return PutRecords(trigger, parsed, std::move(done));
    for (const model::AttributeValue& record : parsed.Find("Records")->list()) {
      const model::AttributeMap& change = record.map().Find("dynamodb")->map();
      Record& taken = batch.emplace_back();
      taken.first = change.Find("Keys")->map().Find("id")->map().Find("S")->string();
      CHECK(absl::SimpleAtoi(change.Find("SequenceNumber")->string().substr(1), &taken.second));
    }
    size_t accepts = batch.size();
    absl::StatusOr<std::string> answer = "";
    Duration delay = std::chrono::milliseconds(random_.Between(0, 30));
    const uint64_t fault = is_healed ? 99 : random_.Below(30);
    if (fault < 3) {
      accepts = 0;
      answer = fault == 0 ? absl::UnavailableError("refused") : absl::UnknownError("failed");
      if (fault == 2) delay = std::chrono::seconds(trigger.timeout_s());
    } else if (fault == 3) {
      delay = std::chrono::milliseconds(random_.Between(500, 1900));
    } else if (fault < 6 && trigger.reports_item_failures()) {
      accepts = random_.Below(batch.size());
      answer = absl::StrCat(R"({"batchItemFailures":[{"itemIdentifier":"1)",
                            absl::Dec(batch[accepts].second, absl::kZeroPad20), "\"}]}");
    }
    ++counts[accepts == batch.size() ? "triggers: call accepted" : "triggers: call failed"];
    Receive(batch);
    batch.resize(accepts);
    Answer(delay, batch, answer, std::move(done));
  }

  struct Arrival {
    uint64_t step = 0;
    uint64_t predecessor = 0;  // the item's previous record in that batch; 0: none
  };

  bool is_healed = false;
  std::map<Record, std::vector<Arrival>> arrivals;
  std::map<Record, uint64_t> accepted_at;  // the step of the first acceptance
  std::map<std::string, uint64_t> counts;

 private:
  // Kinesis may refuse any records of a call and store the others, and its answer may be lost.
  void PutRecords(const coordinator::v1::TriggerDefinition& trigger, const model::Item& request,
                  Done done) {
    const double refusal = is_healed || random_.Chance(0.8) ? 0 : random_.Fraction();
    std::vector<Record> batch;
    std::vector<Record> stored;
    std::vector<std::string> results;
    for (const model::AttributeValue& entry : request.Find("Records")->list()) {
      std::string json;
      CHECK(absl::Base64Unescape(entry.map().Find("Data")->string(), &json));
      const model::Item payload = *model::ItemFromPlainJson(json);
      const model::AttributeMap& keys = payload.Find("dynamodb")->map().Find("Keys")->map();
      Record& taken = batch.emplace_back(keys.Find("id")->map().Find("S")->string(), 0);
      CHECK(absl::SimpleHexAtoi(payload.Find("eventID")->string().substr(16), &taken.second));
      const bool is_refused = random_.Chance(refusal);
      if (!is_refused) stored.push_back(taken);
      results.emplace_back(is_refused ? R"({"ErrorCode":"InternalFailure"})"
                                      : R"({"SequenceNumber":"1"})");
    }
    HttpReply reply;
    reply.was_sent = true;
    reply.status = 200;
    reply.body = absl::StrCat(R"({"Records":[)", absl::StrJoin(results, ","), "]}");
    if (!is_healed && random_.Chance(0.05))
      reply.failure = absl::DeadlineExceededError("no answer");
    ++counts[stored == batch ? "triggers: Kinesis stores all"
                             : "triggers: Kinesis refuses records"];
    Receive(batch);
    Answer(std::chrono::milliseconds(random_.Between(0, 30)), stored,
           triggers::ResultOfCall(trigger, std::move(reply)), std::move(done));
  }

  void Answer(Duration delay, const std::vector<Record>& accepted,
              const absl::StatusOr<std::string>& answer, Done done) {
    executor_->PostAfter(delay, [this, accepted, answer, done = std::move(done)] {
      for (const Record& record : accepted) accepted_at.emplace(record, ++step_);
      done(answer);
    });
  }

  void Receive(const std::vector<Record>& batch) {
    std::map<std::string, uint64_t> previous;
    for (const Record& record : batch)
      arrivals[record].push_back({++step_, std::exchange(previous[record.first], record.second)});
  }

  Random random_;
  SimulatedThreads threads_;
  const std::unique_ptr<Executor> executor_;
  uint64_t step_ = 0;
};

std::shared_ptr<triggers::TriggerTargets> Triggers::NewTarget(Simulation& simulation) {
  return std::make_shared<Target>(simulation);
}

Triggers::Target& Triggers::target() const {
  return dynamic_cast<Target&>(*world_.options().trigger_targets);
}

bool Triggers::CreateTable(std::string* why_not) {
  if (!creation_.has_value()) creation_ = DrawTrigger(world_.simulation().random());
  absl::Status status;
  if (creation_->trigger().has_retries_max()) {
    status = NativeClient(world_)
                 .CreateTable(kDeadLetterTable, coordinator::v1::STREAM_VIEW_NONE)
                 .status();
  }
  if (status.ok()) {
    status = world_.administration()
                 .Administer<coordinator::v1::TriggerResponse>(
                     "/ringleader.coordinator.v1.Triggers/CreateTrigger", *creation_)
                 .status();
  }
  *why_not = status.ToString();
  is_created_ = status.ok();
  return is_created_;
}

void Triggers::Regroup() {
  if (!is_created_ || world_.simulation().random().Chance(0.5)) return;
  coordinator::v1::TriggerRequest request;
  request.add_fields("parallel_batches");
  request.mutable_trigger()->set_name("audit");
  request.mutable_trigger()->set_parallel_batches(
      static_cast<uint32_t>(world_.simulation().random().Between(1, 4)));
  const auto updated = world_.administration().Administer<coordinator::v1::TriggerResponse>(
      "/ringleader.coordinator.v1.Triggers/UpdateTrigger", request);
  ++target().counts[updated.ok() ? "triggers: updated" : "triggers: update failed"];
}

absl::StatusOr<std::set<Triggers::Record>> Triggers::DeadLetters() {
  std::set<Record> records;
  if (!creation_.has_value() || !creation_->trigger().has_retries_max()) return records;
  ASSIGN_OR_RETURN(const Bank::Items items, bank_.ScanAll(kDeadLetterTable, ""));
  for (const auto& [key, encoded] : items) {
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(encoded));
    if (item.Find("keys") == nullptr) return absl::DataLossError("the stream has a gap");
    uint64_t sequence = 0;
    CHECK(absl::SimpleAtoi(item.Find("sequenceNumber")->string().substr(1), &sequence));
    records.emplace(item.Find("keys")->map().Find("id")->string(), sequence);
  }
  target().counts["triggers: dead letter"] = records.size();
  return records;
}

bool Triggers::Check(std::string* why_not) {
  if (!is_created_) return true;
  target().is_healed = true;
  const absl::StatusOr<std::set<Record>> dead = DeadLetters();
  *why_not = dead.status().ToString();
  if (!dead.ok()) return false;
  std::map<std::string, uint64_t> previous;
  bool has_loss = false;
  for (const data::v1::ChangeRecord& change : bank_.history()) {
    const Record record(model::DecodeItem(change.key())->Find("id")->string(), change.sequence());
    *why_not = absl::StrCat("record ", record.second, " of ", record.first);
    const bool is_accepted = target().accepted_at.contains(record);
    if (!is_accepted && !dead->contains(record)) {
      *why_not += " was not delivered";
      return false;
    }
    has_loss |= !is_accepted;
    const uint64_t before = std::exchange(previous[record.first], record.second);
    for (const Target::Arrival& arrival : target().arrivals.at(record)) {
      if (arrival.predecessor == before) continue;
      if (arrival.predecessor == 0 && dead->contains({record.first, before})) continue;
      // A retry for Kinesis leaves out the stored records between two failed ones.
      const bool skips_stored =
          !creation_->trigger().kinesis_stream().empty() && arrival.predecessor < before;
      if (before == 0 || (arrival.predecessor != 0 && !skips_stored) ||
          target().accepted_at.at({record.first, before}) > arrival.step) {
        world_.Violation(absl::StrCat("triggers: ", *why_not, " arrived out of order"));
        return true;
      }
    }
  }
  const auto listed = world_.administration().Administer<coordinator::v1::TriggerResponse>(
      "/ringleader.coordinator.v1.Triggers/ListTriggers", coordinator::v1::TriggerRequest());
  *why_not = listed.ok() ? listed->ShortDebugString() : listed.status().ToString();
  if (!listed.ok() || listed->triggers_size() != 1 || listed->triggers(0).state() != "running")
    return false;
  const bool has_alarm = !listed->triggers(0).alarm().empty();
  return has_alarm ? !dead->empty() : !has_loss;
}

std::map<std::string, uint64_t> Triggers::counts() const {
  return is_created_ ? target().counts : std::map<std::string, uint64_t>();
}

}  // namespace ringleader::simulation
