#include "tests/simulation/gateways/once_workload.h"

#include <array>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace ringleader::simulation {
namespace {

constexpr Duration kOncePauseMax = std::chrono::milliseconds(300);

std::string OnceKey(const std::string& key) {
  return absl::StrCat(R"("TableName":"once","Key":{"id":{"S":")", key, R"("}})");
}

std::string OnceAddition(const std::string& key, size_t padding) {
  return absl::StrCat("{", OnceKey(key),
                      R"(,"ReturnValues":"ALL_NEW","UpdateExpression":"ADD n :one SET p = :p",)",
                      R"("ExpressionAttributeValues":{":one":{"N":"1"},":p":{"S":")",
                      std::string(padding, 'x'), R"("}}})");
}

std::string PutIfAbsent(const std::string& key, int64_t value) {
  return absl::StrCat(R"({"TableName":"once","Item":{"id":{"S":")", key, R"("},"n":{"N":")", value,
                      R"json("}},"ConditionExpression":"attribute_not_exists(id)"})json");
}

int64_t FirstNumber(const GatewayReply& reply) {
  return reply.numbers.empty() ? 0 : reply.numbers.front();
}

}  // namespace

void OnceWorkload::Prepare() { clients_.CreateTable("once", "S", ""); }

void OnceWorkload::Start() {
  lanes_ = 5;
  Count(NewKey());
  Count(NewKey());
  Compete();
  AddInBatch("", "");
  PassTable();
}

void OnceWorkload::Continue(Duration pause_max, Step step) {
  world_.simulation().At(Duration(random_.Between(1, pause_max.count())),
                         [this, next = std::move(step)] { is_stopped_ ? void(--lanes_) : next(); });
}

void OnceWorkload::Expect(bool holds, absl::string_view what, const GatewayReply& reply) {
  if (!holds) world_.Violation(absl::StrCat("once: ", what, ": ", reply.text.substr(0, 300)));
}

GatewayClients::Done OnceWorkload::Then(const std::string& key, GatewayClients::Done then,
                                        Step otherwise) {
  return [this, key, known = std::move(then),
          unknown = std::move(otherwise)](const GatewayReply& reply) {
    if (reply.outcome == GatewayReply::kDone) return known(reply);
    expected_.erase(key);
    Continue(kOncePauseMax, unknown);
  };
}

void OnceWorkload::Count(const std::string& key) {
  constexpr std::array<size_t, 3> kPaddings = {1, 300, 5000};
  const auto check = [this, key](const GatewayReply& reply) {
    const int64_t next = ++expected_[key];
    Expect(FirstNumber(reply) == next, absl::StrCat("addition ", next, " to ", key), reply);
    Continue(kOncePauseMax, [this, key] { ReadCached(key); });
  };
  if (random_.Chance(0.2)) {
    const auto count = [this, key](const GatewayReply&) {
      ++expected_[key];
      Continue(kOncePauseMax, [this, key] { ReadCached(key); });
    };
    return caller_.Call("TransactWriteItems",
                        absl::StrCat(R"({"TransactItems":[{"Update":{)", OnceKey(key),
                                     R"(,"UpdateExpression":"ADD n :one",)",
                                     R"("ExpressionAttributeValues":{":one":{"N":"1"}}}}]})"),
                        Then(key, count, [this] { Count(NewKey()); }),
                        "TransactionCanceledException");
  }
  caller_.Call("UpdateItem", OnceAddition(key, kPaddings[random_.Below(kPaddings.size())]),
               Then(key, check, [this] { Count(NewKey()); }));
}

// A scan is never cached, so it always needs a replica.
void OnceWorkload::ReadCached(const std::string& key) {
  const auto check = [this, key](const GatewayReply& reply) {
    const bool is_cut = reply.numbers.empty() && absl::StrContains(reply.text, "LastEvaluatedKey");
    Expect(reply.outcome != GatewayReply::kDone || is_cut || FirstNumber(reply) == expected_[key],
           absl::StrCat("a caching client's read of ", key, " after ", expected_[key]), reply);
    Continue(kOncePauseMax, [this, key] { Count(key); });
  };
  const HttpHeaders label = {{"x-ringleader-cluster", "?"}};
  if (random_.Chance(0.8))
    return clients_.DynamoDb("GetItem", absl::StrCat("{", OnceKey(key), "}"), check, "", label);
  clients_.DynamoDb("Scan",
                    absl::StrCat(R"({"TableName":"once","FilterExpression":"id = :id",)",
                                 R"("ExpressionAttributeValues":{":id":{"S":")", key, R"("}}})"),
                    check, "", label);
}

void OnceWorkload::Compete() {
  const std::string key = NewKey();
  const Step again = [this] { Compete(); };
  const auto deleted = [this, key, again](const GatewayReply& reply) {
    Expect(FirstNumber(reply) == 1, "a delete does not return the winner's item", reply);
    expected_[key] = 0;
    Continue(kOncePauseMax, again);
  };
  const Step remove = [this, key, deleted, again] {
    caller_.Call("DeleteItem", absl::StrCat("{", OnceKey(key), R"(,"ReturnValues":"ALL_OLD"})"),
                 Then(key, deleted, again));
  };
  const auto won = [this, key, remove](const GatewayReply& reply) {
    Expect(!reply.has_failed_condition, "the put of a new key has lost", reply);
    Lose(key, remove);
  };
  caller_.Call("PutItem", PutIfAbsent(key, 1), Then(key, won, again));
}

