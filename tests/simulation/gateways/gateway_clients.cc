#include "tests/simulation/gateways/gateway_clients.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ringleader::simulation {
namespace {

constexpr Duration kInsistMax = std::chrono::seconds(60);
constexpr Duration kInsistPause = std::chrono::milliseconds(20);

int64_t NumberOf(absl::string_view text) {
  int64_t number = 0;
  CHECK(absl::SimpleAtoi(text, &number)) << text;
  return number;
}

// Returns the lines of the last reply, or none if it did not arrive. Each reply before it has one
// line, and the gateway writes whole replies.
std::vector<absl::string_view> LastReply(const std::string& replies, size_t commands) {
  std::vector<absl::string_view> lines = absl::StrSplit(replies, "\r\n", absl::SkipEmpty());
  lines.erase(lines.begin(),
              lines.begin() + static_cast<int64_t>(std::min(lines.size(), commands - 1)));
  return lines;
}

std::vector<int64_t> RedisNumbers(const std::vector<absl::string_view>& lines) {
  std::vector<int64_t> numbers;
  for (absl::string_view line : lines) {
    if (line == "$-1") {
      numbers.push_back(0);
    } else if (absl::ConsumePrefix(&line, ":") || !absl::StrContains("*$+", line.front())) {
      numbers.push_back(NumberOf(line));
    }
  }
  return numbers;
}

}  // namespace

std::string RedisRequest(const std::vector<GatewayClients::Command>& commands) {
  std::string bytes;
  for (const GatewayClients::Command& command : commands) {
    absl::StrAppend(&bytes, "*", command.size(), "\r\n");
    for (const std::string& word : command)
      absl::StrAppend(&bytes, "$", word.size(), "\r\n", word, "\r\n");
  }
  return bytes;
}

std::vector<std::string> JsonTexts(absl::string_view json, absl::string_view name) {
  const std::string opening = absl::StrCat("\"", name, "\":\"");
  std::vector<std::string> texts;
  for (size_t at = json.find(opening); at != absl::string_view::npos; at = json.find(opening)) {
    json.remove_prefix(at + opening.size());
    texts.emplace_back(json.substr(0, json.find('"')));
  }
  return texts;
}

std::optional<size_t> GatewayClients::Choose(const Done& done) {
  if (pinned_.has_value()) return pinned_;
  const size_t first = random_.Below(hosts_.size());
  for (size_t step = 0; step < hosts_.size(); ++step) {
    const size_t gateway = (first + step) % hosts_.size();
    if (hosts_.Trouble(gateway).empty()) return gateway;
  }
  ++counts_["no gateway was ready"];
  world_.simulation().At(kInsistPause, [done] { done({.outcome = GatewayReply::kNotExecuted}); });
  return std::nullopt;
}

GatewayReply::Outcome GatewayClients::Unexplained(const std::string& request,
                                                  const std::string& reply) {
  world_.Violation(absl::StrCat("no fault explains the reply to ", request, ": ", reply));
  return GatewayReply::kUnknown;
}

void GatewayClients::DynamoDb(const std::string& operation, std::string body, Done done,
                              const std::string& tolerated, HttpHeaders headers) {
  const std::optional<size_t> gateway = Choose(done);
  if (!gateway.has_value()) return;
  const bool is_streams =
      operation == "DescribeStream" || operation == "GetShardIterator" || operation == "GetRecords";
  const auto take = [=, this](const std::optional<HttpResponse>& response) {
    GatewayReply reply{.text = response.has_value() ? response->body : ""};
    const auto has = [&reply](absl::string_view text) {
      return absl::StrContains(reply.text, text);
    };
    reply.has_failed_condition = has("#ConditionalCheckFailedException");
    if (!response.has_value() || has("#InternalServerError")) {
      reply.outcome = GatewayReply::kUnknown;
    } else if (response->status == 200 || reply.has_failed_condition) {
      reply.outcome = GatewayReply::kDone;
      for (const std::string& text : JsonTexts(reply.text, "N"))
        reply.numbers.push_back(NumberOf(text));
    } else if (has("#ServiceUnavailable") || has("#Throttling") || has("TransactionConflict") ||
               (!tolerated.empty() && has(tolerated))) {
      reply.outcome = GatewayReply::kNotExecuted;
    } else {
      reply.outcome = Unexplained(operation, reply.text);
    }
    ++counts_[absl::StrCat("DynamoDB ",
                           reply.outcome == GatewayReply::kDone ? operation : "error")];
    world_.simulation().Trace(reply.text);
    done(reply);
  };
  hosts_.CallDynamoDb(
      *gateway, absl::StrCat(is_streams ? "DynamoDBStreams" : "DynamoDB", "_20120810.", operation),
      std::move(body), take, std::move(headers));
}

