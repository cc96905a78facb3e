# SPDX-License-Identifier: Apache-2.0
"""An image archive with a given configuration."""
import hashlib
import io
import json
import tarfile


def archive(path, name, config, files):
    """Writes a "docker save" archive. files maps paths to content or to "->" and a link target; empty: no layers."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as t:
        for file, content in files.items():
            info = tarfile.TarInfo(file)
            info.mode = 0o755
            if content[:2] == b"->":
                info.type, info.linkname = tarfile.SYMTYPE, content[2:].decode()
            else:
                info.size = len(content)
            t.addfile(info, io.BytesIO(content) if info.isreg() else None)
    ids = ["sha256:" + hashlib.sha256(layer.getvalue()).hexdigest()] if files else None
    parts = {"config.json": json.dumps({"architecture": "amd64", "os": "linux", "config": config,
                                        "rootfs": {"type": "layers", "diff_ids": ids}}).encode(),
             "manifest.json": json.dumps([{"Config": "config.json", "RepoTags": [name],
                                           "Layers": ["layer.tar"] if files else None}]).encode()}
    with tarfile.open(path, "w") as t:
        for file, content in {**parts, **({"layer.tar": layer.getvalue()} if files else {})}.items():
            info = tarfile.TarInfo(file)
            info.size = len(content)
            t.addfile(info, io.BytesIO(content))
