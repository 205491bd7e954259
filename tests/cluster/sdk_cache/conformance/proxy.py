"""An HTTP proxy in front of the endpoints."""

import contextlib
import http.client
import http.server
import threading
from typing import Any


class Proxy(http.server.ThreadingHTTPServer):
    """It stands for a load balancer or a host name that gets another target."""

    class Handler(http.server.BaseHTTPRequestHandler):
        server: "Proxy"

        def do_POST(self) -> None:
            chosen = [url for word, url in self.server.targets_by_word.items() if word in str(self.headers)]
            address = (*chosen, self.server.target)[0].removeprefix("http://")
            with contextlib.closing(http.client.HTTPConnection(address)) as target:
                body = self.rfile.read(int(self.headers["content-length"] or 0))
                target.request(self.command, "/", body, dict(self.headers))
                response = target.getresponse()
                self.send_response_only(response.status)
                for name, value in [*response.getheaders(), ("connection", "close")]:
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(response.read())
            self.server.methods.append(self.command)

        do_GET = do_POST

    def __init__(self, target: str) -> None:
        super().__init__(("127.0.0.1", 0), Proxy.Handler)
        self.target, self.url = target, f"http://127.0.0.1:{self.server_port}"
        self.targets_by_word: dict[str, str] = {}  # for requests with the word in a header
        self.methods: list[str] = []  # of the requests that it has answered
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *error: Any) -> None:
        self.shutdown()
        self.server_close()
