"""Tasks for Celery's prefork workers. As a program, it executes the tasks that its input names."""

import json
import os
import sys

import celery
import store

WAIT_S = 120

for folder in ("outbox", "queue", "results"):
    os.makedirs(folder, exist_ok=True)
application = celery.Celery("celery_shop", broker="filesystem://", backend="file://results")
application.conf.broker_transport_options = {"data_folder_in": "queue", "data_folder_out": "outbox",
                                             "polling_interval": 0.01}


@application.task(name="read")
def read(keys: list[str]) -> object:
    return [{"id": item["id"], "n": int(item["n"])} for item in map(store.read, keys)], store.statistics()


if __name__ == "__main__":
    for line in sys.stdin:
        sent = [read.delay(keys) for keys in json.loads(line)]
        # The file transport writes in place, and a worker that reads an unfinished message exits.
        for name in os.listdir("outbox"):
            os.rename(f"outbox/{name}", f"queue/{name}")
        print(json.dumps([each.get(WAIT_S, interval=0.02) for each in sent]), flush=True)
