# SPDX-License-Identifier: Apache-2.0
"""HTTPS routes: the check that every node serves each of them from the right service."""
import contextlib
import http.client
import socket
import ssl

from cluster import NODES, UNAVAILABLE, in_netns


def answering_task(tls, address, host):
    """Returns the ID of the task that answers, or the exception."""
    try:
        with contextlib.closing(http.client.HTTPConnection(host)) as connection:
            connection.sock = tls.wrap_socket(socket.create_connection((address, 443), 10), server_hostname=host)
            connection.request("GET", "/task")
            return connection.getresponse().read().decode()
    except UNAVAILABLE as e:
        return e


def check_routes(c, now):
    if "swarm-proxy" not in now.services:
        return
    yield from (f"proxy {p}" for p in c.get("/https")["Proxies"] if p["State"] != "serving")
    for route in c.get("/routes"):
        tasks = {t["ID"] for t in now.running.get(route["ServiceName"], [])}
        update = now.services[route["ServiceName"]].get("UpdateStatus") or {}
        if route.get("Cause") == "conflict" or not tasks or "paused" in update.get("State", ""):
            continue
        if c.has_removed_node and "swarm cert ca --rotate" in route.get("Problem", ""):
            c.swarm("cert", "ca", "--rotate")  # the node had been a manager, so it has the CA's key
        if "Problem" in route or "Issuer" not in route:
            yield f"route {route}"
        tls = ssl.create_default_context(cadata=c.get("/certificates/ca")["Certificate"])
        for node in NODES:
            c.counts["requests"] += 1
            if (answer := in_netns(c.client_netns, answering_task, tls, c.lab.ip(node), route["Name"])) not in tasks:
                yield f"{route['Name']} on node{node}: {answer!r}"
