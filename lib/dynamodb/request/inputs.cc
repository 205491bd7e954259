#include "dynamodb/request/inputs.h"

#include <utility>

namespace ringleader::dynamodb {
namespace inputs {  // keeps these short names out of the other files of a unity build
namespace {

using Shapes = std::vector<Shape>;

Shape Text(absl::string_view name) { return {.kind = Shape::Kind::kText, .name = name}; }
Shape Integer(absl::string_view name) { return {.kind = Shape::Kind::kInteger, .name = name}; }
Shape Boolean(absl::string_view name) { return {.kind = Shape::Kind::kBoolean, .name = name}; }
Shape Attributes(absl::string_view name) { return {.kind = Shape::Kind::kItem, .name = name}; }
Shape Value(absl::string_view name) { return {.kind = Shape::Kind::kValue, .name = name}; }
Shape Vector(absl::string_view name) { return {.kind = Shape::Kind::kVector, .name = name}; }
Shape Time(absl::string_view name) { return {.kind = Shape::Kind::kTime, .name = name}; }
Shape Arn(absl::string_view name) { return Text(name).Between(37, 1024); }
Shape TableName() { return {.kind = Shape::Kind::kTable, .name = "TableName"}; }

Shape Name(absl::string_view name) {
  return Shape{.kind = Shape::Kind::kName, .name = name}.Between(3, 255);
}

Shape Choice(absl::string_view name, std::vector<absl::string_view> choices) {
  return {.kind = Shape::Kind::kText, .name = name, .choices = std::move(choices)};
}

Shape Unsupported(absl::string_view name, absl::string_view advice) {
  return {.kind = Shape::Kind::kRefused, .name = name, .advice = advice};
}

Shape Strict(Shape member) {
  member.is_strict = member.is_required = true;
  return member;
}

Shape OfGlobalTables(absl::string_view name) {
  return Unsupported(name, "it has only the global tables of ReplicaUpdates");
}

Shapes Joined(Shapes members, const Shapes& more) {
  members.insert(members.end(), more.begin(), more.end());
  return members;
}

Shape Structure(absl::string_view name, Shapes members, const Shapes& more = {}) {
  return {
      .kind = Shape::Kind::kStructure, .name = name, .members = Joined(std::move(members), more)};
}

Shape List(absl::string_view name, Shape element) {
  return {.kind = Shape::Kind::kList, .name = name, .members = {std::move(element)}};
}

Shape Map(absl::string_view name, Shape element, Shape::Kind kind = Shape::Kind::kMap) {
  return {.kind = kind, .name = name, .members = {std::move(element)}};
}

// --- Items ---

Shape ReturnCapacity() { return Choice("ReturnConsumedCapacity", {"INDEXES", "TOTAL", "NONE"}); }
Shape ReturnMetrics() { return Choice("ReturnItemCollectionMetrics", {"SIZE", "NONE"}); }
Shape NamePlaceholders() { return Map("ExpressionAttributeNames", Text("")); }
Shape ConditionalOperator() { return Choice("ConditionalOperator", {"OR", "AND"}); }

Shape ReturnOnFailure() {
  return Choice("ReturnValuesOnConditionCheckFailure", {"ALL_OLD", "NONE"});
}

Shape ComparisonOperator() {
  return Choice("ComparisonOperator", {"IN", "NULL", "BETWEEN", "LT", "NOT_CONTAINS", "EQ", "GT",
                                       "NOT_NULL", "NE", "LE", "BEGINS_WITH", "GE", "CONTAINS"});
}

Shape Conditions(absl::string_view name) {
  return Map(name, Structure("Condition", {List("AttributeValueList", Value("")),
                                           ComparisonOperator().Required()}));
}

Shapes ReadMembers() {
  return {List("AttributesToGet", Text("")).AtLeast(1), Boolean("ConsistentRead"),
          Text("ProjectionExpression"), NamePlaceholders()};
}

Shapes WriteMembers() {
  return {TableName().Required(),
          ReturnCapacity(),
          ReturnMetrics(),
          Choice("ReturnValues", {"ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW"}),
          ReturnOnFailure(),
          Map("Expected", Structure("ExpectedAttributeValue",
                                    {Value("Value"), Boolean("Exists"), ComparisonOperator(),
                                     List("AttributeValueList", Value(""))})),
          ConditionalOperator(),
          Text("ConditionExpression"),
          NamePlaceholders(),
          Attributes("ExpressionAttributeValues")};
}

Shapes PageMembers() {
  return Joined({TableName().Required(), Name("IndexName"), ReturnCapacity(),
                 Choice("Select", {"SPECIFIC_ATTRIBUTES", "COUNT", "ALL_ATTRIBUTES",
                                   "ALL_PROJECTED_ATTRIBUTES"}),
                 Attributes("ExclusiveStartKey"), ConditionalOperator(), Text("FilterExpression"),
                 Attributes("ExpressionAttributeValues")},
                ReadMembers());
}

Shape AttributeUpdates() {
  return Map("AttributeUpdates",
             Structure("AttributeValueUpdate",
                       {Value("Value"), Choice("Action", {"ADD", "PUT", "DELETE"})}));
}

Shape RequestItems(Shape element) {
  return Map("RequestItems", std::move(element), Shape::Kind::kTableMap);
}

Shape KeysAndAttributes() {
  return Structure("KeysAndAttributes",
                   {List("Keys", Attributes("")).Required().Between(1, 100).Terse()},
                   ReadMembers());
}

Shape WriteRequest() {
  return Structure("WriteRequest", {Structure("PutRequest", {Attributes("Item").Required()}),
                                    Structure("DeleteRequest", {Attributes("Key").Required()})});
}

// --- Transactions, statements and streams ---

Shape RequestToken() { return Text("ClientRequestToken").Between(1, 36); }
Shape ShardId(absl::string_view name) { return Text(name).Between(28, 65); }

Shape ActionInput(absl::string_view name, Shapes members) {
  return Structure(name, std::move(members),
                   {TableName().Required(), NamePlaceholders(),
                    Attributes("ExpressionAttributeValues").DeferringRefusal(), ReturnOnFailure()});
}

Shape TransactWriteItem() {
  const Shape key = Attributes("Key").Required();
  const Shape condition = Text("ConditionExpression");
  return Structure("TransactWriteItem",
                   {ActionInput("ConditionCheck", {key, Text("ConditionExpression").Required()}),
                    ActionInput("Put", {Attributes("Item").Required(), condition}),
                    ActionInput("Delete", {key, condition}),
                    ActionInput("Update", {key, Text("UpdateExpression").Required(), condition})});
}

Shape TransactGetItem() {
  return Structure("TransactGetItem",
                   {Structure("Get", {Attributes("Key").Required(), TableName().Required(),
                                      Text("ProjectionExpression"), NamePlaceholders()})
                        .Required()});
}

Shapes StatementMembers() {
  return {Text("Statement").Required().Between(1, 8192),
          List("Parameters", Value("").DeferringRefusal()).AtLeast(1), ReturnOnFailure()};
}

// --- Tables ---

Shape AttributeName() { return Text("AttributeName").Required().Between(1, 255); }

Shape AttributeDefinitions() {
  return List("AttributeDefinitions",
              Structure("AttributeDefinition",
                        {AttributeName(), Choice("AttributeType", {"B", "N", "S"}).Required()}));
}

Shape KeyElements(int64_t elements_max) {
  return List("KeySchema",
              Structure("KeySchemaElement",
                        {AttributeName(), Choice("KeyType", {"HASH", "RANGE"}).Required()}))
      .Required()
      .Between(1, elements_max);
}

Shapes ThroughputMembers() {
  return {Structure("ProvisionedThroughput", {Integer("WriteCapacityUnits").Required().AtLeast(1),
                                              Integer("ReadCapacityUnits").Required().AtLeast(1)}),
          Structure("OnDemandThroughput",
                    {Integer("MaxReadRequestUnits"), Integer("MaxWriteRequestUnits")}),
          Structure("WarmThroughput", {Integer("ReadUnitsPerSecond").AtLeast(1),
                                       Integer("WriteUnitsPerSecond").AtLeast(1)})};
}

Shape IndexProjection() {
  return Structure("Projection",
                   {Choice("ProjectionType", {"ALL", "INCLUDE", "KEYS_ONLY"}),
                    List("NonKeyAttributes", Text("").Between(1, 255)).Between(1, 20)})
      .Required();
}

Shape VectorIndexInput(absl::string_view name) {
  const Shape element = Structure(
      "SearchSchemaElement",
      {AttributeName(), Choice("SearchSchemaElementType", {"HASH", "INLINE_FILTER"}).Required()});
  return Structure(
      name,
      {Name("IndexName").Required(), Structure("VectorAttribute", {AttributeName()}).Required(),
       List("SearchSchema", element).AtLeast(1), IndexProjection(),
       Integer("Dimensions").Required().AtLeast(1),
       Choice("DistanceFunction", {"DOT_PRODUCT", "COSINE", "EUCLIDEAN"}).Required()});
}

Shape VectorIndexes(absl::string_view name) { return List(name, VectorIndexInput("VectorIndex")); }

Shape VectorIndexUpdate() {
  return Structure("VectorIndexUpdate", {VectorIndexInput("Create"),
                                         Structure("Delete", {Name("IndexName").Required()})});
}

Shape IndexInput(absl::string_view name, bool is_global) {
  return Structure(
      name, {Name("IndexName").Required(), KeyElements(is_global ? 8 : 2), IndexProjection()},
      is_global ? ThroughputMembers() : Shapes());
}

Shape TagList() {
  return List("Tags", Structure("Tag", {Text("Key").Required().Between(1, 128),
                                        Text("Value").Required().Between(0, 256)}));
}

Shape ResourceArn() { return Text("ResourceArn").Required().Between(1, 1283); }

Shape LocalIndexes(absl::string_view name) {
  return List(name, IndexInput("LocalSecondaryIndex", false));
}

Shape GlobalIndexes(absl::string_view name) {
  return List(name, IndexInput("GlobalSecondaryIndex", true));
}

Shape IndexUpdate() {
  return Structure("GlobalSecondaryIndexUpdate",
                   {IndexInput("Create", true), Structure("Delete", {Name("IndexName").Required()}),
                    Structure("Update", {Name("IndexName").Required()}, ThroughputMembers())});
}

Shape ReplicaUpdate() {
  const auto local = [](absl::string_view name) {
    return Unsupported(name, "change the table in that region instead");
  };
  return Structure(
      "ReplicationGroupUpdate",
      {Structure("Create",
                 {Text("RegionName").Required(), local("KMSMasterKeyId"),
                  local("ProvisionedThroughputOverride"), local("OnDemandThroughputOverride"),
                  local("GlobalSecondaryIndexes"), local("TableClassOverride")}),
       Structure("Delete", {Text("RegionName").Required()}), local("Update"),
       Unsupported("Disassociate", "use `ringctl replica remove --force`")});
}

Shape EncryptionInput(absl::string_view name) {
  return Structure(name, {Boolean("Enabled"), Choice("SSEType", {"AES256", "KMS"}),
                          Text("KMSMasterKeyId").Between(0, 2048)});
}

Shapes TableMembers() {
  return Joined({TableName(), Choice("BillingMode", {"PROVISIONED", "PAY_PER_REQUEST"}),
                 Choice("TableClass", {"STANDARD", "STANDARD_INFREQUENT_ACCESS"}),
                 Boolean("DeletionProtectionEnabled"),
                 Structure("StreamSpecification",
                           {Boolean("StreamEnabled").Required(),
                            Choice("StreamViewType",
                                   {"OLD_IMAGE", "KEYS_ONLY", "NEW_AND_OLD_IMAGES", "NEW_IMAGE"})}),
                 EncryptionInput("SSESpecification")},
                ThroughputMembers());
}

// --- Backups, imports and exports ---

Shapes RestoreMembers() {
  Shapes throughput = ThroughputMembers();
  throughput[0].name = "ProvisionedThroughputOverride";
  throughput[1].name = "OnDemandThroughputOverride";
  return {Name("TargetTableName").Required(),
          Choice("BillingModeOverride", {"PROVISIONED", "PAY_PER_REQUEST"}),
          GlobalIndexes("GlobalSecondaryIndexOverride"),
          LocalIndexes("LocalSecondaryIndexOverride"),
          throughput[0],
          throughput[1],
          EncryptionInput("SSESpecificationOverride"),
          VectorIndexes("VectorIndexOverride")};
}

Shape Token(absl::string_view name) { return Text(name).Between(1, 1024); }
Shape TableArn() { return Text("TableArn").Between(1, 1024); }
Shape Bucket() { return Text("S3Bucket").Required().Between(1, 255); }

Shape BucketOwner() { return Text("S3BucketOwner").Between(12, 12); }

std::vector<Shape> KinesisMembers(absl::string_view configuration) {
  return {TableName(), Arn("StreamArn").Required(),
          Structure(configuration, {Choice("ApproximateCreationDateTimePrecision",
                                           {"MILLISECOND", "MICROSECOND"})})};
}

Shape CsvOptions() {
  return Structure("Csv", {Text("Delimiter").Between(1, 1),
                           List("HeaderList", Text("").Between(1, 65536)).Between(1, 255)});
}

Shapes AllInputs() {
  Shapes inputs;
#define OPERATION(name, permission, traits, ...) inputs.push_back(Structure(#name, __VA_ARGS__));
#include "dynamodb/request/operation_list.inc"
#undef OPERATION
  return inputs;
}

}  // namespace
}  // namespace inputs

const std::vector<Shape>& OperationInputs() {
  static const auto* const all = new std::vector<Shape>(inputs::AllInputs());
  return *all;
}

}  // namespace ringleader::dynamodb
