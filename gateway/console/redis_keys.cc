#include "gateway/console/redis_keys.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "dynamodb/errors.h"
#include "gateway/dynamodb/call_access.h"
#include "google/protobuf/struct.pb.h"
#include "google/protobuf/util/json_util.h"
#include "model/item_codec.h"
#include "model/large_items.h"
#include "redis/commands/keyspace.h"
#include "redis/items/item_format.h"
#include "redis/protocol/numbers.h"

namespace ringleader::console {
namespace {

constexpr uint32_t kListedKeysMax = 100;
constexpr uint32_t kLongListKeysMax = 1000;
constexpr size_t kShownElementsMax = 200;
constexpr size_t kShownBytesMax = 4096;  // of a string, and of each element
constexpr size_t kShownPageBytesMax = 8 << 20;
constexpr size_t kAuditedKeyBytesMax = 1024;
constexpr size_t kRedisCallBytesMax = 2 * redis::kKeyBytesMax;

struct RedisRead {
  int database = 0;
  std::optional<std::string> key;  // nothing: a scan
  std::string start;
  bool is_long = false;
};

std::optional<RedisRead> ParseRedisRead(const std::string& body) {
  google::protobuf::Struct given;
  if (body.size() > kRedisCallBytesMax ||
      !google::protobuf::util::JsonStringToMessage(body, &given).ok())
    return std::nullopt;
  auto& fields = *given.mutable_fields();
  const double database = fields["database"].number_value();
  if (database < 0 || database >= redis::kDatabases) return std::nullopt;
  RedisRead read;
  read.database = static_cast<int>(database);
  read.is_long = fields["isLong"].bool_value();
  if (fields.contains("key") &&
      !absl::Base64Unescape(fields["key"].string_value(), &read.key.emplace()))
    return std::nullopt;
  if (!absl::Base64Unescape(fields["start"].string_value(), &read.start)) return std::nullopt;
  return read;
}

// Decides and audits as gateway/redis/server/login.cc does for GET and SCAN.
absl::Status AuthorizeRedisRead(const ConsoleCall& call, const RedisRead& read) {
  if (call.caller == nullptr) return absl::OkStatus();
  const policy::Resource database{"ringleader", absl::StrCat("redis/", read.database)};
  policy::Context context;
  read.key.has_value() ? context.Add(policy::Key::kRedisKey, *read.key)
                       : context.SetAll(policy::Key::kRedisKey);
  const absl::Status allowed = call.authorizer->Authorize(call.caller, kRedisRead, database,
                                                          std::move(context), /*is_data=*/true);
  if (allowed.ok() && call.caller->snapshot()->records->IsAudited(database.path)) {
    call.authorizer->trail().RecordUsage(
        {.caller = call.caller,
         .action = kRedisRead,
         .resource = database,
         .parameters = {{"key", read.key.value_or("").substr(0, kAuditedKeyBytesMax)}},
         .is_read_only = true,
         .is_data = true});
  }
  return dynamodb::AccessError(allowed);
}

std::string TableOfDatabase(int database) {
  return absl::StrCat(model::kReservedTablePrefix, "redis:", database);
}

data::v1::Request RequestOf(const RedisRead& read) {
  data::v1::Request request;
  request.set_table_name(TableOfDatabase(read.database));
  request.set_wants_time(true);  // Keys expire by the nodes' time.
  if (read.key.has_value()) {
    model::Item key;
    redis::SetItemKey(*read.key, key);
    request.mutable_get()->set_key(model::EncodeItem(key));
    return request;
  }
  data::v1::Scan& scan = *request.mutable_scan();
  scan.set_limit(read.is_long ? kLongListKeysMax : kListedKeysMax);
  scan.mutable_expressions()->set_projection(redis::kSummaryProjection);
  scan.set_exclusive_start_key(read.start);
  return request;
}

absl::Status UnreadableKey() {
  return dynamodb::ApiError(dynamodb::ErrorType::kInternalServerError,
                            "A key is stored in a format that this version cannot read");
}

absl::StatusOr<std::string> KeysJson(const data::v1::Response& response) {
  dynamodb::JsonWriter json;
  json.Text("next", absl::Base64Escape(redis::ScanStartAfter(response.page().last_evaluated_key())))
      .Array("keys");
  for (const std::string& bytes : response.page().items()) {
    const absl::StatusOr<model::Item> item = model::DecodeItem(bytes);
    if (item.ok() && redis::IsRecord(*item)) continue;
    const auto summary = item.ok() ? redis::ItemSummaryOf(*item) : std::nullopt;
    if (!summary.has_value()) return UnreadableKey();
    if (redis::IsExpired(summary->expires_ms, response.time_us() / 1000)) continue;
    json.Object().Text("key", absl::Base64Escape(summary->key));
    json.Text("type", redis::TypeName(summary->type));
    json.Integer("expiresMs", summary->expires_ms).End();
  }
  return json.Finish();
}

struct ShownElement {
  std::string label;               // its field, score or id, if it has one
  std::vector<std::string> words;  // its value; of a stream's entry, each field and its value
};

// Returns the value's first elements.
std::vector<ShownElement> ElementsOf(const redis::Value::Data& data) {
  constexpr redis::Span kShown = {0, kShownElementsMax};
  std::vector<ShownElement> elements;
  const auto add = [&](absl::string_view label, absl::string_view value) {
    elements.push_back({std::string(label), {std::string(value)}});
  };
  if (const auto* text = std::get_if<std::string>(&data)) {
    add("", *text);
  } else if (const auto* bitmap = std::get_if<redis::Bitmap>(&data)) {
    if (const auto start = bitmap->Read({0, kShownBytesMax + 1})) add("", *start);
  } else if (const auto* list = std::get_if<redis::List>(&data)) {
    for (const redis::Entry* each : list->elements().Range(kShown)) add("", each->value);
  } else if (const auto* sorted = std::get_if<redis::SortedSet>(&data)) {
    for (const auto& [score, member] : sorted->Range(kShown))
      add(redis::FormatDouble(score), member);
  } else if (const auto* stream = std::get_if<redis::StreamLog>(&data)) {
    for (const redis::StreamLog::Record& each : stream->Range(kShown)) {
      ShownElement& entry = elements.emplace_back(ShownElement{each.id.Text(), {}});
      for (const absl::string_view word : each.words) entry.words.emplace_back(word);
    }
  } else if (const auto* hash = std::get_if<redis::Hash>(&data)) {
    for (const auto& [name, each] :
         hash->is_small() ? hash->Fields() : hash->Scan(0, kShown.end).fields)
      add(name, each);
  } else if (const auto& set = std::get<redis::Set>(data); set.is_small()) {
    for (const absl::string_view each : set.Members()) add("", each);
  } else {
    for (const redis::Field& each : set.Scan(0, kShown.end).fields) add("", each.first);
  }
  if (elements.size() > kShownElementsMax) elements.resize(kShownElementsMax);
  return elements;
}

// Returns the shown part in base64. The cut splits no character of UTF-8.
std::string ShownPart(absl::string_view bytes) {
  constexpr size_t kContinuationBytesMax = 3;
  size_t size = std::min(bytes.size(), kShownBytesMax);
  while (size < bytes.size() && size > kShownBytesMax - kContinuationBytesMax &&
         (static_cast<unsigned char>(bytes[size]) & 0xc0) == 0x80) {
    --size;
  }
  return absl::Base64Escape(bytes.substr(0, size));
}

// Leaves out the words that begin after the element's first kShownBytesMax bytes.
void WriteElement(const ShownElement& element, dynamodb::JsonWriter& json) {
  json.Object().Text("label", ShownPart(element.label)).Array("words");
  bool is_cut = element.label.size() > kShownBytesMax;
  size_t bytes = 0;
  for (const std::string& word : element.words) {
    is_cut = is_cut || bytes > kShownBytesMax || word.size() > kShownBytesMax;
    if (bytes > kShownBytesMax) break;
    json.Text(ShownPart(word));
    bytes += word.size() + 1;
  }
  json.End().Boolean("isCut", is_cut).End();
}

// A value that is being shown, and the pages that have been read for it.
struct ShownValue {
  redis::Value value;
  redis::PageSource pages{nullptr};
  size_t page_bytes = 0;
  int64_t hides_before_ms = 0;  // 0 unless it is a hash with expired fields
  CallDone done;
};

// Reads one missing page at a time. If the value changes meanwhile, fewer elements are shown.
void ShowValue(gateway::Worker& worker, const std::shared_ptr<ShownValue>& shown, bool may_read) {
  // The count of hidden fields needs pages too, so it is repeated with each one.
  if (shown->hides_before_ms != 0)
    std::get<redis::Hash>(shown->value.data).HideExpired(shown->hides_before_ms);
  const auto elements = ElementsOf(shown->value.data);
  const redis::PageSource::Missing missing = shown->pages.TakeMissing();
  if (may_read && !missing.empty() && shown->page_bytes < kShownPageBytesMax) {
    const auto& [key, wanted] = *missing.begin();
    data::v1::Request request;
    request.set_table_name(TableOfDatabase(key.space.database));
    request.mutable_get()->set_key(model::EncodeItem(redis::KeyOfRecord(redis::PageRecord(key))));
    return worker.Execute(std::move(request), [&worker, shown, stamp = wanted.stamp](
                                                  const data::v1::Response& response) {
      const absl::StatusOr<model::Item> item = model::DecodeItem(response.item());
      const redis::PagePtr page =
          item.ok() ? redis::PageOfRecord(redis::RecordOf(0, *item)) : nullptr;
      if (page != nullptr) shown->pages.Add(page);
      shown->page_bytes += response.item().size();
      ShowValue(worker, shown, shown->pages.Has(stamp));
    });
  }
  dynamodb::JsonWriter json;
  json.Text("type", redis::TypeName(shown->value.data.index()));
  json.Integer("count", static_cast<int64_t>(shown->value.count())).Array("elements");
  for (const ShownElement& element : elements) WriteElement(element, json);
  shown->done(json.Finish());
}

void ShowKey(gateway::Worker& worker, int database, const data::v1::Response& response,
             CallDone done) {
  const absl::Status missing =
      dynamodb::ApiError(dynamodb::ErrorType::kResourceNotFound, "The key does not exist");
  if (!response.found()) return done(missing);
  const absl::StatusOr<model::Item> item = model::DecodeItem(response.item());
  std::optional<redis::Value> value = item.ok() ? redis::ValueOf(database, *item) : std::nullopt;
  if (!value.has_value()) return done(UnreadableKey());
  if (redis::IsExpired(value->ends_ms(), response.time_us() / 1000)) return done(missing);
  const auto shown = std::make_shared<ShownValue>();
  shown->value = *std::move(value);
  if (shown->value.expiring_hash() != nullptr &&
      redis::IsExpired(shown->value.changes_ms(), response.time_us() / 1000)) {
    shown->hides_before_ms = response.time_us() / 1000;
  }
  shown->done = std::move(done);
  for (redis::Tree& tree : shown->value.trees()) tree.ReadFrom(&shown->pages);
  ShowValue(worker, shown, /*may_read=*/true);
}

}  // namespace

void RunRedisCall(gateway::Worker& worker, const ConsoleCall& call, CallDone done) {
  const std::optional<RedisRead> read = ParseRedisRead(call.body);
  if (!read.has_value()) {
    return done(dynamodb::ValidationError("A read needs a database from 0 to 15, and base64 keys"));
  }
  const absl::Status allowed = AuthorizeRedisRead(call, *read);
  if (!allowed.ok()) return done(allowed);
  worker.Execute(
      RequestOf(*read), [&worker, database = read->database, is_scan = !read->key.has_value(),
                         reply = std::move(done)](const data::v1::Response& response) mutable {
        // A database has no table before its first use, and is then empty.
        const data::v1::Error error = response.error();
        if (error != data::v1::ERROR_NONE && error != data::v1::ERROR_TABLE_NOT_FOUND) {
          return reply(dynamodb::ApiError(dynamodb::ErrorType::kServiceUnavailable,
                                          "The keys cannot be read: " + response.message()));
        }
        is_scan ? reply(KeysJson(response)) : ShowKey(worker, database, response, std::move(reply));
      });
}

}  // namespace ringleader::console
