// The operations of the DynamoDB API (version 2012-08-10), one row each:
//
//   OPERATION(name, permission, traits, input members...)
//
// name        also the name of its handler, a function in operations/
// permission  a Permission of operations/operation_table.h
// traits      a combination of the flags in the same header
// input       one or two lists of shapes, built with the functions of request/inputs.cc
//
// The file that includes this list defines the macro. The list is not a plain table so that the
// parser's fuzz target can use the inputs without linking the handlers. The fuzz corpus selects an
// operation by its position, so add rows at the end.

// --- Items ---
OPERATION(GetItem, kByRequests, kRepeatable,
          {TableName().Required(), Attributes("Key").Required(), ReturnCapacity()}, ReadMembers())
OPERATION(PutItem, kByRequests, kPlain, {Attributes("Item").Required()}, WriteMembers())
OPERATION(DeleteItem, kByRequests, kPlain, {Attributes("Key").Required()}, WriteMembers())
OPERATION(UpdateItem, kByRequests, kPlain,
          {Attributes("Key").Required(), Text("UpdateExpression"), AttributeUpdates()},
          WriteMembers())
OPERATION(Query, kByRequests, kRepeatable, PageMembers(),
          {Integer("Limit").AtLeast(1).Terse(), Boolean("ScanIndexForward"),
           Conditions("KeyConditions"), Conditions("QueryFilter"), Text("KeyConditionExpression")})
OPERATION(Scan, kByRequests, kRepeatable, PageMembers(),
          {Integer("Limit").AtLeast(1), Conditions("ScanFilter"),
           Integer("TotalSegments").Between(1, 1000000), Integer("Segment").Between(0, 999999)})
OPERATION(BatchGetItem, kByRequests, kRepeatable,
          {RequestItems(KeysAndAttributes()), ReturnCapacity()})
OPERATION(BatchWriteItem, kByRequests, kPlain,
          {RequestItems(List("", WriteRequest()).Between(1, 25)), ReturnCapacity(),
           ReturnMetrics()})

// --- Tables ---
OPERATION(CreateTable, On("TableName"), kPlain, TableMembers(),
          {AttributeDefinitions().Required(), KeyElements(2),
           GlobalIndexes("GlobalSecondaryIndexes"), LocalIndexes("LocalSecondaryIndexes"),
           TagList(), Text("ResourcePolicy"),
           VectorIndexes("VectorIndexes"), OfGlobalTables("GlobalTableSourceArn"),
           OfGlobalTables("GlobalTableSettingsReplicationMode")})
OPERATION(UpdateTable, On("TableName"), kPlain, TableMembers(),
          {AttributeDefinitions(), List("GlobalSecondaryIndexUpdates", IndexUpdate()),
           List("VectorIndexUpdates", VectorIndexUpdate()),
           List("ReplicaUpdates", ReplicaUpdate()).AtLeast(1),
           Choice("MultiRegionConsistency", {"EVENTUAL", "STRONG"}),
           OfGlobalTables("GlobalTableWitnessUpdates"),
           OfGlobalTables("GlobalTableSettingsReplicationMode"),
           OfGlobalTables("DisassociationProtectionEnabled")})
OPERATION(DescribeTable, On("TableName"), kPlain, {TableName()})
OPERATION(DeleteTable, On("TableName"), kPlain, {TableName()})
OPERATION(ListTables, kOnAccount, kPlain,
          {Name("ExclusiveStartTableName"), Integer("Limit").Between(1, 100)})
OPERATION(UpdateTimeToLive, On("TableName"), kPlain,
          {TableName(),
           Structure("TimeToLiveSpecification", {Boolean("Enabled").Required(), AttributeName()})
               .Required()})
OPERATION(DescribeTimeToLive, On("TableName"), kPlain, {TableName()})
OPERATION(TagResource, On("ResourceArn"), kPlain, {ResourceArn(), TagList().Required()})
OPERATION(UntagResource, On("ResourceArn"), kPlain,
          {ResourceArn(), List("TagKeys", Text("").Between(1, 128)).Required()})
OPERATION(ListTagsOfResource, On("ResourceArn"), kPlain, {ResourceArn(), Text("NextToken")})
OPERATION(DescribeContinuousBackups, On("TableName"), kPlain, {TableName()})
OPERATION(DescribeLimits, kOnAccount, kPlain, {})
OPERATION(DescribeEndpoints, kOnAccount, kPlain, {})

