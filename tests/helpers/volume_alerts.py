# SPDX-License-Identifier: Apache-2.0
"""Alerts and metrics about volumes."""
import json
from typing import Any

from helpers.lab import wait_for


def metrics(lab: Any) -> str:
    return lab.run("exec", 1, "--", "curl", "-sm30", "http://127.0.0.1:9323/metrics")


def wait_alert(server: Any, event: str, kind: str) -> str:
    def find() -> str:
        messages = [json.loads(r.body) for r in server.requests]
        return "".join(m["text"] for m in messages for p in m["problems"] if (m["event"], p["kind"]) == (event, kind))

    wait_for(f"the {event} of {kind}", find, 90)
    print(find())
    return find()
