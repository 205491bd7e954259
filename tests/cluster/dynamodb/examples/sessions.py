import os
import time

import boto3

dynamodb = boto3.resource("dynamodb", endpoint_url=os.environ.get("ENDPOINT", "http://127.0.0.1:8000"))
table = dynamodb.create_table(
    TableName="sessions",
    BillingMode="PAY_PER_REQUEST",
    AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
    KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}])
table.wait_until_exists()
dynamodb.meta.client.update_time_to_live(
    TableName="sessions", TimeToLiveSpecification={"AttributeName": "expires", "Enabled": True})

table.put_item(Item={"id": "s1", "user": "ada", "expires": int(time.time()) + 3600},
               ConditionExpression="attribute_not_exists(id)")
print(table.get_item(Key={"id": "s1"})["Item"]["user"])