void OnceWorkload::Lose(const std::string& key, const Step& then) {
  const auto lost = Then(
      key,
      [this, then](const GatewayReply& reply) {
        Expect(reply.has_failed_condition, "a second put has won", reply);
        then();
      },
      [this] { Compete(); });
  if (random_.Chance(0.6)) return caller_.Call("PutItem", PutIfAbsent(key, 2), lost);
  caller_.Call("TransactWriteItems",
               absl::StrCat(R"({"ClientRequestToken":")", key, R"(","TransactItems":[{"Put":)",
                            PutIfAbsent(key, 3), "}]}"),
               lost, "TransactionCanceledException");
}

// Empty keys start the lane with two new items.
void OnceWorkload::AddInBatch(const std::string& first, const std::string& second) {
  const bool inserts = first.empty();
  const std::array<std::string, 2> keys = {inserts ? NewKey() : first, inserts ? NewKey() : second};
  const auto statement = [inserts](const std::string& key) {
    return absl::StrCat(R"({"Statement":")",
                        inserts ? absl::StrCat("INSERT INTO once VALUE {'id': '", key, "', 'n': 1}")
                                : absl::StrCat("UPDATE once SET n = n + 1 WHERE id = '", key, "'"),
                        R"("})");
  };
  const auto check = [this, keys](const GatewayReply& reply) {
    const std::vector<std::string> results = absl::StrSplit(reply.text, "},{");
    bool goes_on = reply.outcome == GatewayReply::kDone;
    for (size_t place = 0; place < keys.size(); ++place) {
      if (reply.outcome != GatewayReply::kDone) {
        expected_.erase(keys[place]);
      } else if (!absl::StrContains(results.at(place), R"("Error")")) {
        ++expected_[keys[place]];
      } else {
        Expect(absl::StrContains(results[place], "ThrottlingError"), "a statement failed", reply);
        goes_on = goes_on && expected_[keys[place]] != 0;
      }
    }
    Continue(kOncePauseMax, [this, keys, goes_on] {
      goes_on ? AddInBatch(keys[0], keys[1]) : AddInBatch("", "");
    });
  };
  caller_.Call(
      "BatchExecuteStatement",
      absl::StrCat(R"({"Statements":[)", statement(keys[0]), ",", statement(keys[1]), "]}"), check);
}

// The clients count every other error as a violation.
void OnceWorkload::PassTable() {
  const std::string table = absl::StrCat(R"({"TableName":"passing-)", NewKey(), "\"");
  const Step again = [this] { PassTable(); };
  const auto deleted = [this, again](const GatewayReply& reply) {
    Expect(absl::StrContains(reply.text, R"("TableStatus":"DELETING")"), "a deletion", reply);
    Continue(std::chrono::seconds(10), again);
  };
  const auto created = [this, table, deleted, again](const GatewayReply& reply) {
    Expect(absl::StrContains(reply.text, R"("TableStatus":"CREATING")"), "a creation", reply);
    caller_.Call("DeleteTable", table + "}", Then("", deleted, again), "is being created");
  };
  caller_.Call(
      "CreateTable",
      absl::StrCat(table, R"(,"BillingMode":"PAY_PER_REQUEST",)",
                   R"("KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],)",
                   R"("AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}]})"),
      Then("", created, again));
}

// A gateway that sends a first attempt again makes it a retry, so a few tries may see that instead.
void OnceWorkload::Collide() {
  for (int tries = 0; tries < 3 && world_.violation().empty(); ++tries) {
    const std::string body = OnceAddition(NewKey(), 1);
    const auto add = [&](const GatewayClients::Done& done) {
      caller_.CallOnce("UpdateItem", body, UINT64_MAX, done);
    };
    const int64_t first = FirstNumber(clients_.Insist(add));
    if (FirstNumber(clients_.Insist(add)) > first) return;
  }
  world_.Violation("once: a call was dropped because another had its id");
}

void OnceWorkload::Finish() {
  is_stopped_ = true;
  const Duration deadline = world_.simulation().now() + 4 * kSdkCallMax;
  while ((lanes_ > 0 || caller_.late() > 0) && world_.violation().empty()) {
    if (world_.simulation().now() > deadline) return world_.Violation("once: a call does not end");
    world_.simulation().RunFor(std::chrono::milliseconds(50));
  }
  for (const auto& [key, value] : expected_) {
    const std::string body = absl::StrCat("{", OnceKey(key), R"(,"ConsistentRead":true})");
    const GatewayReply reply = clients_.Insist(
        [&](const GatewayClients::Done& done) { clients_.DynamoDb("GetItem", body, done); });
    Expect(FirstNumber(reply) == value, absl::StrCat(key, " does not end with ", value), reply);
  }
  Collide();
}

}  // namespace ringleader::simulation
