"""TCP proxies on loopback that delay every byte. They need neither root nor the kernel's netem."""

import asyncio
import contextlib
import threading

import harness_path  # noqa: F401
from cluster import free_port


class DelayedLinks:
    def __init__(self, round_trip_seconds: float) -> None:
        self.delay = round_trip_seconds / 2
        self.loop = asyncio.new_event_loop()
        self.connections: set[asyncio.Future[tuple[None, None]]] = set()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def reach(self, port: int) -> int:
        """Returns a new port that leads to `port`."""
        async def connect(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            try:
                far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
            except OSError:
                writer.close()
                return
            both = asyncio.gather(self.forward(reader, far_writer), self.forward(far_reader, writer))
            self.connections.add(both)
            both.add_done_callback(self.connections.discard)

        front = free_port()
        asyncio.run_coroutine_threadsafe(asyncio.start_server(connect, "127.0.0.1", front), self.loop).result()
        return front

    async def forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        def write(data: bytes) -> None:
            if not writer.is_closing():
                writer.write(data)

        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 16):
                self.loop.call_later(self.delay, write, data)
        self.loop.call_later(self.delay, writer.close)
