# SPDX-License-Identifier: Apache-2.0
"""Traffic for any reverse proxy. Each entry of TRAFFIC takes a Site, and returns what the task and the client saw."""
import contextlib
import dataclasses
import random
import socket
import ssl
import struct
import subprocess
import time
import zlib

from helpers.recording_task import (OK, RecordingTask, answer, read_body, read_fields, reset, switch_and_echo,
                                    wait_for_close)

HOST, TLS_HOST = "a.test", "tls.w.test"
LARGE = random.Random(1).randbytes(8 << 20)
CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
ALWAYS_SENT = ("host", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip", "x-forwarded-port",
               "x-forwarded-server", "accept-encoding")  # compared once, by "headers of a plain request"


@dataclasses.dataclass
class Site:
    port: int
    task: RecordingTask  # serves HOST
    tls_task: RecordingTask  # serves TLS_HOST, with TLS

    def connect(self, host=HOST, protocol="http/1.1"):
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        tls.set_alpn_protocols([protocol])
        return tls.wrap_socket(socket.create_connection(("127.0.0.1", self.port), 10), server_hostname=host)

    def exchange(self, data, action=None):
        """Sends bytes over HTTP/1.1. Returns the statuses, and the last response's headers, body and trailers."""
        self.task.prepare(action or answer())
        with self.connect() as s, s.makefile("rb") as stream:
            with contextlib.suppress(ConnectionError, ssl.SSLEOFError):  # a refusal need not wait for the last byte
                s.sendall(data)
            statuses = []
            while not statuses or statuses[-1] < 200:
                if not (line := stream.readline()):
                    return [*statuses, "closed"], [], b"", []
                statuses.append(int(line.split()[1]))
                headers = read_fields(stream)
            if data.startswith(b"HEAD") or statuses[-1] in (204, 304):
                return statuses, headers, b"", []
            body, trailers, complete = read_body(stream, headers, until_close=True)
        return statuses if complete else [*statuses, "cut"], headers, body, trailers

    def curl(self, version, *options):
        """Returns the last status, whether curl succeeded, and the output. curl repeats what it takes to be safe."""
        r = subprocess.run(["curl", "-sk", "--noproxy", "*", "--max-time", "20", "--path-as-is", "--globoff", version,
                            "--connect-to", f"::127.0.0.1:{self.port}", "-w%{stderr}%{http_code}", *options],
                           capture_output=True, timeout=30, check=False)
        return int(r.stderr[-3:]), r.returncode == 0, r.stdout


def request(line="GET /", *headers, body=b"", host=HOST, version="1.1"):
    return "\r\n".join([f"{line} HTTP/{version}", f"Host: {host}", *headers, "", ""]).encode("latin-1") + body


def response(*headers, status="200 OK", body=b"ok"):
    lines = [f"HTTP/1.1 {status}", *headers, f"Content-Length: {len(body)}", "", ""]
    return "\r\n".join(lines).encode("latin-1") + body


def chunks(data, size=70001):
    parts = (data[i:i + size] for i in range(0, len(data), size))
    return b"".join(b"%x\r\n%s\r\n" % (len(part), part) for part in parts)


def brief(value):
    """Long values are compared by their length and checksum."""
    text = value if isinstance(value, bytes) else repr(value).encode()
    return value if len(text) < 400 else f"{len(text)} bytes, CRC {zlib.crc32(text):x}"


def fields(headers, ignored=()):
    """The order of different names has no meaning, but that of one name's values has."""
    return brief([f"{name}: {value}" for name, value in sorted(headers, key=lambda h: h[0]) if name not in ignored])


# ---- what the task gets ----

def target(site, text, version):
    if version == 1:
        status = site.exchange(request(f"GET {text}"))[0][-1]
    else:
        site.task.prepare(answer())
        status = site.curl("--http2", "--request-target", text.encode("latin-1"), f"https://{HOST}/")[0]
    return status, *("unchanged" if r.target == text else brief(r.target) for r in site.task.requests)


def method(site, line):
    statuses, _, body, _ = site.exchange(request(line, "Content-Length: 1", body=b"x"))
    return statuses[-1], *((r.method, r.target, r.body, body) for r in site.task.requests)


def request_headers(site, *headers, ignored=ALWAYS_SENT, **options):
    statuses = site.exchange(request("GET /", *headers, **options))[0]
    seen = [[(name, value.replace(str(site.port), "443").replace(socket.gethostname(), "NODE"))
             for name, value in r.headers] for r in site.task.requests]
    return statuses[-1], *(fields(headers, ignored) for headers in seen)


