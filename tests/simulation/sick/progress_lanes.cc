#include "tests/simulation/sick/progress_lanes.h"

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;

// With so many keys, nearly every partition has one.
constexpr int kLaneKeys = 8;
constexpr size_t kLaneGateways = 2;
constexpr size_t kLanePaddingBytes = 4000;
constexpr Duration kLanePause = milliseconds(800);
// A healthy replica, index or stream has a write after this time.
constexpr Duration kVisibleWithin = milliseconds(700);

std::string LaneKey(absl::string_view id) {
  return absl::StrCat(R"("TableName":"progress","Key":{"id":{"S":")", id, R"("}})");
}

std::string LaneItem(absl::string_view table, absl::string_view id, absl::string_view attribute,
                     absl::string_view text) {
  return absl::StrCat(R"({"TableName":")", table, R"(","Item":{"id":{"S":")", id, R"("},")",
                      attribute, R"(":{"S":")", text, R"("}}})");
}

std::string TableNamed(absl::string_view name, absl::string_view more_attributes,
                       absl::string_view more) {
  return absl::StrCat(R"({"TableName":")", name, R"(","BillingMode":"PAY_PER_REQUEST",)",
                      R"("KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],)",
                      R"("AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"})",
                      more_attributes, "]", more, "}");
}

}  // namespace

ProgressLanes::ProgressLanes(ClusterWorld& world, GatewayHosts& hosts)
    : world_(world), random_(world.simulation().random().Fork()) {
  for (size_t gateway = 0; gateway < kLaneGateways; ++gateway)
    gateways_.emplace_back(world, hosts).Pin(gateway);
}

void ProgressLanes::Prepare() {
  const std::string definition = TableNamed(
      "progress", R"(,{"AttributeName":"mark","AttributeType":"S"})",
      R"(,"GlobalSecondaryIndexes":[{"IndexName":"by-mark","Projection":{"ProjectionType":"ALL"},)"
      R"("KeySchema":[{"AttributeName":"mark","KeyType":"HASH"}]}])");
  GatewayClients& clients = gateways_.front();
  clients.Insist(
      [&](const GatewayClients::Done& done) { clients.DynamoDb("CreateTable", definition, done); });
  clients.CreateTable("progress", "S", "");
  const GatewayReply recorded = clients.CreateTable("recorded", "S", "KEYS_ONLY");
  for (const std::string& arn : JsonTexts(recorded.text, "LatestStreamArn")) stream_arn_ = arn;
}

void ProgressLanes::Start(bool has_large_items) {
  for (size_t gateway = 0; gateway < gateways_.size(); ++gateway)
    AddGatewayLanes(gateway, has_large_items);
  AddLibraryLanes();
}

void ProgressLanes::Finish() {
  is_stopped_ = true;
  while (running_ > 0 && world_.violation().empty()) world_.simulation().RunFor(milliseconds(100));
}

void ProgressLanes::Add(std::string name, Kind kind, Duration pause, Operation operation) {
  lanes_.push_back({std::move(name), kind, {}});
  ++running_;
  Repeat(lanes_.back(), pause, operation);
}

void ProgressLanes::Repeat(Lane& lane, Duration pause, const Operation& operation) {
  Simulation& simulation = world_.simulation();
  const Duration delay(random_.Between(pause.count() / 2, pause.count()));
  simulation.At(delay, [=, this, &lane, &simulation] {
    if (is_stopped_) return void(--running_);
    operation([=, this, &lane, &simulation, began = simulation.now()](bool has_succeeded) {
      lane.attempts.push_back({began, simulation.now(), has_succeeded});
      Repeat(lane, pause, operation);
    });
  });
}

ProgressLanes::Operation ProgressLanes::Sequence(Operation first, Duration wait, Operation second) {
  return [this, wait, before = std::move(first), after = std::move(second)](const Done& done) {
    before([this, wait, after, done](bool has_succeeded) {
      if (!has_succeeded) return done(false);
      world_.simulation().At(wait, [after, done] { after(done); });
    });
  };
}

