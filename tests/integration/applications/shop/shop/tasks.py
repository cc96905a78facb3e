# SPDX-License-Identifier: Apache-2.0
import contextlib
import os
import queue
import threading

from celery import Celery
from celery.signals import worker_ready
from django.apps import apps
from kombu.transport.redis import Channel

app = Celery("shop", broker=os.environ["BROKER_URL"])


@app.task
def confirm(order):
    apps.get_model("shop.Order").objects.filter(id=order).update(confirmed=True)
    return order  # for the worker's log


def close_after_poll(channel, close=Channel.close):
    """Debian 12's kombu loses the job that Redis returns while a worker shuts down. kombu has fixed that in #1733."""
    if channel._in_poll:
        with contextlib.suppress(queue.Empty):
            channel._brpop_read()
    close(channel)


Channel.close = close_after_poll


@worker_ready.connect
def stop_between_messages(**_):
    """With only one thread, Debian 12's Celery raises an exception in its handler of SIGTERM, which can interrupt the
    receipt of a job. With more, it sets a flag."""
    threading.Thread(target=threading.Event().wait, daemon=True).start()