def request_body(site, *headers, body):
    statuses = site.exchange(request("POST /", *headers, body=body))[0]
    return statuses, *((brief(r.body), r.trailers) for r in site.task.requests if r.complete)


# ---- what the client gets ----

def response_of(site, data, keep_open=True, ignored=("date", "content-type")):
    statuses, headers, body, trailers = site.exchange(request("GET /", "TE: trailers"), answer(data, keep_open))
    if statuses == [502]:
        return statuses
    framing = ("content-length", "transfer-encoding", "connection")
    return statuses, fields(headers, (*ignored, *framing)), brief(body), trailers


def large_response(site, version, data):
    site.task.prepare(answer(data, keep_open=False))
    status, succeeded, body = site.curl(version, f"https://{HOST}/")
    return status, succeeded, body == LARGE


def upgrade(site, protocol, host):
    task = site.tls_task if host == TLS_HOST else site.task
    task.prepare(switch_and_echo)
    with site.connect(host) as s, s.makefile("rb") as stream:
        s.sendall(request("GET /", "Connection: Upgrade", f"Upgrade: {protocol}",
                          "Sec-WebSocket-Key: " + "A" * 22 + "==", host=host))
        status = int(stream.readline().split()[1])
        read_fields(stream)
        if status != 101:
            return status
        s.sendall(LARGE[:50000])
        return status, stream.read(50000) == LARGE[:50000]


# ---- one side goes away ----

def dying_task(site, version, verb, action, reused):
    """Returns what curl reports, and how often the task ran the request."""
    options = [f"https://{HOST}/work", "-X", verb, *(["-d", "x"] if verb != "GET" else [])]
    if reused:  # both connections: from the client to the proxy, and from there to the task
        options = [f"https://{HOST}/first", *options]
    site.task.prepare(lambda c, r: (answer() if r.target == "/first" else action)(c, r))
    status, succeeded, _ = site.curl(version, *options)
    runs = sum(r.target == "/work" for r in site.task.requests)
    # Whether a client sees the header of a response that is cut depends on timing. A GET may be repeated.
    return status if succeeded else "error", min(runs, 1) if verb == "GET" else runs


def frame(kind, flags, stream, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def http2_request(verb):
    """The preface, SETTINGS, and HEADERS with literal fields (RFC 9113 and RFC 7541, section 6.2.2)."""
    block = b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode() for name, value in
                     {":method": verb, ":scheme": "https", ":authority": HOST, ":path": "/"}.items())
    return b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0) + frame(1, 5, 1, block)


def vanishing_client(site, data, how="close", first=b""):
    """Returns whether the task learns of it."""
    site.task.prepare(wait_for_close(first))
    with site.connect(protocol="h2" if data.startswith(b"PRI") else "http/1.1") as s:
        s.sendall(data)
        assert site.task.next_event() == "request"
        if first:
            s.recv(1000)
        if how == "cancel":
            s.sendall(frame(3, 0, 1, struct.pack(">I", 8)))
        else:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", how == "reset", 0))
            s.close()
        return site.task.next_event()


def pipelining(site):
    site.task.prepare(lambda c, r: answer(response(body=r.target.encode()))(c, r))
    with site.connect() as s, s.makefile("rb") as stream:
        s.sendall(request("GET /1") + request("POST /2", "Content-Length: 1", body=b"x") + request("GET /3"))
        return [stream.readline() and read_body(stream, read_fields(stream))[0] for _ in range(3)]


def slow_upload(site):
    """The task gets the beginning of a body before the client sends its end."""
    site.task.prepare(answer())
    with site.connect() as s, s.makefile("rb") as stream:
        s.sendall(request("POST /", "Transfer-Encoding: chunked", body=chunks(b"a")))
        begun = site.task.next_event()
        time.sleep(0.05)
        with contextlib.suppress(OSError):
            s.sendall(chunks(b"b") + b"0\r\n\r\n")
        return begun, stream.readline().split()[1], site.task.requests[0].body


TARGETS = {text: text for text in r"""
    / // /a//b /a/./b /a/../b /.. /a/.../b /a/..;/b /a/..%2Fb /%2e%2e/a /a%2Fb /a%2fb /%61 /%7Eann?x=%7E /a%20b /a+b
    /a%25b /a%2561 /a%00b /100% /a%zz /a;x=1 /a%3Bb /a%3Fb /a%23b /a#b /a\b /a%5Cb /a|b^[c]{d} /a:b@c,d=e!$&'()*
    /caf%C3%A9 /%FF /A/B. /? /?a=1&a=2&b /?a=1;b=2 /?x=100% /?x=%zz /?x=//../ /?x=a+b%20c /?x=[1]&y={"a"}
    /fit-in/https://b.test/x.png""".split()}
