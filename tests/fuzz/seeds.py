#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Writes the seed inputs of a fuzzer: those of corpus/NAME/, and the binary ones that a function here builds.

  seeds.py NAME DIRECTORY     for fuzz_NAME.c; fails if the fuzzer has no seeds

Each function has the name of its fuzzer and follows the input format in that fuzzer's source."""
import gzip
import io
import ipaddress
import re
import struct
import subprocess
import sys
import tarfile
import zlib
from pathlib import Path
from typing import Callable, Iterator

HERE = Path(__file__).resolve().parent
PROTO = HERE.parent.parent / "proto"
Seeds = Iterator[bytes]
GENERATORS: dict[str, Callable[[], Seeds]] = {}
ID, KEY, SIGNATURE = b"n" * 16, b"k" * 32, b"s" * 64


def generator(function: Callable[[], Seeds]) -> Callable[[], Seeds]:
    GENERATORS[function.__name__] = function
    return function


# ---- encodings ----

def protobuf(message: str, text: str) -> bytes:
    """Encodes a message that is given in protobuf's text format."""
    files = [str(path.relative_to(PROTO)) for path in PROTO.rglob("*.proto")]
    name = message if "." in message else f"swarm.v1.{message}"
    return subprocess.run(["protoc", f"--encode={name}", *files], cwd=PROTO, input=text.encode(),
                          stdout=subprocess.PIPE, check=True, timeout=60).stdout


def quoted(data: bytes) -> str:
    """A value of a bytes field in the text format."""
    return '"' + "".join(f"\\x{byte:02x}" for byte in data) + '"'


def prefixed(length_format: str, *parts: bytes) -> bytes:
    """Each part, preceded by its length in that format of the struct module."""
    return b"".join(struct.pack(length_format, len(part)) + part for part in parts)


