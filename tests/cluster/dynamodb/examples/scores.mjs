import { DynamoDB, waitUntilTableExists } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument, paginateQuery } from "@aws-sdk/lib-dynamodb";

const client = new DynamoDB({ endpoint: process.env.ENDPOINT ?? "http://127.0.0.1:8000" });
const documents = DynamoDBDocument.from(client);
const TableName = "scores";

await client.createTable({
  TableName,
  BillingMode: "PAY_PER_REQUEST",
  AttributeDefinitions: [{ AttributeName: "player", AttributeType: "S" }, { AttributeName: "game", AttributeType: "S" }],
  KeySchema: [{ AttributeName: "player", KeyType: "HASH" }, { AttributeName: "game", KeyType: "RANGE" }],
});
await waitUntilTableExists({ client, maxWaitTime: 120 }, { TableName });

await documents.put({ TableName, Item: { player: "ada", game: "go", points: 7 } });
await documents.update({
  TableName,
  Key: { player: "ada", game: "chess" },
  UpdateExpression: "ADD points :won",
  ExpressionAttributeValues: { ":won": 3 },
});

const query = { TableName, KeyConditionExpression: "player = :p", ExpressionAttributeValues: { ":p": "ada" } };
for await (const page of paginateQuery({ client: documents }, query)) {
  for (const item of page.Items) console.log(`${item.player} ${item.game} ${item.points}`);
}
