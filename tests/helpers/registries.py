# SPDX-License-Identifier: Apache-2.0
"""Runs Debian's docker-registry in a node's network namespace and uploads generated images to it."""
import gzip
import hashlib
import http.client
import io
import json
import os
import signal
import subprocess
import tarfile
import time

from helpers.inside import Netns
from helpers.lab import wait_for

MANIFEST = "application/vnd.docker.distribution.manifest.v2+json"
LIST = "application/vnd.docker.distribution.manifest.list.v2+json"
OCI = "application/vnd.oci.image.manifest.v1+json"
INDEX = "application/vnd.oci.image.index.v1+json"
CONFIG = "application/vnd.docker.container.image.v1+json"
LAYER = "application/vnd.docker.image.rootfs.diff.tar.gzip"


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def layer(files):
    """Returns a tar archive. files maps each name to its content (bytes) or to a path on the host (str)."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, content in files.items():
            if isinstance(content, str):
                tar.add(content, name)
                continue
            info = tarfile.TarInfo(name)
            info.size, info.mode = len(content), 0o755
            tar.addfile(info, io.BytesIO(content))
    return out.getvalue()


class Registry:
    """Runs in the network namespace of a lab node until end() is called."""

    def __init__(self, lab, folder, port=5000, node=1, more="", address="127.0.0.1", environment=()):
        self.netns, self.port, self.address = f"swl-{lab.name}-{node}", port, address
        self.name = f"localhost:{port}"
        config = os.path.join(folder, f"registry-{port}.yml")
        with open(config, "w") as f:
            f.write(f"version: 0.1\nlog: {{level: warn}}\nstorage:\n  filesystem: {{rootdirectory: {folder}/{port}}}\n"
                    f"  delete: {{enabled: true}}\nhttp:\n  addr: {address}:{port}\n  secret: ours\n{more}")
        self.log = open(os.path.join(folder, f"registry-{port}.log"), "w")
        with Netns(name=self.netns):
            self.process = subprocess.Popen(["docker-registry", "serve", config], stdout=self.log, stderr=self.log,
                                            stdin=subprocess.DEVNULL, env=dict(os.environ, **dict(environment)))
        wait_for("the registry", self.answers)

    def answers(self):
        with Netns(name=self.netns):
            c = http.client.HTTPConnection(self.address, self.port, timeout=5)
            c.request("GET", "/")
            return c.getresponse().status

    def end(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()
        self.log.close()

    def ask(self, method, path, body=None, headers=None):
        with Netns(name=self.netns):
            c = http.client.HTTPConnection(self.address, self.port, timeout=30)
            c.request(method, path, body, headers or {})
            r = c.getresponse()
            data = r.read()
        assert r.status < 300, (method, path, r.status, data)
        return r, data

    def blob(self, repo, data):
        where = self.ask("POST", f"/v2/{repo}/blobs/uploads/")[0].headers["Location"]
        where = where.split(f":{self.port}", 1)[-1]
        self.ask("PUT", f"{where}&digest={digest(data)}", data, {"Content-Type": "application/octet-stream"})
        return {"digest": digest(data), "size": len(data)}

    def manifest(self, repo, ref, document, kind=MANIFEST):
        data = document if isinstance(document, bytes) else json.dumps(document).encode()
        self.ask("PUT", f"/v2/{repo}/manifests/{ref or digest(data)}", data, {"Content-Type": kind})
        return {"mediaType": kind, "digest": digest(data), "size": len(data)}

    def image(self, repo, tag, *layers, config=None, kind=MANIFEST, layer_type=LAYER, packed=gzip.compress, **platform):
        """Uploads an image whose layers map names to content. Returns its descriptor, suitable for an index."""
        tars = [layer(files) for files in layers]
        about = {"architecture": "amd64", "os": "linux", **platform, "config": config or {},
                 "rootfs": {"type": "layers", "diff_ids": [digest(t) for t in tars]},
                 "created": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
        document = {"schemaVersion": 2, "mediaType": kind,
                    "config": {"mediaType": CONFIG, **self.blob(repo, json.dumps(about).encode())},
                    "layers": [{"mediaType": layer_type, **self.blob(repo, packed(t))} for t in tars]}
        return {**self.manifest(repo, tag, document, kind), "platform": {"architecture": "amd64", "os": "linux",
                                                                         **platform}}