def tar(tar_format: int) -> bytes:
    """A directory, a file, a symbolic link and a hard link, of which one needs an extended header."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tar_format) as archive:
        for name, kind, link, data in (("d", tarfile.DIRTYPE, "", b""), ("d/f", tarfile.REGTYPE, "", b"text"),
                                       ("d/" + "l" * 120, tarfile.SYMTYPE, "f", b""),
                                       ("h", tarfile.LNKTYPE, "d/f", b"")):
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname, entry.size = kind, link, len(data)
            archive.addfile(entry, io.BytesIO(data))
        length = out.tell() + 2 * tarfile.BLOCKSIZE
    return out.getvalue()[:length]  # without the padding to a whole record


def checksum(data: bytes) -> bytes:
    """RFC 1071"""
    total = sum(int.from_bytes(data[i:i + 2].ljust(2, b"\0"), "big") for i in range(0, len(data), 2))
    return struct.pack(">H", -total % 0xffff)


def ethernet(protocol: int, payload: bytes, sequence: int = 0, ipv6: bool = False) -> bytes:
    """A TCP (6) or UDP (17) frame from 10.90.0.1, which the fuzzers know as a peer's container, to 10.90.0.2."""
    hosts = [ipaddress.ip_address(f"10.90.0.{n}").packed for n in (1, 2)]
    addresses = b"".join(b"\xfd".ljust(12, b"\0") + host if ipv6 else host for host in hosts)
    if protocol == 6:
        before, after = struct.pack(">HHIIBBH", 40000, 80, sequence, 1, 5 << 4, 0x10, 512), bytes(2) + payload
    else:
        before, after = struct.pack(">HHH", 40000, 53, 8 + len(payload)), payload
    length = len(before) + 2 + len(after)
    segment = before + checksum(addresses + struct.pack(">HH", protocol, length) + before + after) + after
    if ipv6:
        header = b"\x86\xdd" + struct.pack(">IHBB", 6 << 28, length, protocol, 64)
    else:
        start = struct.pack(">BBHHHBB", 0x45, 0, 20 + length, sequence // 100, 0x4000, 64, protocol)
        header = b"\x08\x00" + start + checksum(start + addresses)
    return b"\x02\x42" + hosts[1] + b"\x02\x42" + hosts[0] + header + addresses + segment


def root_record() -> bytes:
    return protobuf("RootRecord", f"version: 1 cluster_id: {quoted(ID)} public_key: {quoted(KEY)} created_ns: 1")


def certificate() -> bytes:
    """It is well-formed, but its signature is not valid."""
    body = protobuf("CertBody", f"""version: 1 cluster_id: {quoted(ID)} node_id: {quoted(ID)} role: CERT_WORKER
        public_key: {quoted(KEY)} static_key: {quoted(KEY)} issuer: {quoted(KEY)} serial: 1
        not_before_ns: 1600000000000000000 not_after_ns: 1800000000000000000""")
    return protobuf("Cert", f"body: {quoted(body)} signature: {quoted(SIGNATURE)}")


def identity() -> bytes:
    return protobuf("IdentityFile", f"""version: 1 sign_seed: {quoted(KEY)} static_secret: {quoted(KEY)}
        certificate: {quoted(certificate())} roots: {quoted(root_record())}""")


def sealed_snapshot() -> bytes:
    """See common/crypto/seal.h."""
    return b"Z\1\0\0" + b"\1\1\1\1" + bytes(24) + prefixed(">I", bytes(40))


# ---- fuzzers ----

@generator
def buildkit_packets() -> Seeds:
    def stat(path: bytes, mode: int, link: bytes = b"") -> bytes:
        """A Packet with a Stat of tonistiigi/fsutil: path (1), Go's file mode (2), link name (7)."""
        varint = bytes(mode >> shift & 0x7f | (0x80 if shift < 28 else 0) for shift in range(0, 35, 7))
        return b"\x12" + prefixed("B", b"\x0a" + prefixed("B", path) + b"\x10" + varint + b"\x3a" + prefixed("B", link))

    directory, symlink = 1 << 31, 1 << 27
    yield prefixed("<H", stat(b"d", directory | 0o755), stat(b"d/f", 0o644), stat(b"d/l", symlink | 0o777, b"f"),
                   stat(b"h", 0o644, b"d/f"))


@generator
def cli_compose() -> Seeds:
    yield (b"services: {a: {image: x, depends_on: [b]}, b: {image: x, deploy: {labels: [swarm.depends-on=c]}}}\0\0\0"
           b"services: {a: {depends_on: {b: {condition: service_healthy, restart: true, required: false}}}}")
    yield (HERE / "corpus/cli_compose/stack.yml").read_bytes() + b"\0\0\0services: {web: {ports: ['1:2'], user: a}}\n"


@generator
def cli_project() -> Seeds:
    other = b"\0\0\0services: {db: {image: db, ports: ['1:2']}}\n"
    for first in (b"include: [other.yml]\n", b"services: {db: {extends: {file: other.yml, service: db}}}\n"):
        yield first + other
        yield first + other + b"\n"  # with an even length, the second file is also merged as an override


@generator
def cli_frames() -> Seeds:
    yield b"\x05" + b"".join(struct.pack(">B3x", stream) + prefixed(">I", b"a line\n") for stream in (1, 2, 1, 3))


@generator
def cli_tar() -> Seeds:
    yield b"\x40" + tar(tarfile.PAX_FORMAT)
    yield b"\xff" + tar(tarfile.GNU_FORMAT)


@generator
def project_files() -> Seeds:
    entry = f'path: "files/a" mode: 33188 size: 4 sha256: {quoted(KEY)} archives: 1'
    yield protobuf("ProjectManifest", f'entries {{{entry}}} pending {{{entry}}} versions {{subpath: "files"}}')
    headers = b""
    for name, kind in (("", tarfile.DIRTYPE), ("l" * 120, tarfile.SYMTYPE), ("f", tarfile.REGTYPE)):
        info = tarfile.TarInfo("mount/" + name)
        info.type, info.linkname, info.size = kind, "f" * (kind == tarfile.SYMTYPE), 4 * (kind == tarfile.REGTYPE)
        headers += info.tobuf()
    yield headers + bytes(3 * tarfile.BLOCKSIZE)
    yield b"swarm-chunks-v1\n" + zlib.compress(headers) + zlib.compress(bytes(3 * tarfile.BLOCKSIZE))
    info = tarfile.TarInfo("mount")
    info.linkname = "0" * 64 + "*4"
    yield info.tobuf() + bytes(2 * tarfile.BLOCKSIZE)


@generator
def tar_filter() -> Seeds:
    yield b"\x40" + tar(tarfile.PAX_FORMAT)
    yield b"\xff" + tar(tarfile.GNU_FORMAT)


@generator
def crypto_decode() -> Seeds:
    body = protobuf("CertRequestBody", f"public_key: {quoted(KEY)} static_key: {quoted(KEY)}")
    request = protobuf("CertRequest", f"body: {quoted(body)} signature: {quoted(SIGNATURE)}")
    for encoded in (root_record(), certificate(), request, identity(), bytes(100)):  # zeros keep the succession valid
        yield b"\1" + encoded
    yield b"\2" + b"S\1\0\0" + b"\1\1\1\1" + bytes(24 + 8 + 16)
    yield b"\2" + sealed_snapshot()
    yield b"\2" + ID + b"\0\0\0\1" + KEY  # a key ring


@generator
def grpc() -> Seeds:
    def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
        return bytes((kind, flags, stream)) + prefixed("B", payload)

    reset, ping, goaway, window, request, response, message = 3, 6, 7, 8, 10, 11, 12
    yield (b"\0\x10" + frame(request, 0, 1) + frame(message, 0, 1, b"\0echo") + frame(ping, 0, 0, bytes(8))
           + frame(request, 0, 3) + frame(reset, 0, 3, b"\0\0\0\x08") + frame(message, 1, 1, b"\0last"))
    yield (b"\1\x03" + frame(window, 0, 0, b"\0\1\0\0") + frame(1, 4, 1, b"\x88") + frame(message, 0, 1, b"\0echo")
           + frame(response, 1, 3) + frame(goaway, 0, 0, bytes(8)))


@generator
def image_frame() -> Seeds:
    frames = ((b"R", b""), (b"F", struct.pack("<Q", 4) + b"d/f"), (b"D", b"text"), (b"E", b""), (b"L", b"h\0d/f"),
              (b"O", b"d"), (b"Z", KEY + struct.pack("<QQ", 4, 2)), (b"X", b"an error"))
    yield b"".join(kind + prefixed("<I", payload) for kind, payload in frames)


@generator
def manager_keys() -> Seeds:
    yield sealed_snapshot()


@generator
def member_files() -> Seeds:
    yield identity()


@generator
def net_diff() -> Seeds:
    diffs = ("complete: true more: true settings { subnet: 0x0a000000 subnet_len: 24 vni: 4097 ingress: true }",
             'version: 1 nodes { key: 2 data_addr: "192.0.2.2" addr: 0x0a000002 }',
             "base_version: 1 version: 2 services { key: 1 vip: 0x0a000003 ports { target: 80 published: 8080 } }",
             'base_version: 2 version: 3 endpoints { task_id: "a" service: 1 node: 2 addr: 0x0a000004 serving: true }',
             'base_version: 3 version: 4 removed_endpoints: "a" removed_services: 1 removed_nodes: 2')
    yield prefixed("B", *(protobuf("NetworkTableDiff", text) for text in diffs))


@generator
def netd_cut() -> Seeds:
    for gso_type, protocol, ipv6 in ((0, 6, False), (1, 6, False), (4, 6, True), (5, 17, False)):
        start = 54 if ipv6 else 34
        size, checksum_offset = (20, 16) if protocol == 6 else (8, 6)
        virtio = struct.pack("=BBHHHH", 1, gso_type, start + size, 100, start, checksum_offset)
        yield virtio + ethernet(protocol, bytes(350), ipv6=ipv6)


@generator
def netd_dns() -> Seeds:
    edns = b"\0" + struct.pack(">HHIH", 41, 1232, 0, 0)
    for name, kind in (("web", 1), ("tasks.web.backend", 1), ("db", 28), ("11.0.90.10.in-addr.arpa", 12),
                       (".".join("b000a5a0" + "0" * 22 + "df") + ".ip6.arpa", 12),
                       ("example.test", 1)):
        question = prefixed("B", *name.encode().split(b"."), b"") + struct.pack(">HH", kind, 1)
        query = struct.pack(">6H", 7, 0x0100, 1, 0, 0, 1) + question + edns
        yield query + b"\xff\xff" + struct.pack(">6H", 7, 0x8180, 1, 0, 0, 0) + question


@generator
def netd_fragment() -> Seeds:
    def packet(kind: int, plain: bytes) -> bytes:
        return struct.pack(">BH", kind, len(plain)) + plain

    whole = struct.pack(">II", 0x08000000, 4097 << 8) + ethernet(17, bytes(250))
    yield b"".join(packet(0, struct.pack(">BBBBH", n, 3, 0, 0, 100) + whole[100 * n:100 * n + 100]) for n in range(3))
    yield packet(1, struct.pack("<QB", 2, 1) + bytes(99)) * 2 + packet(2, bytes(48))


@generator
def address_packet() -> Seeds:
    yield bytes.fromhex("0001 0800 06 04 0002 020000000001 c000020a 020000000002 00000000")
    yield bytes.fromhex("88 00 0000 60000000 20010db8000000000000000000000010 0e01 010203040506 0201 020000000001")


@generator
def health_response() -> Seeds:
    yield b"HTTP/1.1 200 OK\r\nswarm-health: serving\r\n\r\nserving\n"
    yield b"HTTP/1.1 503 Service Unavailable\r\nswarm-health: draining\r\n\r\n"


@generator
def netd_path() -> Seeds:
    def message(steps: int, kind: int, way: int, size: int, nonce: int) -> bytes:
        return (bytes([steps, 9, kind, way, 3, 4]) + struct.pack(">HH", 4789, size)
                + struct.pack("<QQQ", nonce, 1000, 3 if way == 2 else 0) + bytes([192, 0, 2, 7]) + bytes(12))

    yield message(1, 2, 0, 80, 3) + message(5, 2, 0, 1400, 3)
    yield message(10, 1, 2, 0, 1) + message(1, 1, 1, 0, 1) + message(3, 2, 2, 80, 7) + message(30, 2, 1, 80, 5)


@generator
def netd_merge() -> Seeds:
    for protocol, ipv6 in ((6, False), (6, True), (17, False)):
        frames = [ethernet(protocol, bytes(100), 100 * n, ipv6) for n in range(3)]
        for partial in (0, 0x8000):
            yield b"".join(struct.pack(">H", partial | len(frame)) + frame for frame in frames)


@generator
def netd_peer() -> Seeds:
    frames = [ethernet(6, bytes(100), 100 * n) for n in range(2)]
    yield b"\0" + ethernet(17, b"text")
    yield b"\1" + frames[0]
    yield b"\2" + b"".join(frames) + struct.pack(">HHB", *map(len, frames), 2)  # several frames in one packet


@generator
def netd_rx() -> Seeds:
    packet = struct.pack("<BBHIQ", 1, 0, 0, 0x41414141, 1) + bytes(84)  # has the index of the key, and a wrong tag
    yield b"\0" + packet
    yield bytes([len(packet) // 4]) + packet * 3


@generator
def netd_tx() -> Seeds:
    def frame(peer: int, network: int, length: int, kind: int) -> bytes:
        return struct.pack(">BHBBB", network * 10 + peer, length - 18, kind, 0, 0)

    yield frame(0, 0, 66, 65) * 4 + frame(0, 0, 1432, 1) * 3  # acknowledgements, then full segments
    yield b"".join(frame(peer, peer % 3, 200, 64) for peer in range(10)) + frame(1, 1, 60000, 0)


@generator
def raft_message() -> Seeds:
    configuration = (b"\1" + struct.pack("<QQ", 1, 7) + b"192.0.2.1:2377\0" + b"\1").ljust(40, b"\0")
    yield configuration
    yield b"SCE1" + struct.pack("<IQQ", 8, 5, 99) + b"an entry"
    yield protobuf("RaftFrame", f"""address: "192.0.2.1:2377" chunk {{ term: 2 last_index: 9 last_term: 2
        configuration_index: 1 configuration: {quoted(configuration)} total: 8 data: "part" }}""")


@generator
def rpc_frames() -> Seeds:
    def frame(stream: int, kind: int, payload: bytes = b"", flags: int = 0) -> bytes:
        return struct.pack(">IBBxx", stream, kind, flags) + prefixed(">I", payload)

    open_, data, end, reset, window, ping, goaway = 1, 2, 3, 5, 6, 7, 10  # common/rpc/frame.h
    more, last = 1, 2
    status = protobuf("RpcStatus", 'code: -125 message: "canceled"')
    stream = frame(1, open_, protobuf("RpcOpen", "method: 1")) + frame(1, data, b"one ", more) + frame(1, data, b"two")
    yield b"\0" + stream + frame(1, window, b"\0\0\0\1") + frame(1, end) + frame(0, ping)
    yield b"\0" + stream + frame(1, reset, status) + frame(0, goaway, status)
    yield b"\0" + frame(1, open_, protobuf("RpcOpen", "method: 2 deadline_ms: 1000")) + frame(1, data, b"call", last)


@generator
def tunnel() -> Seeds:
    request = 'method: "{}" target: "/v1.51/x?a=b" headers {{ name: "Upgrade" value: "tcp" }} body_length: {}'
    yield b"\0" + prefixed("B", protobuf("TunnelRequest", request.format("POST", 2)), b"{}", b"", b"input", b"")
    yield b"\0" + prefixed("B", protobuf("TunnelRequest", request.format("PUT", -1)), b"body", b"")
    for mode, kind in ((b"\1", "HIJACK"), (b"\1", "STREAM"), (b"\2", "WHOLE")):
        response = f'kind: {kind} status: 200 headers {{ name: "Content-Type" value: "text/plain" }} body: "x"'
        yield mode + prefixed("B", b"", protobuf("TunnelResponse", response), b"output")


@generator
def rpc_handshake() -> Seeds:
    hello = protobuf("RpcHello", f"certificate: {quoted(certificate())} roots: {quoted(root_record())}")
    for mode in (4, 5, 6, 7):
        yield bytes([mode]) + hello
    yield b"\0" + prefixed("B", b"swarm\1\1" + KEY, bytes(64))
    yield b"\1" + prefixed("B", KEY + bytes(64))


@generator
def net_hosts() -> Seeds:
    yield b"::1\tlocalhost\n10.0.0.2\told\n192.0.2.7 own"


@generator
def https_route() -> Seeds:
    yield b"*.a.test/api/v1,port=9000,strip,hsts,sticky,allow=fd00::/8,auth=users,protocol=h2c,http=allow"
    yield b"www.a.test,redirect=a.test/b"
    yield "# staff\r\n'ann:one'\r\nbob:$apr1$x".encode("utf-16")


@generator
def rules_depends_on() -> Seeds:
    yield b"db:healthy, migrate:service_completed_successfully:optional,cache"


@generator
def rules_endpoint() -> Seeds:
    yield b"net.ipv4.conf.IFNAME.rp_filter=2,net.ipv6.neigh.eth0/7.ucast_solicit=1"


@generator
def rules_ignore() -> Seeds:
    yield b"**/*.log\nbuild\n!build/keep/**\n\0build/keep/a.log"


@generator
def rules_settings() -> Seeds:
    yield b"swarm.cron=@daily\ncron.timezone=utc\nlost_volume=wait\nHostIP.80=::1"
    yield b"\x05=4\n\x07=70%\nswarm.userns=true"


@generator
def rules_tzif() -> Seeds:
    for name in ("Europe/Berlin", "Africa/Casablanca", "Asia/Kolkata"):
        yield Path("/usr/share/zoneinfo", name).read_bytes()


@generator
def drbd_status() -> Seeds:
    yield (b" 0: cs:Unconfigured\n1000: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----\n"
           b"\t[>...] sync'ed:  6.3% (63488/65536)K\n")


@generator
def sandbox_subid() -> Seeds:
    yield b"\0" + b"# comment\ndockremap:100000:65536\na:200000:65536\nb:300000:65536\n"


@generator
def sandbox_user() -> Seeds:
    passwd = b"root:x:0:0:root:/root:/bin/sh\napp:x:1000:1000::/home/app:/bin/sh\n"
    yield prefixed("B", passwd) + b"root:x:0:\nwheel:x:10:root,app\napp:x:1000:\n"


@generator
def sandbox_log_json() -> Seeds:
    yield rb'{"log":"a\t\u001b\n","stream":"stdout","attrs":{"tag":"web"},"time":"2026-01-02T03:04:05.000000006Z"}'
    yield rb'{"log":"\ufffd","stream":"stderr","invalid":"ff","time":"2026-01-02T03:04:05Z"}'


@generator
def sandbox_wire() -> Seeds:
    requests = ("hello {}", "stop { signo: 15 grace_ms: 10 }", 'exec { id: 1 argv: "sh" env: "A=1" tty: true }')
    yield prefixed("<I", *(protobuf("ShimRequest", text) for text in requests))
    line = b"a line\n"
    yield b"".join(struct.pack("<2sBBIq", b"Sl", stream, 4, len(line), 1) + line + struct.pack("<I", len(line))
                   for stream in (1, 2))


@generator
def unpack_archive() -> Seeds:
    entries = prefixed("B", b"d/f", b"0", b"", b"text", b"d/l", b"2", b"../d/f", b"", b"h", b"1", b"d/f", b"",
                       b"pax", b"x", b"", b"12 path=a/b\n", b"short", b"0", b"", b"")
    yield b"\1" + entries
    yield b"\2" + entries
    yield b"\x40" + gzip.compress(tar(tarfile.GNU_FORMAT), mtime=0)
    yield b"\x42" + tar(tarfile.PAX_FORMAT)


@generator
def unpack_xattr() -> Seeds:
    yield b"user.a=b%25\0value"
    yield b"system.posix_acl_access\0\2\0\0\0\1\0\7\0\xff\xff\xff\xff\2\0\5\0\1\0\0\0"


@generator
def view_patch() -> Seeds:
    def description(last_image: int) -> bytes:
        images = " ".join(f'images: "web:{n}@sha256:{str(n) * 64}"' for n in (1, 2, 3, last_image))
        return protobuf("NodeDescription", f'hostname: "node1" os: "linux" resources {{ nano_cpus: 2 }} {images}')

    before = description(4)
    yield before + description(5)  # the fuzzer splits its input in the middle
    patch = 'node { field: 1 count: 1 } description { field: 11 from: 1 count: 2 } description { fresh: "\\n\\1a" }'
    short = protobuf("NodePatch", patch)
    padding = len(before) - len(short)  # filled by repeating the field "key"
    yield before + short + b"\x08\x81\x00" * (padding % 2) + b"\x08\x01" * (padding // 2 - padding % 2)


@generator
def net_nft() -> Seeds:
    def attribute(kind: int, value: bytes) -> bytes:
        return struct.pack("HH", 4 + len(value), kind) + value

    def message(kind: int, body: bytes) -> bytes:
        return struct.pack("IHHII", 16 + len(body), kind, 0, 1, 0) + body

    chain = b"\2\0\0\0" + attribute(1, b"nat\0") + attribute(3, b"out\0") + attribute(4, attribute(1, bytes(4)))
    yield message(0xa03, chain) + message(3, bytes(4))
    yield message(2, struct.pack("i16x", -2))


@generator
def volume_copy() -> Seeds:
    def frame(kind: int, payload: bytes = b"", value: int = 0) -> bytes:
        return struct.pack("<BIQ", kind, len(payload), value) + payload

    def entry(kind: int, name: str, mode: int, more: str = "") -> bytes:
        return frame(kind, protobuf("CopyEntry", f'name: "{name}" mode: {mode} mtime_s: 1 {more}'))

    end = frame(13)
    hello = frame(1, protobuf("CopyHello", f"key: {quoted(ID)} block_bytes: 16384 "
                                           "volumes { record { created_ns: 1 } }"))
    yield (b"\0" + hello + entry(6, "_data", 0o40755) + entry(6, "d", 0o40700)
           + entry(7, "f", 0o100644, 'size: 32770 xattrs { name: "user.a" value: "b" }')
           + frame(12, struct.pack("<Q", 1)) + frame(11, b"ab", 32768) + end + end + frame(15, value=2)
           + entry(9, "h", 0, 'target: "d/f"') + entry(8, "l", 0o120777, 'target: "../../../outside"')
           + entry(8, "p", 0o10600) + end + frame(14, bytes(32)))
    yield (b"\1" + frame(2, b"d\0") + end + frame(3, b"f\0") + frame(4, bytes(24) + struct.pack("<Q", 5) + bytes(16))
           + end + end + frame(5) + frame(5) + frame(5, value=1))


@generator
def acme() -> Seeds:
    def step(number: int, *responses: bytes) -> bytes:
        return bytes([number]) + b"".join(struct.pack(">H", len(r)) + r for r in responses)

    def http(body: str, status: int = 200) -> bytes:
        head = f"{status}\nReplay-Nonce: n\nLocation: https://ca.test\nRetry-After: 1\n\n"
        return (head + body.replace("<url>", '"https://ca.test"')).encode()

    def order(status: str) -> bytes:
        return http(f'{{"status":"{status}","authorizations":[<url>],"finalize":<url>,"certificate":<url>,"challenges":'
                    f'[{{"type":"dns-01","status":"{status}","url":<url>,"token":"t"}},'
                    '{"type":"http-01","url":<url>,"token":"t"}]}')

    def record(kind: int, data: bytes) -> bytes:
        return (struct.pack(">6H", 1, 0x8180, 0, 1, 0, 0) + b"\x0f_acme-challenge\1a\4test\0"
                + struct.pack(">HHIH", kind, 1, 0, len(data)) + data)

    pem = subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout - "
                         "-addext subjectAltName=DNS:a.test".split(), capture_output=True, check=True,
                         timeout=60).stdout
    directory = http('{"newNonce":<url>,"newAccount":<url>,"newOrder":<url>,"keyChange":<url>,"revokeCert":<url>,'
                     '"renewalInfo":<url>}')
    ok, pending = http("{}"), order("pending")
    unknown = http('{"type":"urn:ietf:params:acme:error:accountDoesNotExist","detail":"d"}', 400)
    page = http('{"result":[{"id":"i","content":"v"}],"result_info":{"total_pages":1}}')
    yield b"\4" + pem
    yield step(5, directory, unknown, ok, ok)
    yield step(5, directory, unknown, unknown, ok)
    yield step(6, directory, pending, pending)
    yield step(16 + 6, directory, pending, pending, *[record(5, b"\1b\0")] * 3)
    yield step(16 + 7, page, page, page)
    yield step(8, ok)
    yield step(16 + 8, record(2, b"\2ns\0"), record(16, b"\1v"))
    yield step(9, directory, pending, pending, ok, order("ready"), ok, order("valid"), http(pem.decode()))
    yield step(9, directory, order("invalid"), order("invalid"))
    yield step(16 + 10, page, page, page)
    yield step(11, directory, http('{"suggestedWindow":{"start":"2030-01-01T00:00:00Z","end":"2030-01-02T00:00:00Z"}}'))
    yield step(12, directory, ok)


def corpus(name: str) -> Seeds:
    for path in sorted((HERE / "corpus" / name).glob("*")):
        if path.suffix == ".lines":
            yield from path.read_bytes().splitlines()
        elif message := re.match(rb"# proto-message: (\S+)\n", path.read_bytes()):
            yield protobuf(message[1].decode(), path.read_text())
        else:
            yield path.read_bytes()


def main(name: str, directory: str) -> None:
    seeds = [*corpus(name), *(GENERATORS[name]() if name in GENERATORS else ())]
    if not seeds:
        sys.exit(f"fuzz_{name} has no seeds: add files to tests/fuzz/corpus/{name}/ or a function to seeds.py")
    Path(directory).mkdir(parents=True, exist_ok=True)
    for number, seed in enumerate(seeds):
        (Path(directory) / f"seed-{number}").write_bytes(seed)


if __name__ == "__main__":
    main(*sys.argv[1:])