void GatewayClients::Redis(const std::vector<Command>& commands, Done done) {
  const std::optional<size_t> gateway = Choose(done);
  if (!gateway.has_value()) return;
  const auto take = [this, name = commands.back().front(), count = commands.size(),
                     then = std::move(done)](const std::string& replies) {
    GatewayReply reply{.text = replies};
    const std::vector<absl::string_view> lines = LastReply(replies, count);
    if (lines.empty()) {
      reply.outcome = GatewayReply::kUnknown;
    } else if (absl::StartsWith(lines[0], "-TRYAGAIN") &&
               !absl::StrContains(lines[0], "keep changing")) {
      reply.outcome = GatewayReply::kNotExecuted;
    } else if (absl::StartsWith(lines[0], "-")) {
      reply.outcome = Unexplained(name, replies);
    } else {
      reply.outcome = GatewayReply::kDone;
      reply.numbers = RedisNumbers(lines);
    }
    ++counts_[absl::StrCat("Redis ", reply.outcome == GatewayReply::kDone ? name : "error")];
    world_.simulation().Trace(replies);
    then(reply);
  };
  hosts_.CallRedis(*gateway, RedisRequest(commands), take);
}

GatewayReply GatewayClients::Insist(const std::function<void(Done)>& send) {
  Simulation& simulation = world_.simulation();
  const Duration deadline = simulation.now() + kInsistMax;
  while (true) {
    const auto reply = std::make_shared<std::optional<GatewayReply>>();
    send([reply](const GatewayReply& given) { *reply = given; });
    while (!reply->has_value() && simulation.now() < deadline) simulation.RunFor(kInsistPause);
    if (reply->has_value() && (*reply)->outcome == GatewayReply::kDone) return **reply;
    if (simulation.now() < deadline && world_.violation().empty()) continue;
    world_.Violation(absl::StrCat("a request was not served within a minute: ",
                                  reply->has_value() ? (*reply)->text : "no reply"));
    return {};
  }
}

GatewayReply GatewayClients::CreateTable(const std::string& name, const std::string& key_type,
                                         const std::string& stream_view) {
  const std::string table = absl::StrCat(R"({"TableName":")", name, "\"");
  std::string definition = absl::StrCat(
      table, R"(,"BillingMode":"PAY_PER_REQUEST",)",
      R"("KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],)",
      R"("AttributeDefinitions":[{"AttributeName":"id","AttributeType":")", key_type, "\"}]");
  if (!stream_view.empty()) {
    absl::StrAppend(&definition, R"(,"StreamSpecification":{"StreamEnabled":true,)",
                    R"("StreamViewType":")", stream_view, "\"}");
  }
  return Insist([&](const Done& done) {
    const auto describe = [this, table, done](const GatewayReply&) {
      DynamoDb(
          "DescribeTable", table + "}",
          [done](GatewayReply reply) {
            if (!absl::StrContains(reply.text, R"("TableStatus":"ACTIVE")"))
              reply.outcome = GatewayReply::kNotExecuted;
            done(reply);
          },
          "ResourceNotFound");
    };
    DynamoDb("CreateTable", definition + "}", describe, "ResourceInUse");
  });
}

}  // namespace ringleader::simulation