TARGETS |= {"UTF-8 in the path": "/caf\xc3\xa9", "UTF-8 in the query": "/?q=caf\xc3\xa9",
            "a path of 20 KB": "/" + "Ab" * 10000, "a query of 20 KB": "/?" + "a=B&" * 5000}
METHODS = "GET HEAD POST PUT PATCH DELETE OPTIONS TRACE PROPFIND PURGE QUERY M-SEARCH get".split()
REQUEST_HEADERS = {
    "repeated": ["X-A: 1", "X-B: 2", "X-A: 3"], "cookies": ["Cookie: a=1", "Cookie: b=2; c=3"], "empty": ["X-A:"],
    "underscore": ["X_A: 1"], "bytes above 127": ["X-A: caf\xc3\xa9 \xff"], "blanks and tabs": ["X-A:  a \t b  "],
    "folded": ["X-A: a", " b"], "blank before the colon": ["X-A : 1"], "control character": ["X-A: a\x01b"],
    "authorization": ["Authorization: Bearer x", "Range: bytes=0-0", "If-None-Match: \"x\""],
    "hop-by-hop": ["Connection: X-A", "X-A: 1", "Keep-Alive: 5", "Proxy-Authorization: x", "Proxy-Connection: close"],
    "TE": ["TE: trailers, gzip"], "Forwarded": ["Forwarded: for=192.0.2.9"], "Proxy": ["Proxy: http://192.0.2.9"],
    "X-Original-URL": ["X-Original-URL: /admin"], "X-Forwarded-Prefix": ["X-Forwarded-Prefix: /a"],
    "X-Forwarded-User": ["X-Forwarded-User: ann"], "two hosts": ["Host: b.test"],
    "120 of them": [f"X-{i}: {i}" for i in range(120)], "one of 20 KB": ["X-A: " + "a" * 20000],
    "one of 60 KB": ["X-A: " + "a" * 60000]}
ONE_CHUNK = chunks(b"abc") + b"0\r\n\r\n"
REQUEST_BODIES = {
    "empty": ([], b""), "large": ([f"Content-Length: {len(LARGE)}"], LARGE),
    "large, in chunks": (["Transfer-Encoding: chunked"], chunks(LARGE) + b"0\r\n\r\n"),
    "with trailers": (["Transfer-Encoding: chunked", "Trailer: X-Sum"], chunks(b"abc") + b"0\r\nX-Sum: 1\r\n\r\n"),
    "with a chunk extension": (["Transfer-Encoding: chunked"], b"3;x=y\r\nabc\r\n0\r\n\r\n"),
    "with a length and in chunks": (["Content-Length: 2", "Transfer-Encoding: chunked"], ONE_CHUNK),
    "with two lengths": (["Content-Length: 1", "Content-Length: 2"], b"ab"),
    "with an unknown coding": (["Transfer-Encoding: gzip, chunked"], ONE_CHUNK)}
RESPONSES = {
    "cookies": response("Set-Cookie: a=1", "Set-Cookie: b=2"),
    "redirect": response("Location: http://a.test//b", status="302 Found"),
    "bytes above 127": response("Content-Disposition: attachment; filename=\"caf\xc3\xa9\""),
    "own HSTS": response("Strict-Transport-Security: max-age=60; includeSubDomains", "Server: app"),
    "hop-by-hop": response("Connection: X-A", "X-A: 1", "Keep-Alive: timeout=5"),
    "120 headers": response(*(f"X-{i}: {i}" for i in range(120))), "a header of 20 KB": response("X-A: " + "a" * 20000),
    "a header of 60 KB": response("X-A: " + "a" * 60000), "204": b"HTTP/1.1 204 No Content\r\n\r\n",
    "304": b"HTTP/1.1 304 Not Modified\r\nETag: \"x\"\r\n\r\n", "503": response("Retry-After: 1", status="503 Busy"),
    "599": response(status="599 Other"), "no reason": response(status="200"),
    "early hints": b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + OK,
    "trailers": CHUNKED[:-2] + b"Trailer: X-Sum\r\n\r\n" + chunks(b"ok") + b"0\r\nX-Sum: 1\r\n\r\n",
    "blank in a name": response("X A: 1"), "line feeds alone": OK.replace(b"\r", b"")}
