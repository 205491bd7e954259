#include "gateway/dynamodb/request/inputs.h"

#include <utility>

namespace ringleader::dynamodb {
namespace {

using Shapes = std::vector<Shape>;

Shape Text(absl::string_view name) { return {.kind = Shape::Kind::kText, .name = name}; }
Shape Integer(absl::string_view name) { return {.kind = Shape::Kind::kInteger, .name = name}; }
Shape Boolean(absl::string_view name) { return {.kind = Shape::Kind::kBoolean, .name = name}; }
Shape Attributes(absl::string_view name) { return {.kind = Shape::Kind::kItem, .name = name}; }
Shape Value(absl::string_view name) { return {.kind = Shape::Kind::kValue, .name = name}; }
Shape TableName() { return {.kind = Shape::Kind::kTable, .name = "TableName"}; }

Shape Name(absl::string_view name) {
  return Shape{.kind = Shape::Kind::kName, .name = name}.Between(3, 255);
}

Shape Choice(absl::string_view name, std::vector<absl::string_view> choices) {
  return {.kind = Shape::Kind::kText, .name = name, .choices = std::move(choices)};
}

Shape Structure(absl::string_view name, Shapes members, const Shapes& more = {}) {
  members.insert(members.end(), more.begin(), more.end());
  return {.kind = Shape::Kind::kStructure, .name = name, .members = std::move(members)};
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

Shape WriteInput(absl::string_view operation, Shapes members) {
  return Structure(
      operation, std::move(members),
      {TableName().Required(), ReturnCapacity(), ReturnMetrics(),
       Choice("ReturnValues", {"ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW"}),
       ReturnOnFailure(),
       Map("Expected", Structure("ExpectedAttributeValue",
                                 {Value("Value"), Boolean("Exists"), ComparisonOperator(),
                                  List("AttributeValueList", Value(""))})),
       ConditionalOperator(), Text("ConditionExpression"), NamePlaceholders(),
       Attributes("ExpressionAttributeValues")});
}

Shape PageInput(absl::string_view operation, const Shapes& members) {
  Shape input = Structure(operation,
                          {TableName().Required(), Name("IndexName"), ReturnCapacity(),
                           Choice("Select", {"SPECIFIC_ATTRIBUTES", "COUNT", "ALL_ATTRIBUTES",
                                             "ALL_PROJECTED_ATTRIBUTES"}),
                           Attributes("ExclusiveStartKey"), ConditionalOperator(),
                           Text("FilterExpression"), Attributes("ExpressionAttributeValues")},
                          ReadMembers());
  return Structure(operation, std::move(input.members), members);
}

Shapes ItemInputs() {
  const Shape write_request =
      Structure("WriteRequest", {Structure("PutRequest", {Attributes("Item").Required()}),
                                 Structure("DeleteRequest", {Attributes("Key").Required()})});
  const Shape keys =
      Structure("KeysAndAttributes",
                {List("Keys", Attributes("")).Required().Between(1, 100).Terse()}, ReadMembers());
  return {
      Structure("GetItem", {TableName().Required(), Attributes("Key").Required(), ReturnCapacity()},
                ReadMembers()),
      WriteInput("PutItem", {Attributes("Item").Required()}),
      WriteInput("DeleteItem", {Attributes("Key").Required()}),
      WriteInput("UpdateItem",
                 {Attributes("Key").Required(), Text("UpdateExpression"),
                  Map("AttributeUpdates",
                      Structure("AttributeValueUpdate",
                                {Value("Value"), Choice("Action", {"ADD", "PUT", "DELETE"})}))}),
      PageInput("Query", {Integer("Limit").AtLeast(1).Terse(), Boolean("ScanIndexForward"),
                          Conditions("KeyConditions"), Conditions("QueryFilter"),
                          Text("KeyConditionExpression")}),
      PageInput("Scan", {Integer("Limit").AtLeast(1), Conditions("ScanFilter"),
                         Integer("TotalSegments").Between(1, 1000000),
                         Integer("Segment").Between(0, 999999)}),
      Structure("BatchGetItem",
                {Map("RequestItems", keys, Shape::Kind::kTableMap), ReturnCapacity()}),
      Structure("BatchWriteItem", {Map("RequestItems", List("", write_request).Between(1, 25),
                                       Shape::Kind::kTableMap),
                                   ReturnCapacity(), ReturnMetrics()}),
  };
}

// --- Transactions and statements ---

Shape RequestToken() { return Text("ClientRequestToken").Between(1, 36); }

Shape ActionInput(absl::string_view name, Shapes members) {
  return Structure(name, std::move(members),
                   {TableName().Required(), NamePlaceholders(),
                    Attributes("ExpressionAttributeValues"), ReturnOnFailure()});
}

Shapes TransactionInputs() {
  const Shape key = Attributes("Key").Required();
  const Shape condition = Text("ConditionExpression");
  const Shape write =
      Structure("TransactWriteItem",
                {ActionInput("ConditionCheck", {key, Text("ConditionExpression").Required()}),
                 ActionInput("Put", {Attributes("Item").Required(), condition}),
                 ActionInput("Delete", {key, condition}),
                 ActionInput("Update", {key, Text("UpdateExpression").Required(), condition})});
  const Shape get = Structure("TransactGetItem",
                              {Structure("Get", {key, TableName().Required(),
                                                 Text("ProjectionExpression"), NamePlaceholders()})
                                   .Required()});
  return {
      Structure("TransactWriteItems", {List("TransactItems", write).Required().Between(1, 100),
                                       ReturnCapacity(), ReturnMetrics(), RequestToken()}),
      Structure("TransactGetItems",
                {List("TransactItems", get).Required().Between(1, 100), ReturnCapacity()}),
  };
}

Shape StatementInput(absl::string_view name, const Shapes& members) {
  return Structure(name,
                   {Text("Statement").Required().Between(1, 8192),
                    List("Parameters", Value("")).AtLeast(1), ReturnOnFailure()},
                   members);
}

Shapes StatementInputs() {
  const Shape batched = StatementInput("BatchStatementRequest", {Boolean("ConsistentRead")});
  const Shape transacted = StatementInput("ParameterizedStatement", {});
  return {
      StatementInput("ExecuteStatement",
                     {Boolean("ConsistentRead"), Text("NextToken").Between(1, 32768),
                      Integer("Limit").AtLeast(1), ReturnCapacity()}),
      Structure("BatchExecuteStatement",
                {List("Statements", batched).Required().Between(1, 25), ReturnCapacity()}),
      Structure("ExecuteTransaction",
                {List("TransactStatements", transacted).Required().Between(1, 100), RequestToken(),
                 ReturnCapacity()}),
  };
}

// --- Streams ---

Shapes StreamInputs() {
  const Shape arn = Text("StreamArn").Required().Between(37, 1024);
  const Shape limit = Integer("Limit").Between(1, 100);
  return {
      Structure("ListStreams", {Text("TableName").Between(3, 1024), limit,
                                Text("ExclusiveStartStreamArn").Between(37, 1024)}),
      Structure("DescribeStream", {arn, limit, Text("ExclusiveStartShardId").Between(28, 65),
                                   Structure("ShardFilter", {Choice("Type", {"CHILD_SHARDS"}),
                                                             Text("ShardId").Between(28, 65)})}),
      Structure("GetShardIterator",
                {arn, Text("ShardId").Required().Between(28, 65),
                 Choice("ShardIteratorType",
                        {"AFTER_SEQUENCE_NUMBER", "LATEST", "AT_SEQUENCE_NUMBER", "TRIM_HORIZON"})
                     .Required(),
                 Text("SequenceNumber").Between(21, 40)}),
      Structure("GetRecords", {Text("ShardIterator").Required().Between(1, 2048),
                               Integer("Limit").Between(1, 1000)}),
  };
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

Shape IndexInput(absl::string_view name, bool is_global) {
  return Structure(
      name,
      {Name("IndexName").Required(), KeyElements(is_global ? 8 : 2),
       Structure("Projection", {Choice("ProjectionType", {"ALL", "INCLUDE", "KEYS_ONLY"}),
                                List("NonKeyAttributes", Text("").Between(1, 255)).Between(1, 20)})
           .Required()},
      is_global ? ThroughputMembers() : Shapes());
}

Shape TagList() {
  return List("Tags", Structure("Tag", {Text("Key").Required().Between(1, 128),
                                        Text("Value").Required().Between(0, 256)}));
}

Shape TableInput(absl::string_view operation, const Shapes& members) {
  Shape input = Structure(
      operation,
      {TableName(), Choice("BillingMode", {"PROVISIONED", "PAY_PER_REQUEST"}),
       Choice("TableClass", {"STANDARD", "STANDARD_INFREQUENT_ACCESS"}),
       Boolean("DeletionProtectionEnabled"),
       Structure("StreamSpecification",
                 {Boolean("StreamEnabled").Required(),
                  Choice("StreamViewType",
                         {"OLD_IMAGE", "KEYS_ONLY", "NEW_AND_OLD_IMAGES", "NEW_IMAGE"})}),
       Structure("SSESpecification", {Boolean("Enabled"), Choice("SSEType", {"AES256", "KMS"}),
                                      Text("KMSMasterKeyId").Between(0, 2048)})},
      ThroughputMembers());
  return Structure(operation, std::move(input.members), members);
}

Shapes TableInputs() {
  const Shape arn = Text("ResourceArn").Required().Between(1, 1283);
  const Shape index_update =
      Structure("GlobalSecondaryIndexUpdate",
                {IndexInput("Create", true), Structure("Delete", {Name("IndexName").Required()}),
                 Structure("Update", {Name("IndexName").Required()}, ThroughputMembers())});
  return {
      TableInput("CreateTable",
                 {AttributeDefinitions().Required(), KeyElements(2),
                  List("LocalSecondaryIndexes", IndexInput("LocalSecondaryIndex", false)),
                  List("GlobalSecondaryIndexes", IndexInput("GlobalSecondaryIndex", true)),
                  TagList(), Text("ResourcePolicy")}),
      TableInput("UpdateTable",
                 {AttributeDefinitions(), List("GlobalSecondaryIndexUpdates", index_update),
                  List("ReplicaUpdates", Structure("ReplicationGroupUpdate", {}))}),
      Structure("DescribeTable", {TableName()}),
      Structure("DeleteTable", {TableName()}),
      Structure("ListTables", {Name("ExclusiveStartTableName"), Integer("Limit").Between(1, 100)}),
      Structure("UpdateTimeToLive",
                {TableName(), Structure("TimeToLiveSpecification",
                                        {Boolean("Enabled").Required(), AttributeName()})
                                  .Required()}),
      Structure("DescribeTimeToLive", {TableName()}),
      Structure("TagResource", {arn, TagList().Required()}),
      Structure("UntagResource", {arn, List("TagKeys", Text("").Between(1, 128)).Required()}),
      Structure("ListTagsOfResource", {arn}),
      Structure("DescribeContinuousBackups", {TableName()}),
      Structure("DescribeLimits", {}),
      Structure("DescribeEndpoints", {}),
  };
}

// --- Backups ---

Shape Time(absl::string_view name) { return {.kind = Shape::Kind::kTime, .name = name}; }

Shape RestoreInput(absl::string_view operation, const Shapes& members) {
  Shapes throughput = ThroughputMembers();
  throughput[0].name = "ProvisionedThroughputOverride";
  throughput[1].name = "OnDemandThroughputOverride";
  return Structure(operation,
                   {Name("TargetTableName").Required(),
                    Choice("BillingModeOverride", {"PROVISIONED", "PAY_PER_REQUEST"}),
                    List("GlobalSecondaryIndexOverride", IndexInput("GlobalSecondaryIndex", true)),
                    List("LocalSecondaryIndexOverride", IndexInput("LocalSecondaryIndex", false)),
                    throughput[0], throughput[1]},
                   members);
}

Shapes BackupInputs() {
  const Shape arn = Text("BackupArn").Required().Between(37, 1024);
  return {
      Structure("CreateBackup", {TableName(), Name("BackupName").Required()}),
      Structure("DescribeBackup", {arn}),
      Structure("DeleteBackup", {arn}),
      Structure("ListBackups",
                {Text("TableName").Between(1, 1024), Integer("Limit").Between(1, 100),
                 Time("TimeRangeLowerBound"), Time("TimeRangeUpperBound"),
                 Text("ExclusiveStartBackupArn").Between(37, 1024),
                 Choice("BackupType", {"USER", "SYSTEM", "AWS_BACKUP", "ALL"})}),
      Structure("UpdateContinuousBackups",
                {TableName(), Structure("PointInTimeRecoverySpecification",
                                        {Boolean("PointInTimeRecoveryEnabled").Required(),
                                         Integer("RecoveryPeriodInDays").Between(1, 35)})
                                  .Required()}),
      RestoreInput("RestoreTableFromBackup", {arn}),
      RestoreInput(
          "RestoreTableToPointInTime",
          {Text("SourceTableName").Between(3, 1024), Text("SourceTableArn").Between(1, 1024),
           Boolean("UseLatestRestorableTime"), Time("RestoreDateTime")}),
  };
}

// --- Imports and exports ---

Shapes TransferInputs() {
  const Shape token = Text("ClientToken").Between(1, 1024);
  const Shape table = Text("TableArn").Between(1, 1024);
  const Shape next = Text("NextToken").Between(1, 1024);
  const Shape bucket = Text("S3Bucket").Required().Between(1, 255);
  const Shape csv =
      Structure("Csv", {Text("Delimiter").Between(1, 1),
                        List("HeaderList", Text("").Between(1, 65536)).Between(1, 255)});
  return {
      Structure("ExportTableToPointInTime",
                {Shape(table).Required(), Time("ExportTime"), token, bucket,
                 Text("S3Prefix").Between(0, 1024), Text("S3SseKmsKeyId"),
                 Choice("ExportFormat", {"DYNAMODB_JSON", "ION"}),
                 Choice("ExportType", {"FULL_EXPORT", "INCREMENTAL_EXPORT"})}),
      Structure("DescribeExport", {Text("ExportArn").Required().Between(37, 1024)}),
      Structure("ListExports", {table, Integer("MaxResults").Between(1, 25), next}),
      Structure(
          "ImportTable",
          {token,
           Structure("S3BucketSource", {bucket, Text("S3KeyPrefix").Between(0, 1024)}).Required(),
           Choice("InputFormat", {"DYNAMODB_JSON", "ION", "CSV"}).Required(),
           Structure("InputFormatOptions", {csv}),
           Choice("InputCompressionType", {"GZIP", "ZSTD", "NONE"}),
           TableInput("TableCreationParameters",
                      {AttributeDefinitions().Required(), KeyElements(2),
                       List("GlobalSecondaryIndexes", IndexInput("GlobalSecondaryIndex", true))})
               .Required()}),
      Structure("DescribeImport", {Text("ImportArn").Required().Between(37, 1024)}),
      Structure("ListImports", {table, Integer("PageSize").Between(1, 25), next}),
  };
}

}  // namespace

const std::vector<Shape>& OperationInputs() {
  static const Shapes* const all = [] {
    auto* inputs = new Shapes();
    for (const Shapes& group : {ItemInputs(), TableInputs(), TransactionInputs(), StatementInputs(),
                                StreamInputs(), BackupInputs(), TransferInputs()}) {
      inputs->insert(inputs->end(), group.begin(), group.end());
    }
    return inputs;
  }();
  return *all;
}

}  // namespace ringleader::dynamodb