ProgressLanes::Operation ProgressLanes::Request(size_t gateway, const std::string& name,
                                                const std::string& body,
                                                const std::string& expected) {
  return [=, this](const Done& done) {
    const auto take = [expected, done](const GatewayReply& reply) {
      done(reply.outcome == GatewayReply::kDone && absl::StrContains(reply.text, expected));
    };
    gateways_[gateway].DynamoDb(name, body, take, "#Resource");
  };
}

ProgressLanes::Operation ProgressLanes::PutMark(size_t gateway, const std::string& id,
                                                const std::string& mark) {
  return Request(gateway, "PutItem", LaneItem("progress", id, "mark", mark));
}

ProgressLanes::Operation ProgressLanes::Transaction(size_t gateway, const std::string& padding) {
  std::vector<std::string> puts;
  puts.reserve(kLaneKeys);
  for (int key = 0; key < kLaneKeys; ++key) {
    const std::string id = absl::StrCat("together-", gateway, "-", key);
    puts.push_back(absl::StrCat(R"({"Put":)", LaneItem("progress", id, "text", padding), "}"));
  }
  return Request(gateway, "TransactWriteItems",
                 absl::StrCat(R"({"TransactItems":[)", absl::StrJoin(puts, ","), "]}"));
}

void ProgressLanes::AddGatewayLanes(size_t gateway, bool has_large_items) {
  const auto add = [&](const std::string& what, Kind kind, Operation operation) {
    Add(absl::StrCat(what, " at gateway ", gateway), kind, kLanePause, std::move(operation));
  };
  const std::string padding(has_large_items ? kLanePaddingBytes : 1, 'x');
  for (int key = 0; key < kLaneKeys; ++key) {
    const std::string id = absl::StrCat("item-", gateway, "-", key);
    const std::string item = absl::StrCat("{", LaneKey(id));
    add("a put and a get of " + id, Kind::kItem,
        Sequence(Request(gateway, "PutItem", LaneItem("progress", id, "text", padding)),
                 Duration(0),
                 Request(gateway, "GetItem", item + R"(,"ConsistentRead":true})", id)));
    if (key % 2 == 0) {
      add("INCR of " + id, Kind::kItem, [this, gateway, id](const Done& done) {
        gateways_[gateway].Redis({{"INCR", id}}, [done](const GatewayReply& reply) {
          done(reply.outcome == GatewayReply::kDone);
        });
      });
    } else {
      add("an eventual read of new-" + id, Kind::kEventualRead, [=, this](const Done& done) {
        const std::string mark = NewMark();
        Sequence(PutMark(gateway, "new-" + id, mark), kVisibleWithin,
                 Request(gateway, "GetItem", "{" + LaneKey("new-" + id) + "}", mark))(done);
      });
    }
  }
  add("a transaction", Kind::kAcrossPartitions, Transaction(gateway, padding));
  add("an index query", Kind::kEventualRead, [this, gateway](const Done& done) {
    const std::string mark = NewMark();
    const std::string query = absl::StrCat(
        R"({"TableName":"progress","IndexName":"by-mark","KeyConditionExpression":"mark = :m",)",
        R"("ExpressionAttributeValues":{":m":{"S":")", mark, R"("}}})");
    Sequence(PutMark(gateway, "indexed-" + mark, mark), kVisibleWithin,
             Request(gateway, "Query", query, mark))(done);
  });
  add("a read of the stream", Kind::kAcrossPartitions,
      std::bind_front(&ProgressLanes::ReadOwnRecord, this, gateway));
  if (gateway == 0)
    add("a new table", Kind::kTableChange, std::bind_front(&ProgressLanes::UseNewTable, this, 0));
}

