"""A chat service that reads its rooms from a cache that is never stale. See ../README.md."""

import contextlib
import itertools
import os
import re
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import boto3
import ringleader
from botocore.exceptions import BotoCoreError, ClientError

SHOWN_MESSAGES = 20
TEXT_BYTES_MAX = 1000

# An open cluster accepts any key. The root.env of a secured one sets all of these variables.
endpoint = os.environ.get("CHAT_DYNAMODB") or os.environ.get("AWS_ENDPOINT_URL", "http://127.0.0.1:8000")
db = boto3.client("dynamodb", endpoint_url=endpoint, region_name="us-east-1",
                  aws_access_key_id=os.environ.get("AWS_ACCESS_KEY_ID", "local"),
                  aws_secret_access_key=os.environ.get("AWS_SECRET_ACCESS_KEY", "local"))
# This line turns the cache on. The rest is ordinary boto3 code.
cache = ringleader.cache(db, coordinators=os.environ.get("RING_COORDINATORS", "127.0.0.1:7000").split(","))


def create_table() -> None:
    with contextlib.suppress(db.exceptions.ResourceInUseException):
        db.create_table(TableName="messages", BillingMode="PAY_PER_REQUEST",
                        KeySchema=[{"AttributeName": "room", "KeyType": "HASH"},
                                   {"AttributeName": "at", "KeyType": "RANGE"}],
                        AttributeDefinitions=[{"AttributeName": "room", "AttributeType": "S"},
                                              {"AttributeName": "at", "AttributeType": "N"}])


def post(room: str, body: bytes) -> None:
    """A write needs no code for the cache: the cluster invalidates every copy before it commits."""
    if not 0 < len(body) <= TEXT_BYTES_MAX or b"\n" in body:
        raise ValueError(f"a message is one line of 1 to {TEXT_BYTES_MAX} bytes of UTF-8")
    for at in itertools.count(time.time_ns() // 10**6):  # Another message may have taken this millisecond.
        with contextlib.suppress(db.exceptions.ConditionalCheckFailedException):
            db.put_item(TableName="messages", ConditionExpression="attribute_not_exists(room)",
                        Item={"room": {"S": room}, "at": {"N": str(at)}, "text": {"S": body.decode()}})
            return


def show(room: str) -> str:
    """Until the room changes, this query is answered from the memory of this process."""
    page = db.query(TableName="messages", KeyConditionExpression="room = :r", ConsistentRead=True,
                    ExpressionAttributeValues={":r": {"S": room}}, ScanIndexForward=False, Limit=SHOWN_MESSAGES)
    return "".join(item["text"]["S"] + "\n" for item in reversed(page["Items"]))


class TextHandler(BaseHTTPRequestHandler):
    def respond(self, status: int, text: str) -> None:
        self.send_response_only(status)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.end_headers()
        self.wfile.write(text.encode())


class Rooms(TextHandler):
    def do_GET(self) -> None:
        room = re.fullmatch(r"/rooms/([\w-]{1,64})(\?.*)?", self.path, re.ASCII)
        try:
            if room is None:
                self.respond(404, "the path must be /rooms/NAME\n")
            elif self.command == "POST":
                length = int(self.headers.get("Content-Length", 0))
                post(room[1], self.rfile.read(max(0, min(length, TEXT_BYTES_MAX + 1))))
                self.respond(200, "")
            else:
                self.respond(200, show(room[1]))
        except ValueError as error:
            self.respond(400, f"{error}\n")
        except (BotoCoreError, ClientError) as error:
            self.respond(503, f"{error}\n")

    do_POST = do_GET


class Metrics(TextHandler):
    def do_GET(self) -> None:
        self.respond(200, cache.prometheus_text())


def listen(variable: str, default: str, handler: type[TextHandler]) -> ThreadingHTTPServer:
    host, _, port = os.environ.get(variable, default).partition(":")
    return ThreadingHTTPServer((host, int(port)), handler)


if __name__ == "__main__":
    create_table()
    threading.Thread(target=listen("CHAT_METRICS", "127.0.0.1:9464", Metrics).serve_forever, daemon=True).start()
    listen("CHAT_LISTEN", "127.0.0.1:8080", Rooms).serve_forever()
