#include "dynamodb/tables/table_settings.h"

#include <algorithm>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"

namespace ringleader::dynamodb {
namespace {

constexpr int kTagsMax = 50;
constexpr int64_t kProvisionedUnitsMax = 1'000'000'000'000;

absl::Status ApplyProvisioned(const Field& given, int64_t now_ms, v1::Throughput& throughput) {
  for (const Field& units : given.children) {
    if (units.number <= kProvisionedUnitsMax) continue;
    return ValidationError(
        absl::StrCat("Given value ", units.number, " for ", units.name, " is out of bounds"));
  }
  const int64_t read = given["ReadCapacityUnits"].number;
  const int64_t write = given["WriteCapacityUnits"].number;
  v1::Units& units = *throughput.mutable_provisioned();
  if (units.read() != 0 && (read > units.read() || write > units.write()))
    throughput.set_last_increase_ms(now_ms);
  if (read < units.read() || write < units.write()) {
    const bool is_same_day = throughput.last_decrease_ms() / kDayMs == now_ms / kDayMs;
    throughput.set_decreases(is_same_day ? throughput.decreases() + 1 : 1);
    throughput.set_last_decrease_ms(now_ms);
  }
  units.set_read(read);
  units.set_write(write);
  return absl::OkStatus();
}

// A limit of -1 removes the limit. It is stored, because DynamoDB reports it.
absl::Status ApplyOnDemand(const Field& given, v1::Units& units) {
  for (const Field& limit : given.children) {
    if (limit.number < 1 && limit.number != -1) {
      return InvalidParameter(absl::StrCat("Requested ", limit.name,
                                           " for OnDemandThroughput is outside of valid range"));
    }
    limit.name == "MaxReadRequestUnits" ? units.set_read(limit.number)
                                        : units.set_write(limit.number);
  }
  return absl::OkStatus();
}

absl::Status ApplyWarm(const Field& given, v1::Units& units) {
  if (given.children.empty()) {
    return InvalidParameter(
        "WarmThroughput must specify at least one of ReadUnitsPerSecond or WriteUnitsPerSecond");
  }
  for (const Field& wanted : given.children) {
    const bool is_read = wanted.name == "ReadUnitsPerSecond";
    if (wanted.number < (is_read ? units.read() : units.write())) {
      return InvalidParameter(
          absl::StrCat("Requested ", wanted.name,
                       " for WarmThroughput is lower than current WarmThroughput, decreasing "
                       "WarmThroughput is not supported"));
    }
    is_read ? units.set_read(wanted.number) : units.set_write(wanted.number);
  }
  return absl::OkStatus();
}

// Letters of any script are allowed, so only ASCII characters are checked.
bool IsTagText(absl::string_view text) {
  return std::all_of(text.begin(), text.end(), [](unsigned char c) {
    return c >= 0x80 || absl::ascii_isalnum(c) || absl::ascii_isspace(c) ||
           absl::StrContains("+-=._:/@", static_cast<char>(c));
  });
}

}  // namespace

absl::StatusOr<v1::TableSettings> SettingsOf(const coordinator::v1::Table& table) {
  v1::TableSettings settings;
  if (settings.ParseFromString(table.settings())) return settings;
  return absl::DataLossError(
      absl::StrCat("The settings of table ", table.name(), " cannot be parsed"));
}

absl::Status ApplyThroughput(const Field& given, bool is_provisioned, int64_t now_ms,
                             v1::Throughput& throughput) {
  if (const Field& provisioned = given["ProvisionedThroughput"]) {
    if (!is_provisioned) {
      return InvalidParameter(
          given["IndexName"]
              ? absl::StrCat("ProvisionedThroughput should not be specified for index: ",
                             given["IndexName"].text, " when BillingMode is PAY_PER_REQUEST")
              : "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when "
                "BillingMode is PAY_PER_REQUEST");
    }
    RETURN_IF_ERROR(ApplyProvisioned(provisioned, now_ms, throughput));
  }
  if (const Field& on_demand = given["OnDemandThroughput"]; !on_demand.children.empty()) {
    if (is_provisioned) {
      return InvalidParameter(absl::StrCat(
          on_demand.children.front().name,
          " for OnDemandThroughput cannot be specified when the table BillingMode is PROVISIONED"));
    }
    RETURN_IF_ERROR(ApplyOnDemand(on_demand, *throughput.mutable_on_demand_max()));
  }
  if (const Field& warm = given["WarmThroughput"])
    RETURN_IF_ERROR(ApplyWarm(warm, *throughput.mutable_warm()));
  return absl::OkStatus();
}

// DescribeTable has a BillingModeSummary for every table that has ever been on demand.
void SwitchBillingMode(bool is_provisioned, int64_t created_ms, int64_t now_ms,
                       v1::TableSettings& settings) {
  if (settings.provisioned() == is_provisioned) return;
  settings.set_provisioned(is_provisioned);
  settings.set_on_demand_since_ms(
      is_provisioned ? std::max(settings.on_demand_since_ms(), created_ms) : now_ms);
  const auto forget_units = [](v1::Throughput& throughput) {
    throughput.clear_provisioned();
    throughput.clear_on_demand_max();
  };
  forget_units(*settings.mutable_throughput());
  for (auto& [name, throughput] : *settings.mutable_indexes()) forget_units(throughput);
}

void ApplyEncryption(const Field& specification, v1::TableSettings& settings) {
  if (!specification) return;
  const std::string& key = specification["KMSMasterKeyId"].text;
  settings.set_encryption_key(!specification["Enabled"].flag ? std::string(kServiceOwnedKey)
                              : key.empty()                  ? "alias/aws/dynamodb"
                                                             : key);
}

absl::Status ApplyTableOptions(const Field& request, v1::TableSettings& settings) {
  if (const Field& table_class = request["TableClass"]) settings.set_table_class(table_class.text);
  ApplyEncryption(request["SSESpecification"], settings);
  return absl::OkStatus();
}

absl::Status ApplyTags(const Field& tags, StoredTags& stored) {
  absl::flat_hash_set<absl::string_view> keys;
  for (const Field& given : tags.children) {
    const std::string& key = given["Key"].text;
    const std::string& value = given["Value"].text;
    if (!IsTagText(key))
      return ValidationError(absl::StrCat("The Tag Key provided is invalid, Key: ", key));
    if (!IsTagText(value))
      return ValidationError(absl::StrCat("The Tag Value provided is invalid, Value: ", value));
    if (absl::StartsWith(key, "aws:"))
      return InvalidParameter("Tag Key cannot be prefixed with aws:, Key: " + key);
    if (!keys.insert(key).second)
      return ValidationError("Duplicate Tag Keys provided as input: Duplicate Tag Key found " +
                             key);
    const auto found = std::find_if(stored.begin(), stored.end(),
                                    [&](const v1::Tag& tag) { return tag.key() == key; });
    v1::Tag& tag = found == stored.end() ? *stored.Add() : *found;
    tag.set_key(key);
    tag.set_value(value);
    if (stored.size() > kTagsMax) {
      return InvalidParameter(absl::StrCat("Number of Tags exceed the current limit of ", kTagsMax,
                                           " for the provided ResourceArn"));
    }
  }
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