// Writes an item, and reads every shard from its start.
void ProgressLanes::ReadOwnRecord(size_t gateway, const Done& done) {
  struct Search {
    size_t shards = 0;
    bool has_found = false;
  };
  GatewayClients& clients = gateways_[gateway];
  const std::string mark = NewMark();
  const std::string arn = absl::StrCat(R"({"StreamArn":")", stream_arn_, "\"");
  const auto search = std::make_shared<Search>();
  const auto take = [search, mark, done](const GatewayReply& reply) {
    search->has_found |= absl::StrContains(reply.text, mark);
    if (--search->shards == 0) done(search->has_found);
  };
  const auto read = [&clients, take](const GatewayReply& reply) {
    if (reply.outcome != GatewayReply::kDone) return take(reply);
    const std::string iterator = JsonTexts(reply.text, "ShardIterator").at(0);
    clients.DynamoDb("GetRecords", absl::StrCat(R"({"ShardIterator":")", iterator, "\"}"), take);
  };
  const auto open = [&clients, arn, search, read, done](const GatewayReply& reply) {
    const std::vector<std::string> shards = JsonTexts(reply.text, "ShardId");
    if (shards.empty()) return done(false);
    search->shards = shards.size();
    for (const std::string& shard : shards) {
      clients.DynamoDb(
          "GetShardIterator",
          absl::StrCat(arn, R"(,"ShardIteratorType":"TRIM_HORIZON","ShardId":")", shard, "\"}"),
          read);
    }
  };
  Sequence(Request(gateway, "PutItem", LaneItem("recorded", mark, "text", "x")), kVisibleWithin,
           [&clients, arn, open](const Done&) {
             clients.DynamoDb("DescribeStream", arn + "}", open);
           })(done);
}

// Creates a table, writes to it through every gateway, and deletes it.
void ProgressLanes::UseNewTable(size_t gateway, const Done& done) {
  const std::string name = absl::StrCat("table-", ++marks_);
  Operation steps = Request(gateway, "CreateTable", TableNamed(name, "", ""));
  for (size_t each = 0; each < gateways_.size(); ++each) {
    steps = Sequence(steps, each == 0 ? kVisibleWithin : Duration(0),
                     Request(each, "PutItem", LaneItem(name, "first", "text", "x")));
  }
  steps([this, gateway, name, done](bool has_succeeded) {
    Request(gateway, "DeleteTable", absl::StrCat(R"({"TableName":")", name, "\"}"))([](bool) {});
    done(has_succeeded);
  });
}

// The reads are frequent, so the first client caches the items, and each write revokes a lease.
void ProgressLanes::AddLibraryLanes() {
  client::Connection& connection = world_.connection(0);
  for (int key = 0; key < kLaneKeys; ++key) {
    Item item;
    item.Set("id", AttributeValue::String(absl::StrCat("cached-", key)));
    const auto report = [this](const Done& done) {
      return [this, done](const auto& result) {
        world_.simulation().At(Duration(0), [done, is_ok = result.ok()] { done(is_ok); });
      };
    };
    Add(absl::StrCat("a cached read of cached-", key), Kind::kItem, kLanePause / 2,
        [&connection, item, report](const Done& done) {
          connection.GetAsync("progress", item, {}, report(done));
        });
    Add(absl::StrCat("a put of cached-", key, " by the library"), Kind::kItem, 2 * kLanePause,
        [&connection, item, report](const Done& done) {
          connection.PutAsync("progress", item, {}, report(done));
        });
    item.Set("id", AttributeValue::String(absl::StrCat("uncached-", key)));
    const auto read = [&uncached = world_.connection(1), item, report](Consistency consistency,
                                                                       const Done& done) {
      uncached.GetAsync("progress", item, {.consistency = consistency}, report(done));
    };
    Add(absl::StrCat("a consistent read of uncached-", key), Kind::kItem, kLanePause,
        std::bind_front(read, Consistency::kLinearizable));
    lanes_.back().needs_only_leader = true;
    Add(absl::StrCat("an eventual read of uncached-", key), Kind::kItem, kLanePause,
        std::bind_front(read, Consistency::kEventual));
  }
}

}  // namespace ringleader::simulation