CLOSED_RESPONSES = {"HTTP/1.0": b"HTTP/1.0 200 OK\r\n\r\nok", "not HTTP": b"SSH-2.0-x\r\n\r\n"}
LARGE_RESPONSES = {"with a length": response("Connection: close", body=LARGE),
                   "in chunks": CHUNKED[:-2] + b"Connection: close\r\n\r\n" + chunks(LARGE) + b"0\r\n\r\n",
                   "until the close": b"HTTP/1.0 200 OK\r\n\r\n" + LARGE}
DEATHS = {"closes": answer(b"", False), "resets": reset, "closes in the header": answer(OK[:20], False),
          "closes in the body": answer(response(body=LARGE[:300000])[:-1], False),  # more than a proxy holds back
          "closes between chunks": answer(CHUNKED + chunks(LARGE[:300000]), False)}


def traffic():
    def entry(name, function, *args, **options):
        return name, lambda site: function(site, *args, **options)

    for name, text in TARGETS.items():
        for version in 1, 2:
            yield entry(f"target {name} with HTTP/{version}", target, text, version)
    yield entry("target in absolute form", target, f"https://{HOST}/a", 1)
    for line in *(f"{m} /" for m in METHODS), "OPTIONS *", f"CONNECT {HOST}:443":
        yield entry(f"method {line}", method, line)
    yield entry("headers of a plain request", request_headers, ignored=())
    yield entry("headers that forge the client", request_headers, "X-Forwarded-For: 192.0.2.9", "X-Real-IP: 192.0.2.9",
                "X-Forwarded-Proto: http", "X-Forwarded-Host: b.test", ignored=ALWAYS_SENT[5:])
    yield entry("headers that remove the client", request_headers, "Connection: X-Forwarded-For, X-Real-IP",
                ignored=(*ALWAYS_SENT[5:], "connection"))
    yield entry("headers of HTTP/1.0", request_headers, version="1.0", ignored=(*ALWAYS_SENT, "connection"))
    for host in "A.Test", "a.test:443", "a.test.", "b.test", "a.test/x":
        yield entry(f"host {host}", request_headers, host=host, ignored=ALWAYS_SENT[1:])
    for name, headers in REQUEST_HEADERS.items():
        yield entry(f"request headers: {name}", request_headers, *headers)
    for name, (headers, body) in REQUEST_BODIES.items():
        yield entry(f"request body: {name}", request_body, *headers, body=body)
    yield "request body: expectation", lambda site: site.task.prepare(answer()) or site.curl(
        "--http1.1", "-HExpect: 100-continue", "--expect100-timeout", "30", "-dx", f"https://{HOST}/")
    yield entry("request body: streamed", slow_upload)
    yield entry("pipelining", pipelining)
    yield "headers of a plain response", lambda site: sorted(name for name, _ in site.exchange(request())[1])
    for name, data in RESPONSES.items():
        yield entry(f"response: {name}", response_of, data)
    for name, data in CLOSED_RESPONSES.items():
        yield entry(f"response: {name}", response_of, data, keep_open=False)
    for protocol in "websocket", "tcp", "SPDY/3.1", "h2c":
        for host, kind in (HOST, "plain"), (TLS_HOST, "TLS"):
            yield entry(f"upgrade to {protocol} at a {kind} task", upgrade, protocol, host)
    for version in "--http1.1", "--http2":
        for name, data in LARGE_RESPONSES.items():
            yield entry(f"large response {name}, {version[2:]}", large_response, version, data)
        for name, action in DEATHS.items():
            for verb, reused in ("GET", True), ("POST", False), ("POST", True), ("PATCH", True):
                yield entry(f"task {name}: {verb}, {version[2:]}, {'reused' if reused else 'new'}", dying_task,
                            version, verb, action, reused)
    for how in "close", "reset":
        for name, data, first in (("GET", request(), b""), ("POST", request("POST /", "Content-Length: 0"), b""),
                                  ("upload", request("POST /", "Content-Length: 9", body=b"x"), b""),
                                  ("response", request(), CHUNKED + chunks(b"a"))):
            yield entry(f"client leaves by {how}: {name}", vanishing_client, data, how, first)
    for how in "close", "reset", "cancel":
        for verb in "GET", "POST":
            yield entry(f"client leaves by {how}: {verb}, http2", vanishing_client, http2_request(verb), how)


TRAFFIC = dict(traffic())
