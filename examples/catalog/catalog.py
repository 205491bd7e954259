"""A catalogue with cached reads and pages. One elected process keeps the stock of each category exact.

    python3 catalog.py PORT
"""

import contextlib
import json
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qs, urlsplit

import ringleader
from ringleader.kv.client import Lock

kv = ringleader.connect(cache=True, name="catalog")
products = kv.bucket("products", history=True, codec=json)
totals = kv.bucket("totals")


def keep_totals(lock: Lock) -> None:
    """Each batch counts once, because its position is saved with its sums, and only by the lock's holder."""
    saved = totals.get("position")
    # A transaction has up to 100 writes, and each change needs two.
    for batch in products.changes(after=saved.value if saved else None, limit=49):
        step = totals.transaction().if_held(lock).put("position", batch.position)
        for change in batch.changes:
            for product, sign in ((change.old_value, -1), (change.value, 1)):
                if product:
                    step.increment(f"stock/{product['category']}", sign * product["stock"])
        step.commit()


def run_for_office() -> None:
    while True:
        # After any of these errors, the next holder continues from the saved position.
        with contextlib.suppress(ringleader.FenceLostError, ringleader.LostError, ringleader.UnavailableError,
                                 ringleader.UnknownOutcomeError), kv.lock("totals", term=5) as lock:
            print("this process keeps the totals", flush=True)
            try:
                keep_totals(lock)
            except ringleader.PositionLostError:
                for key in [*totals.list("stock/"), "position"]:
                    totals.transaction().if_held(lock).delete(key).commit()
        time.sleep(0.1)


def sell_one(product: Any) -> Any:
    if not product or product["stock"] < 1:
        raise LookupError("the product is not in stock")
    return {**product, "stock": product["stock"] - 1}


def answer(method: str, path: list[str], after: str | None, body: bytes) -> Any:
    match method, path:
        case "GET", ["products"]:
            page = products.page(after=after, limit=20)
            return {"products": {entry.key: entry.value for entry in page.entries}, "next": page.next}
        case "GET", ["products", key] if found := products.get(key):
            return found.value
        case "PUT", ["products", key]:
            match product := json.loads(body):
                case {"category": str(category), "stock": int(stock)} if (
                        len(category) < 100 and category.isprintable() and 0 <= stock < 1e9):
                    products.put(key, product)
                    return product
            raise ValueError("a product needs a short, printable category, and a stock from 0 to a billion")
        case "POST", ["products", key, "sell"]:
            return products.update(key, sell_one)
        case "GET", ["stock"]:
            return {key.removeprefix("stock/"): int(total) for key, total in totals.entries("stock/").items()}
    raise LookupError("there is no such product or path")


class Handler(BaseHTTPRequestHandler):
    def serve(self) -> None:
        url = urlsplit(self.path)
        try:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            after = parse_qs(url.query).get("after", [""])[0] or None
            status, result = 200, answer(self.command, url.path.split("/")[1:], after, body)
        except (LookupError, ValueError, ringleader.Error) as error:
            status = 404 if isinstance(error, LookupError) else 400 if isinstance(error, ValueError) else 503
            result = {"error": str(error)}
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(result).encode() + b"\n")

    do_GET = do_PUT = do_POST = serve


if __name__ == "__main__":
    server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with contextlib.suppress(KeyboardInterrupt):
        run_for_office()
