# SPDX-License-Identifier: Apache-2.0
"""Routes in Chromium: a site with a WebSocket, and the visualizer."""
import base64
import contextlib
import hashlib
import http.server
import socketserver
import subprocess
import threading

import pytest
from selenium import webdriver

from helpers import browser
from helpers.https_lab import Https
from helpers.inside import Netns
from helpers.lab import make_lab, wait_for

pytestmark = pytest.mark.slow
PAGE = b"""<!doctype html><title>chat</title><script>
var echoes = [], ws = new WebSocket('wss://chat.test/ws');
ws.onmessage = e => echoes.push(e.data);
</script>"""


class Chat(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if self.path == "/ws":
            return self.echo()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: %d\r\n\r\n" % len(PAGE) + PAGE)

    def echo(self):
        """Short text frames only (RFC 6455, sections 4.2.2 and 5.2)."""
        digest = hashlib.sha1((self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").encode())
        self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                         b"Sec-WebSocket-Accept: %s\r\n\r\n" % base64.b64encode(digest.digest()))
        self.close_connection = True
        while (head := self.rfile.read(6)).startswith(b"\x81"):
            text = bytes(byte ^ head[2 + i % 4] for i, byte in enumerate(self.rfile.read(head[1] & 127)))
            self.wfile.write(bytes([0x81, len(text)]) + text)


@pytest.fixture(scope="module")
def https():
    with contextlib.ExitStack() as cleanup:
        lab = make_lab("browser", 2, managers=1)
        cleanup.callback(lab.down)
        https = Https(lab)
        https.enable()
        https.create("chat", "--route", "chat.test,port=8000", "--constraint", "node.hostname==node2")
        with Netns(pid=lab.container_pid(lab.wait_running("chat", 1)[0], 2)):
            server = cleanup.enter_context(socketserver.ThreadingTCPServer(("", 8000), Chat))
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cleanup.callback(server.shutdown)
        https.expect("chat.test", 200)
        yield https


def certificate(https):
    with contextlib.closing(https.connect("chat.test")) as c:
        return c.sock.getpeercert(True)


@pytest.fixture(scope="module")
def chrome(https):
    """It resolves only chat.test, to the worker, and pins the key that Python has verified."""
    pem = subprocess.run(["openssl", "x509", "-inform", "der", "-pubkey", "-noout"], input=certificate(https),
                         capture_output=True, check=True, timeout=30).stdout
    pin = base64.b64encode(hashlib.sha256(base64.b64decode(b"".join(pem.splitlines()[1:-1]))).digest()).decode()
    b = browser.start(webdriver, "--no-proxy-server", "--ignore-certificate-errors-spki-list=" + pin,
                      f"--host-resolver-rules=MAP chat.test 127.0.0.1:{https.lab.forward(2, 443)},"
                      "MAP * ~NOTFOUND,EXCLUDE 127.0.0.1")
    yield b
    b.stop()


def test_a_websocket_stays_open_while_routes_and_certificates_change(https, chrome):
    def echo(text):
        chrome.js("ws.send(arguments[0])", text)
        wait_for(f"the echo after: {text}", lambda: chrome.js("return echoes.at(-1)") == text, 10)

    chrome.driver.get("https://chat.test/")
    assert chrome.js("return [document.title, performance.getEntries()[0].nextHopProtocol]") == ["chat", "h2"]
    wait_for("the WebSocket", lambda: chrome.js("return ws.readyState === WebSocket.OPEN"))
    for name in "a", "b", "c":
        https.create(name, "--route", f"{name}.test", "--route", f"chat.test/{name},strip")
        https.expect(f"{name}.test", name)
        assert chrome.js(f"return fetch('/{name}/').then(r => r.text())") == name + "\n"
        https.swarm("service", "rm", name)
        https.expect(f"http://{name}.test", 404)
        echo("service " + name)
    old = certificate(https)
    https.swarm("cert", "renew", "chat.test")
    wait_for("a new certificate", lambda: certificate(https) != old)
    echo("renewal")
    https.lab.run("kill", 1, "swarmd")
    https.lab.run("start", 1)
    https.swarm("service", "update", "--detach", "--route-add", "later.test", "chat")
    https.expect("later.test", "chat")
    echo("restart of swarmd")


def test_the_visualizer_shows_routes_certificates_and_problems(https, chrome):
    https.create("shop", "--route", "shop.test", "-l", "swarm.route.api=shop.test/api,auth=users")
    chrome.open(f"http://127.0.0.1:{https.lab.forward(1, 8080)}/")
    chrome.sees(".chip .ports", r"shop\.test/api \+1")
    chrome.sees(".problem", 'has a route that does not work.*the secret users does not exist')
    chrome.click('.problem[aria-label^="shop"]')
    chrome.sees(".routes .certificate", r"Certificate of the cluster’s CA, valid until \d{4}-")
    chrome.sees(".routes .bad", "does not exist")
    https.swarm("service", "update", "--detach", "--route-rm", "shop.test/api", "shop")
    wait_for("no problem", lambda: not chrome.texts('.routes .bad, .problem[aria-label^="shop"]'))
