"""A secured cluster requires TLS and AUTH on its Redis port, and obeys policies."""

import contextlib
import os
import ssl
from typing import Any

import redis  # type: ignore[import]
from redis_cluster import Wire, await_true, free_port
from rude_client import field
import secured

PORT = free_port()


class AccessTest(secured.SecuredTest):
    coordinator_options = ["--redis-listen", f"127.0.0.1:{PORT}", "--redis-cluster-address", "listen"]

    def connect(self, **login: str) -> Any:
        client = redis.Redis("127.0.0.1", PORT, ssl=True, ssl_ca_certs=f"{self.cluster.secrets}/client/ca.pem", **login)
        self.addCleanup(client.connection_pool.disconnect)
        return client

    def test_tls_and_auth_are_required(self) -> None:
        with contextlib.closing(Wire(PORT)) as plain:
            self.assertIn(b"requires TLS", plain.call("PING")[1])
        self.assertRaises(redis.AuthenticationError, self.connect().get, "key")
        self.assertRaisesRegex(redis.RedisError, "invalid username-password",
                               self.connect(username=self.root.key_id, password="wrong").ping)
        self.assertTrue(self.connect(password=f"{self.root.key_id}:{self.root.secret}").set("key", 1))

    def test_a_cluster_client_connects_with_tls(self) -> None:
        with redis.RedisCluster("127.0.0.1", PORT, ssl=True, ssl_ca_certs=f"{self.cluster.secrets}/client/ca.pem",
                                username=self.root.key_id, password=self.root.secret) as client:
            self.assertEqual(client.incr("in-cluster-mode"), 1)

    def test_changes_and_chosen_databases_are_audited(self) -> None:
        keys = self.create_user("admin", secured.allow("*"))
        client = self.connect(username=keys.key_id, password=keys.secret)
        client.execute_command("SELECT", 3)
        client.set("unaudited", 1)
        self.cluster.ringctl("audit", "start", "redis/3")
        client.set("audited", "a secret value")
        self.cluster.ringctl("audit", "stop", "redis/3")
        client.config_set("maxmemory", "0")
        client.flushdb()
        events = self.audit("--user", "admin", "--table", "redis/3")
        self.assertEqual([(event["eventName"], event["requestParameters"].get("key")) for event in events],
                         [("RedisWrite", "audited"), ("RedisConfigSet", None), ("RedisFlushDb", None)])

    def test_policies_limit_keys_in_commands_and_scripts_until_revocation(self) -> None:
        self.iam.create_user(UserName="shop")
        statement = secured.allow(["ringleader:RedisRead", "ringleader:RedisWrite", "ringleader:RedisScript"],
                                  f"arn:aws:ringleader::{secured.ACCOUNT}:redis/0",
                                  Condition={"ForAllValues:StringLike": {"ringleader:RedisKey": "shop:*"}})
        self.iam.put_user_policy(UserName="shop", PolicyName="keys", PolicyDocument=secured.policy(statement))
        keys = secured.Keys.of(self.iam.create_access_key(UserName="shop")["AccessKey"])
        shop = self.connect(username=keys.key_id, password=keys.secret)
        self.assertEqual(shop.eval("return redis.call('rpush', 'shop:list', 1)", 0), 1)
        for command in (["GET", "other"], ["MSET", "shop:a", 1, "other", 1], ["SCAN", 0], ["FLUSHDB"],
                        ["EVAL", "return redis.call('get', 'other')", 0], ["SORT", "shop:list", "GET", "other*"],
                        ["SORT", "shop:list", "STORE", "other"], ["MOVE", "shop:list", 1], ["WATCH", "other"],
                        ["CONFIG", "SET", "maxmemory", 1]):
            with self.subTest(command):
                self.assertRaises(redis.exceptions.NoPermissionError, shop.execute_command, *command)
        self.assertIsNone(shop.get("shop:a"))
        name = self.connect(username=self.root.key_id, password=self.root.secret).script_load("return 1")
        self.assertEqual(shop.script_exists(name), [False])
        self.iam.delete_access_key(UserName="shop", AccessKeyId=keys.key_id)

        def is_refused() -> bool:
            with contextlib.suppress(redis.AuthenticationError):
                shop.get("shop:a")
                return False
            return True

        await_true(60, is_refused, lambda: "the open connection still works")

    def test_channels_notifications_and_clients_reveal_only_what_policies_allow(self) -> None:
        arn = f"arn:aws:ringleader::{secured.ACCOUNT}:redis/"
        keys = self.create_user(
            "listener",
            secured.allow("ringleader:RedisRead", arn + "0",
                          Condition={"ForAllValues:StringLike": {"ringleader:RedisKey": "shop:*"}}),
            secured.allow(["ringleader:RedisPublish", "ringleader:RedisSubscribe"], arn + "channels",
                          Condition={"ForAllValues:StringLike": {"ringleader:RedisChannel": ["shop:?", "__key*"]}}))
        listener = self.connect(username=keys.key_id, password=keys.secret)
        root = self.connect(username=self.root.key_id, password=self.root.secret, client_name="root")
        for command in (["PUBLISH", "other", 1], ["SUBSCRIBE", "other"], ["PSUBSCRIBE", "*"], ["PUBSUB", "CHANNELS"],
                        ["XREAD", "STREAMS", "other", 0], ["BLPOP", "shop:list", 1], ["MEMORY", "USAGE", "other"],
                        ["XINFO", "STREAM", "other"], ["SLOWLOG", "RESET"]):
            with self.subTest(command):
                self.assertRaises(redis.exceptions.NoPermissionError, listener.execute_command, *command)
        root.config_set("notify-keyspace-events", "E$")
        self.addCleanup(root.config_set, "notify-keyspace-events", "")
        root.config_set("slowlog-log-slower-than", 0)
        with listener.pubsub() as subscription:
            subscription.psubscribe("shop:*", "__keyevent@0__:*")
            messages = subscription.listen()
            self.assertEqual([next(messages)["type"] for _ in range(2)], ["psubscribe"] * 2)
            root.pipeline().publish("shop:hidden", 1).set("other", 1).publish("shop:a", 2).set("shop:seen", 1).execute()
            self.assertEqual([next(messages)["data"] for _ in range(2)], [b"2", b"shop:seen"])
        self.assertEqual((listener.slowlog_get(), listener.client_kill_filter(_id=root.client_id())), ([], 0))
        self.assertNotIn("root", [client["name"] for client in listener.client_list()])
        self.assertNotIn("db0", listener.info())

    def test_a_subscriber_that_loses_its_right_loses_its_connection(self) -> None:
        keys = self.create_user("revoked", secured.allow("ringleader:RedisSubscribe"))
        root = self.connect(username=self.root.key_id, password=self.root.secret)
        with self.connect(username=keys.key_id, password=keys.secret).pubsub() as subscription:
            subscription.subscribe("revoked")
            next(subscription.listen())
            for name in self.iam.list_user_policies(UserName="revoked")["PolicyNames"]:
                self.iam.delete_user_policy(UserName="revoked", PolicyName=name)
            await_true(60, lambda: root.publish("revoked", 1) == 0, lambda: "it is still subscribed")

    def tls_wire(self, keys: secured.Keys) -> Wire:
        wire = Wire(PORT, ssl.create_default_context(cafile=f"{self.cluster.secrets}/client/ca.pem"))
        self.addCleanup(wire.close)
        self.assertEqual(wire.call("HELLO", 3, "AUTH", keys.key_id, keys.secret)[0], "%")
        return wire

    def test_invalidations_are_redirected_only_within_one_user(self) -> None:
        keys = self.create_user("cacher", secured.allow("ringleader:RedisRead"))
        target, reader, root = self.tls_wire(keys), self.tls_wire(keys), self.tls_wire(self.root)
        number = target.call("CLIENT", "ID")[1]
        self.assertEqual(reader.call("CLIENT", "TRACKING", "ON", "REDIRECT", number), ("+", b"OK"))
        self.assertIn(b"does not exist", root.call("CLIENT", "TRACKING", "ON", "REDIRECT", number)[1])
        self.assertEqual(root.call("PUBSUB", "CHANNELS", "*cacher*"), ("*", []))
        reader.call("GET", "cached")
        root.call("INCR", "cached")
        self.assertEqual(target.read(), (">", [("$", b"invalidate"), ("*", [("$", b"cached")])]))

    def test_a_target_that_changes_its_user_gets_no_more_key_names(self) -> None:
        keys, other = (self.create_user(name, secured.allow("ringleader:RedisRead")) for name in ("first", "second"))
        target, reader = self.tls_wire(keys), self.tls_wire(keys)
        reader.pipeline([["CLIENT", "TRACKING", "ON", "REDIRECT", target.call("CLIENT", "ID")[1]], ["GET", "private"]])
        self.assertEqual(target.call("AUTH", other.key_id, other.secret), ("+", b"OK"))
        self.tls_wire(self.root).call("INCR", "private")
        self.assertRaises((EOFError, ConnectionError), target.read)

    def test_a_delete_in_steps_needs_the_right_to_every_key(self) -> None:
        keys = self.create_user("cleaner", secured.allow(
            "*", Condition={"ForAllValues:StringLike": {"ringleader:RedisKey": "own:*"}}))
        root, names = self.tls_wire(self.root), [f"own:{number}" for number in range(10_001)]
        root.call("MSET", "own:0", 1, "foreign", 1)
        self.assertIn(b"NOPERM", self.tls_wire(keys).call("DEL", *names, "foreign")[1])
        self.assertEqual(root.call("EXISTS", "own:0", "foreign"), (":", b"2"))

    def test_ringctl_exports_with_its_certificates_and_keys(self) -> None:
        self.connect(username=self.root.key_id, password=self.root.secret).set("exported-key", 1)
        path = os.path.join(self.cluster.directory, "export.rdb")
        self.cluster.ringctl("redis", "export", path, "--gateway", f"rediss://127.0.0.1:{PORT}")
        with open(path, "rb") as file:
            self.assertIn(b"exported-key", file.read())

    def test_an_export_needs_only_the_right_to_read_all_keys(self) -> None:
        self.connect(username=self.root.key_id, password=self.root.secret).set("exported-key", 1)
        actions = ["ringleader:RedisRead", "ringleader:RedisScript"]
        reader = self.create_user("reader", secured.allow(actions))
        limited = self.create_user("limited", secured.allow(actions), secured.deny(
            "*", Condition={"ForAnyValue:StringLike": {"ringleader:RedisKey": "exported-*"}}))
        words = ("redis", "export", f"{self.cluster.directory}/read.rdb", "--gateway", f"rediss://127.0.0.1:{PORT}")
        exported = self.ringctl(reader, *words)
        self.assertEqual((exported.returncode, exported.stderr), (0, ""))
        self.assertEqual(self.tls_wire(reader).call("RINGLEADER.SNAPSHOT", "ReadSnapshot", "")[0], "$")
        self.assertRegex(self.ringctl(limited, *words).stderr, "RINGLEADER.SNAPSHOT: NOPERM")

    def test_the_right_to_configure_one_database_does_not_reach_the_clients_of_another(self) -> None:
        keys = self.create_user("tenant", secured.allow("*", f"arn:aws:ringleader::{secured.ACCOUNT}:redis/4"))
        tenant = self.connect(username=keys.key_id, password=keys.secret, db="4")
        outside, inside = (self.connect(username=self.root.key_id, password=self.root.secret, db=db) for db in "54")
        self.assertEqual([tenant.client_kill_filter(_id=each.client_id()) for each in (outside, inside)], [0, 1])
        self.assertRaises(redis.exceptions.NoPermissionError, tenant.slowlog_reset)

    def test_a_native_client_cannot_make_a_leader_run_commands(self) -> None:
        self.connect(username=self.root.key_id, password=self.root.secret).set("key", 1)
        self.dynamodb.create_table(
            TableName="lookalike", BillingMode="PAY_PER_REQUEST",
            KeySchema=[{"AttributeName": "s", "KeyType": "HASH"}, {"AttributeName": "k", "KeyType": "RANGE"}],
            AttributeDefinitions=[{"AttributeName": name, "AttributeType": "B"} for name in "sk"])
        self.dynamodb.get_waiter("table_exists").wait(TableName="lookalike", WaiterConfig={"Delay": 1})
        key = b"".join(field(1, field(1, name) + field(2, field(3, b"a"))) for name in (b"k", b"s"))
        batch = field(1, field(1, field(1, b"INCR") + field(1, b"key"))) + field(2, b"key")
        for table, refusal in ((b"lookalike", b"only in the table of"), (b"ringleader:redis:0", b"is reserved")):
            request = field(17, field(1, field(3, table) + field(19, field(1, key))) + field(4, batch))
            _, answer = self.grpc("coordinator", "data.v1.Data/Execute", request, self.secret_metadata(self.root))
            self.assertIn(refusal, answer)
