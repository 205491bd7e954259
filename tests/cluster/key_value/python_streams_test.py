"""Protects the Python client's HTTP/2 and its stream of calls, where the conformance suite cannot reach them."""

import asyncio
import random
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

from python_client import WAIT_S, until

import hpack
import ringleader
from cluster import free_port
from ringleader.kv import channels, exchange, headers, retries
from ringleader.kv.connection import TIMEOUT_MAX_S
from ringleader.kv.loop import own_loop
from ringleader.kv.v1 import kv_pb2 as kv
from scripted_server import SILENCE, Scripted

WATCHED = [[kv.WatchResponse(state=kv.Value()), SILENCE]]


class Served(unittest.TestCase):
    def bucket_of(self, **scripts: Any) -> Any:
        self.server = self.enterContext(Scripted(**scripts))
        self.client = self.enterContext(ringleader.connect(self.server.address, timeout=WAIT_S))
        return self.client.bucket("b")

    def held_back(self, response: Any) -> tuple[Any, threading.Event]:
        may_answer = threading.Event()
        self.addCleanup(may_answer.set)
        return lambda: may_answer.wait(WAIT_S) and response, may_answer


class ChannelTest(Served):
    def test_more_streams_than_a_connection_allows_get_further_connections(self) -> None:
        bucket = self.bucket_of(streams_max=4, has_exchange=False, Watch=WATCHED)
        watches = [bucket.watch(str(number)) for number in range(10)]
        self.assertEqual([watch.next(WAIT_S) for watch in watches], [None] * 10)
        self.assertGreaterEqual(len({peer for _, _, peer in self.server.calls}), 3)

    def test_a_strict_server_may_shrink_the_table_of_headers(self) -> None:
        """gRPC's own server does not require the update of RFC 7541, section 4.2, but hpack does."""
        frames = self.enterContext(mock.patch.object(channels, "_frame", wraps=channels._frame))
        self.bucket_of()
        block, decoder = next(call.args[3] for call in frames.call_args_list if call.args[0] == 1), hpack.Decoder()
        decoder.max_allowed_table_size = 0
        self.assertIn((":method", "POST"), decoder.decode(block))

    def test_a_call_in_flight_gets_its_result_after_a_goaway(self) -> None:
        answer, may_answer = self.held_back(kv.DeletePrefixResponse(deleted=3))
        bucket = self.bucket_of(DeletePrefix=[answer])
        channel = self.client._connection.servers._routes[0][0].channel
        deletion = self.enterContext(ThreadPoolExecutor()).submit(bucket.delete_prefix, "p")
        until(lambda: self.server.requests("DeletePrefix"))
        self.server.drain()
        until(lambda: channel.is_retired)
        may_answer.set()
        self.assertEqual(deletion.result(WAIT_S), 3)

    def test_headers_equal_those_of_another_implementation(self) -> None:
        chance, encoder, decoder = random.Random(1), hpack.Encoder(), headers.Decoder()
        for _ in range(500):
            sent = {b":status": chance.choice([b"200", b"404", b"503"]), b"grpc-status": b"%d" % chance.randrange(17),
                    b"grpc-message": chance.randbytes(chance.choice([0, 1, 300]))}
            self.assertEqual(decoder.decode(encoder.encode(sent, huffman=chance.random() < 0.5)), sent)
        pairs = [("token", "x" * length) for length in (0, 126, 127, 128, 20000)]
        self.assertEqual(hpack.Decoder().decode(headers.encode(pairs)), pairs)

    def test_a_write_that_was_never_sent_has_no_unknown_outcome(self) -> None:
        connection = ringleader.connect(f"127.0.0.1:{free_port()}", timeout=0.2)._connection
        self.assertRaises(ringleader.UnavailableError, retries.run, retries.call(connection, "Put", kv.PutRequest()))


class ExchangeTest(Served):
    def test_calls_that_gather_share_messages_within_the_window(self) -> None:
        async def put_all() -> None:
            async with ringleader.aio.connect(self.server.address, timeout=WAIT_S) as client:
                bucket, may_run = await client.bucket("b"), threading.Event()
                own_loop().post(lambda: may_run.wait(WAIT_S))
                puts = asyncio.gather(*(bucket.put(str(number), "v") for number in range(300)))
                await asyncio.sleep(0)
                may_run.set()
                await puts

        self.bucket_of()
        asyncio.run(put_all())
        first = self.server.exchanges[0][0]
        costs = [len(call.request) + 256 for call in first.calls]
        self.assertTrue(sum(costs[:-1]) < 32 << 10 <= sum(costs) and first.wants_report, costs)
        self.assertEqual(len({request.call.id for request in self.server.requests("Put")}), 300)

    def test_the_window_follows_the_delay_of_starts_within_its_bounds(self) -> None:
        window, sizes = exchange.Window(), []
        window.limit(60_000)
        for delay_s in (0.1, 0.1, 1, 1, 1):
            window.adapt(20_000, delay_s)
            sizes.append(window.size)
        self.assertEqual(sizes, [52_768, 60_000, 50_000, 40_000, 32_768])

    def test_other_credentials_get_another_stream(self) -> None:
        bucket = self.bucket_of()
        for secret in "aab":
            self.client._connection.credentials = lambda: ringleader.Credentials("id", secret)
            bucket.put("k", "v")
        self.assertEqual([len(messages) for messages in self.server.exchanges], [2, 1])

    def test_an_idle_stream_is_closed_unless_it_has_calls(self) -> None:
        self.enterContext(mock.patch.object(exchange, "_IDLE_S", 0.05))
        bucket = self.bucket_of(Watch=WATCHED)
        bucket.put("k", "v")
        with bucket.watch("k"):
            until(lambda: self.server.exchanges[1:] and self.server.exchanges[1].count(kv.CallsRequest()) >= 2)
            bucket.put("k", "v")
        self.assertEqual([message.calls[0].method for message, *_ in self.server.exchanges[:3]],
                         ["Put", "Watch", "Put"])

    def test_no_retry_waits_until_the_cluster_has_forgotten_its_id(self) -> None:
        steps: Any = retries.call(ringleader.connect(timeout=100)._connection, "Put", kv.PutRequest())
        next(steps).may_have_run = True
        steps.throw(ringleader.UnavailableError())
        self.assertEqual(next(steps).wait_max_s, TIMEOUT_MAX_S - 100)