// --- Transactions and statements ---
OPERATION(TransactWriteItems, kByRequests, kPlain,
          {List("TransactItems", TransactWriteItem()).Required().Between(1, 100), RequestToken(),
           ReturnCapacity(), ReturnMetrics()})
OPERATION(TransactGetItems, kByRequests, kRepeatable,
          {List("TransactItems", TransactGetItem()).Required().Between(1, 100), ReturnCapacity()})
OPERATION(ExecuteStatement, kByRequests, kPlain, StatementMembers(),
          {Boolean("ConsistentRead"), Text("NextToken").Between(1, 32768),
           Integer("Limit").AtLeast(1), ReturnCapacity()})
OPERATION(BatchExecuteStatement, kByRequests, kPlain,
          {List("Statements",
                Structure("BatchStatementRequest", StatementMembers(), {Boolean("ConsistentRead")}))
               .Required()
               .Between(1, 25),
           ReturnCapacity()})
OPERATION(ExecuteTransaction, kByRequests, kPlain,
          {List("TransactStatements", Structure("ParameterizedStatement", StatementMembers()))
               .Required()
               .Between(1, 100),
           RequestToken(), ReturnCapacity()})

// --- Streams ---
OPERATION(ListStreams, kOnAccount, kStreamsApi,
          {Text("TableName").Between(3, 1024), Integer("Limit").Between(1, 100),
           Arn("ExclusiveStartStreamArn")})
OPERATION(DescribeStream, On("StreamArn"), kStreamsApi,
          {Arn("StreamArn").Required(), Integer("Limit").Between(1, 100),
           ShardId("ExclusiveStartShardId"),
           Structure("ShardFilter", {Choice("Type", {"CHILD_SHARDS"}), ShardId("ShardId")})})
OPERATION(GetShardIterator, On("StreamArn"), kStreamsApi,
          {Arn("StreamArn").Required(), ShardId("ShardId").Required(),
           Choice("ShardIteratorType",
                  {"AFTER_SEQUENCE_NUMBER", "LATEST", "AT_SEQUENCE_NUMBER", "TRIM_HORIZON",
                   "AT_TIMESTAMP"})
               .Required(),
           Text("SequenceNumber").Between(21, 40), Time("Timestamp")})
OPERATION(GetRecords, kByRequests, kStreamsApi | kRepeatable,
          {Text("ShardIterator").Required().Between(1, 2048), Integer("Limit").Between(1, 1000)})

// --- Backups ---
OPERATION(CreateBackup, On("TableName"), kPlain, {TableName(), Name("BackupName").Required()})
OPERATION(DescribeBackup, On("BackupArn"), kPlain, {Arn("BackupArn").Required()})
OPERATION(DeleteBackup, On("BackupArn"), kPlain, {Arn("BackupArn").Required()})
OPERATION(ListBackups, kOnAccount, kPlain,
          {Text("TableName").Between(1, 1024), Integer("Limit").Between(1, 100),
           Time("TimeRangeLowerBound"), Time("TimeRangeUpperBound"), Arn("ExclusiveStartBackupArn"),
           Choice("BackupType", {"USER", "SYSTEM", "AWS_BACKUP", "ALL"})})
OPERATION(UpdateContinuousBackups, On("TableName"), kPlain,
          {TableName(), Structure("PointInTimeRecoverySpecification",
                                  {Boolean("PointInTimeRecoveryEnabled").Required(),
                                   Integer("RecoveryPeriodInDays").Between(1, 35)})
                            .Required()})
OPERATION(RestoreTableFromBackup, On("BackupArn"), kPlain, RestoreMembers(),
          {Arn("BackupArn").Required()})
OPERATION(RestoreTableToPointInTime, On("SourceTableName"), kPlain, RestoreMembers(),
          {Text("SourceTableName").Between(3, 1024), Text("SourceTableArn").Between(1, 1024),
           Boolean("UseLatestRestorableTime"), Time("RestoreDateTime")})

