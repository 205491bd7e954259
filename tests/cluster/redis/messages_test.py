"""Pub/Sub and keyspace notifications across gateways."""

import contextlib
from typing import Any

from redis_cluster import RedisTest, Wire, await_true, encode, reference_server


def words(wire: Wire) -> list[Any]:
    return [content for _, content in wire.read()[1]]


class MessagesTest(RedisTest):
    def test_subscription_commands_reply_as_redis_does(self) -> None:
        # Each command comes with the number of replies and messages that follow it.
        steps = [("UNSUBSCRIBE", 1), ("SUBSCRIBE a b a", 3), ("PSUBSCRIBE a*", 1), ("SSUBSCRIBE a", 1), ("PING", 1),
                 ("GET nothing", 1), ("UNSUBSCRIBE b c", 2), ("PUNSUBSCRIBE", 1), ("SUNSUBSCRIBE", 1), ("PING x", 1),
                 ("UNSUBSCRIBE", 1), ("PING", 1), ("SUBSCRIBE a", 1), ("RESET", 1), ("GET nothing", 1)]
        with reference_server() as port, contextlib.closing(Wire(port)) as reference:
            for protocol in (2, 3):
                wires = [self.wire(), reference]
                for wire in wires:
                    wire.call("HELLO", protocol)
                    wire.socket.sendall(b"".join(encode(*command.split()) for command, _ in steps))
                for command, count in steps:
                    ours, theirs = ([wire.read() for _ in range(count)] for wire in wires)
                    self.assertEqual(ours, theirs, command)

    def test_messages_reach_every_gateway_once_and_in_order(self) -> None:
        plain, pattern, sharded = self.wire(0), self.wire(1), self.wire(2)
        plain.call("SUBSCRIBE", "news")
        pattern.call("PSUBSCRIBE", "n?w*")
        sharded.call("SSUBSCRIBE", "news")
        publisher = self.wire(2)
        self.assertEqual(publisher.pipeline([["PUBLISH", "news", n] for n in range(500)]), [(":", b"2")] * 500)
        self.assertEqual(publisher.call("SPUBLISH", "news", "x" * (4 << 20)), (":", b"1"))
        self.assertEqual([words(plain) for _ in range(500)], [[b"message", b"news", b"%d" % n] for n in range(500)])
        self.assertEqual([words(pattern)[1:] for _ in range(500)], [[b"n?w*", b"news", b"%d" % n] for n in range(500)])
        self.assertTrue(words(sharded) == [b"smessage", b"news", b"x" * (4 << 20)])
        client = self.client(1)
        self.assertEqual((client.pubsub_numsub("news"), client.pubsub_channels("ne*")), ([(b"news", 1)], [b"news"]))
        plain.close()
        await_true(60, lambda: client.pubsub_numsub("news") == [(b"news", 0)], lambda: "it still counts")

    def test_a_subscription_covers_exactly_the_messages_between_its_confirmations(self) -> None:
        keeper, visitor, publisher = self.wire(0), self.wire(0), self.client(1)
        keeper.call("SUBSCRIBE", "window")
        for number in range(10):
            publisher.publish("window", "before")
            self.assertEqual(visitor.call("SUBSCRIBE", "window")[1][0][1], b"subscribe")
            self.assertEqual(publisher.publish("window", number), 2)
            visitor.socket.sendall(encode("UNSUBSCRIBE"))
            self.assertEqual([words(visitor)[2], words(visitor)[0]], [b"%d" % number, b"unsubscribe"])

    def test_only_the_run_of_a_script_that_commits_publishes(self) -> None:
        subscriber, client = self.wire(1), self.wire(0)
        subscriber.call("SUBSCRIBE", "scripted")
        stopped = client.call("EVAL", "redis.call('publish', 'scripted', 'lost') while true do end", 0)
        self.assertEqual(stopped[0], "-")
        client.pipeline([["WATCH", "w"], ["SET", "w", 1], ["MULTI"], ["PUBLISH", "scripted", "aborted"], ["EXEC"],
                         ["EVAL", "return redis.call('publish', 'scripted', 'sent')", 0]])
        self.assertEqual(words(subscriber)[2], b"sent")

    def test_a_subscriber_that_does_not_read_is_closed(self) -> None:
        idle, client = self.wire(1), self.client(1)
        idle.call("SUBSCRIBE", "flood")
        await_true(300, lambda: client.publish("flood", b"x" * (2 << 20)) == 0, lambda: "it is subscribed", every=0)

    def test_notifications_are_those_of_redis(self) -> None:
        commands = ["SET a 1 EX 1000", "INCR a", "PERSIST a", "RENAME a b", "EXPIRE b 1000", "DEL b nothing", "DEL b",
                    "RPUSH l 1 2 3", "LPOP l", "LMPOP 1 l RIGHT", "BRPOP l 1", "HSET h f 1", "HDEL h f", "SADD s 1",
                    "SADD s 1", "SUNIONSTORE t s", "SINTERSTORE t s nothing", "ZADD z 1 m", "ZPOPMIN z", "MSET c 1 d 2",
                    "XADD x 1 f v", "XGROUP CREATE x g 0", "XDEL x 1", "GETDEL c", "COPY d e", "PEXPIRE d -1"]
        self.addCleanup(self.client().config_set, "notify-keyspace-events", "")
        with reference_server() as port, contextlib.closing(Wire(port)) as one, contextlib.closing(Wire(port)) as two:
            received = []
            for subscriber, client in ((self.wire(1), self.wire(0)), (one, two)):
                client.pipeline([["SELECT", 6], ["CONFIG", "SET", "notify-keyspace-events", "KEA"]])
                subscriber.call("PSUBSCRIBE", "__key*@6__:*")
                client.pipeline([command.split() for command in commands] + [["SET", "brief", 1, "PX", 1500]])
                events = [words(subscriber)[2:]]
                while events[-1] != [b"__keyevent@6__:expired", b"brief"]:
                    events.append(words(subscriber)[2:])
                received.append(events)
        self.assertEqual(received[0], received[1])
