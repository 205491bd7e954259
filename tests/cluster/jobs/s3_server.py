"""A small S3 server in memory, on loopback. It checks signatures and lists two keys for each page."""

import contextlib
import hashlib
import http.server
import re
import threading
import urllib.parse
from collections.abc import Iterator
from typing import Any
from xml.sax.saxutils import escape

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

BUCKET = "bucket"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1
    objects: dict[str, bytes]

    def log_message(self, *_: Any) -> None:
        pass

    def handle_expect_100(self) -> bool:
        super().handle_expect_100()
        self.wfile.flush()
        return True

    def is_signed(self, body: bytes) -> bool:
        names, signature = re.findall(r"SignedHeaders=(.*), Signature=(.*)", self.headers["Authorization"])[0]
        request = AWSRequest(
            self.command,
            f"http://{self.headers['Host']}{self.path}",
            {name: self.headers[name] for name in names.split(";")},
        )
        request.context["timestamp"] = self.headers["X-Amz-Date"]
        signer = S3SigV4Auth(Credentials("local", "local"), "s3", "us-east-1")
        expected = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
        return signature == expected and self.headers["x-amz-content-sha256"] == hashlib.sha256(body).hexdigest()

    def listing(self, query: dict[str, str]) -> bytes:
        prefix = query["prefix"]
        keys = [key for key in list(self.objects) if key.startswith(prefix)]
        if "delimiter" in query:
            keys = [prefix + "".join(key[len(prefix):].partition("/")[:2]) for key in keys]
        rest = sorted(key for key in set(keys) if key > query.get("continuation-token", ""))
        entries = "".join(
            f"<CommonPrefixes><Prefix>{escape(key)}</Prefix></CommonPrefixes>"
            if key.endswith("/")
            else f"<Contents><Key>{escape(key)}</Key></Contents>"
            for key in rest[:2]
        )
        token = f"<NextContinuationToken>{escape(rest[1])}</NextContinuationToken>" if rest[2:] else ""
        truncated = f"<IsTruncated>{str(bool(token)).lower()}</IsTruncated>"
        return f"<ListBucketResult>{truncated}{token}{entries}</ListBucketResult>".encode()

    def answer(self, body: bytes) -> tuple[int, bytes]:
        url = urllib.parse.urlsplit(self.path)
        bucket, _, key = urllib.parse.unquote(url.path[1:]).partition("/")
        if not self.is_signed(body):
            return 403, b"<Error><Code>SignatureDoesNotMatch</Code></Error>"
        if bucket != BUCKET:
            return 404, b"<Error><Code>NoSuchBucket</Code></Error>"
        if not key:
            return 200, self.listing(dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True)))
        if self.command == "PUT":
            self.objects[key] = body
            return 200, b""
        if key not in self.objects:
            return 404, b"<Error><Code>NoSuchKey</Code></Error>"
        if self.command == "DELETE":
            del self.objects[key]
            return 204, b""
        if "Range" not in self.headers:
            return 200, self.objects[key]
        first, last = map(int, re.findall(r"\d+", self.headers["Range"]))
        return (206, self.objects[key][first:last + 1]) if first < len(self.objects[key]) else (416, b"")

    def do_GET(self) -> None:
        status, body = self.answer(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_DELETE = do_GET


@contextlib.contextmanager
def s3_server() -> Iterator[tuple[str, dict[str, bytes]]]:
    """Yields the URL, and the objects of the only bucket."""
    objects: dict[str, bytes] = {}
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), type("Bound", (Handler,), {"objects": objects})) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", objects
        finally:
            server.shutdown()