// --- Imports and exports ---
OPERATION(ExportTableToPointInTime, On("TableArn"), kPlain,
          {TableArn().Required(), Time("ExportTime"), Token("ClientToken"), Bucket(),
           Text("S3Prefix").Between(0, 1024), BucketOwner(),
           Choice("S3SseAlgorithm", {"AES256", "KMS"}), Text("S3SseKmsKeyId").Between(1, 2048),
           Structure("FilterSpecification",
                     {Text("FilterExpression"), Text("ProjectionExpression"),
                      Text("KeyConditionExpression"), NamePlaceholders(),
                      Attributes("ExpressionAttributeValues")}),
           Structure("IncrementalExportSpecification",
                     {Time("ExportFromTime"), Time("ExportToTime"),
                      Choice("ExportViewType", {"NEW_IMAGE", "NEW_AND_OLD_IMAGES"})}),
           Choice("ExportFormat", {"DYNAMODB_JSON", "ION"}),
           Choice("ExportType", {"FULL_EXPORT", "INCREMENTAL_EXPORT"})})
OPERATION(DescribeExport, On("ExportArn"), kPlain, {Arn("ExportArn").Required()})
OPERATION(ListExports, kOnAccount, kPlain,
          {TableArn(), Integer("MaxResults").Between(1, 25), Token("NextToken")})
OPERATION(ImportTable, On("TableCreationParameters"), kPlain,
          {Token("ClientToken"),
           Structure("S3BucketSource",
                     {Bucket(), BucketOwner(), Text("S3KeyPrefix").Between(0, 1024)})
               .Required(),
           Choice("InputFormat", {"DYNAMODB_JSON", "ION", "CSV"}).Required(),
           Structure("InputFormatOptions", {CsvOptions()}),
           Choice("InputCompressionType", {"GZIP", "ZSTD", "NONE"}),
           Structure("TableCreationParameters", TableMembers(),
                     {AttributeDefinitions().Required(), KeyElements(2),
                      GlobalIndexes("GlobalSecondaryIndexes"), VectorIndexes("VectorIndexes")})
               .Required()})
OPERATION(DescribeImport, On("ImportArn"), kPlain, {Arn("ImportArn").Required()})
OPERATION(ListImports, kOnAccount, kPlain,
          {TableArn(), Integer("PageSize").Between(1, 25), Token("NextToken")})

// --- Resource policies ---
OPERATION(PutResourcePolicy, On("ResourceArn"), kPlain,
          {ResourceArn(), Text("Policy").Required(), Text("ExpectedRevisionId").Between(1, 255),
           Boolean("ConfirmRemoveSelfResourceAccess")})
OPERATION(GetResourcePolicy, On("ResourceArn"), kPlain, {ResourceArn()})
OPERATION(DeleteResourcePolicy, On("ResourceArn"), kPlain,
          {ResourceArn(), Text("ExpectedRevisionId").Between(1, 255)})

// --- Kinesis destinations, Contributor Insights and global tables ---
OPERATION(DescribeKinesisStreamingDestination, On("TableName"), kPlain, {TableName()})
OPERATION(DescribeContributorInsights, On("TableName"), kPlain, {TableName(), Name("IndexName")})
OPERATION(UpdateContributorInsights, On("TableName"), kPlain,
          {TableName(), Name("IndexName"),
           Choice("ContributorInsightsAction", {"ENABLE", "DISABLE"}).Required(),
           Choice("ContributorInsightsMode", {"ACCESSED_AND_THROTTLED_KEYS", "THROTTLED_KEYS"})})
OPERATION(ListContributorInsights, kOnAccount, kPlain,
          {Text("TableName").Between(1, 1024), Text("NextToken"),
           Integer("MaxResults").Between(0, 100)})
OPERATION(EnableKinesisStreamingDestination, On("TableName"), kPlain,
          KinesisMembers("EnableKinesisStreamingConfiguration"))
OPERATION(DisableKinesisStreamingDestination, On("TableName"), kPlain,
          KinesisMembers("EnableKinesisStreamingConfiguration"))
OPERATION(UpdateKinesisStreamingDestination, On("TableName"), kPlain,
          KinesisMembers("UpdateKinesisStreamingConfiguration"))
OPERATION(ListGlobalTables, kOnAccount, kPlain,
          {Name("ExclusiveStartGlobalTableName"), Integer("Limit").AtLeast(1), Text("RegionName")})

// --- Vectors ---
OPERATION(SearchVectors, kByRequests, kRepeatable,
          {Strict(TableName()), Strict(Name("IndexName")), Strict(Vector("SearchVector")),
           Strict(Integer("TopK").AtLeast(1)), Text("SearchConditionExpression"),
           Text("ProjectionExpression"), NamePlaceholders(),
           Attributes("ExpressionAttributeValues"), ReturnCapacity()})
