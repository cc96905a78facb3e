# SPDX-License-Identifier: Apache-2.0
"""Measures the cost of the visualizer with 12 nodes, 500 tasks, a service that crashes every five seconds, and ten
viewers on the only manager, one of which is Chromium. It measures CPU time, so other load on the machine has
little effect."""
from __future__ import annotations
import contextlib
import glob
import select
import socket
import time
import urllib.request

from engines import emit, mappings
from helpers import browser, page_server
from helpers.lab import Lab, make_lab

NODES = 12
SERVICES = {"web": 150, "shop_api": 25, "worker": 150, "search": 75, "cache": 50, "mail": 50}
READERS = 10
SECONDS = 60
MOMENTS = 100


def populate(lab: Lab) -> None:
    for name, replicas in SERVICES.items():
        lab.create(name, replicas=replicas)
        lab.wait_running(name, replicas, 300)
    lab.create("crasher", command=("sh", "-c", "echo no database; exit 3"), RestartPolicy={"Condition": "any"})


def processor_seconds(pid: int) -> float:
    ns = 0
    for thread in glob.glob(f"/proc/{pid}/task/*/schedstat"):
        with open(thread) as f:
            ns += int(f.read().split()[0])
    return ns / 1e9


def main_thread_seconds(chrome: browser.Browser) -> float:
    metrics = chrome.driver.execute_cdp_cmd("Performance.getMetrics", {})["metrics"]
    return float(next(m["value"] for m in metrics if m["name"] == "ThreadTime"))


def resident_mib(pid: int) -> float:
    return float(sum(kb.get("Rss", 0) for _, kb in mappings(pid)) / 1024)


def measure(pid: int, port: int, chrome: browser.Browser) -> None:
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(socket.create_connection(("127.0.0.1", port))) for _ in range(READERS - 1)]
        for reader in readers:
            reader.sendall(b"GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n")
        chrome.size(1366, 768)
        chrome.open(f"http://127.0.0.1:{port}/")
        chrome.sees(".problem", "restarting", 120)
        chrome.driver.execute_cdp_cmd("Performance.enable", {})
        page, manager, began = main_thread_seconds(chrome), processor_seconds(pid), time.monotonic()
        while (seconds := time.monotonic() - began) < SECONDS:
            if not all(reader.recv(1 << 20) for reader in select.select(readers, [], [], 1)[0]):
                raise RuntimeError("a reader was cut off")
        emit("page", "manager_processor", (processor_seconds(pid) - manager) / seconds * 100, "%")
        emit("page", "main_thread", (main_thread_seconds(chrome) - page) / seconds * 100, "%")
        manager = processor_seconds(pid)
        for i in range(MOMENTS):
            at = int((time.time() - SECONDS * i / MOMENTS) * 1000)
            urllib.request.urlopen(f"http://127.0.0.1:{port}/past.json?at={at}", timeout=30).read()
        emit("page", "moment_of_the_past", (processor_seconds(pid) - manager) / MOMENTS * 1000, "ms")
        emit("page", "manager_memory", resident_mib(pid), "MiB")


def measure_large(chrome: browser.Browser, seconds: int = 15) -> None:
    """The page alone, on a generated stream with 1,000 tasks in 40 services, of which two change every second."""
    for view in "", "overview", "cards":
        state = page_server.many(1000, NODES, 40)
        for i, service in enumerate(state["services"]):
            service["stack"] = f"stack{i // 8}"
        with contextlib.closing(page_server.PageServer(state)) as server:
            chrome.size(1366, 768)
            chrome.open(server.url, view)
            chrome.driver.execute_cdp_cmd("Performance.enable", {})
            page, began = main_thread_seconds(chrome), time.monotonic()
            for task in state["tasks"][:2 * seconds]:
                server.send(tasks=[dict(task, state="starting", since=page_server.now())])
                time.sleep(0.5)
            share = (main_thread_seconds(chrome) - page) / (time.monotonic() - began)
            emit("page", f"main_thread_1000_tasks_{view or 'applications'}", share * 100, "%")


def bench_page() -> None:
    from selenium import webdriver  # the other benchmarks do not need Selenium

    emit("page", "size", page_server.page_bytes() / 1000, "KB")
    with contextlib.ExitStack() as stack:
        chrome = browser.start(webdriver)
        stack.callback(chrome.stop)
        measure_large(chrome)
        lab = make_lab("benchpage", NODES, managers=1)
        stack.callback(lab.down)
        populate(lab)
        measure(lab.manager_pid(1), lab.forward(1, 8080), chrome)
