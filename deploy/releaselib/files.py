# SPDX-License-Identifier: Apache-2.0
"""Lists, writes and hashes the files of a release."""
import hashlib
from pathlib import Path


def write(path: Path, content: bytes | str, mode: int = 0o644) -> Path:
    """Writes a file, creates its directory if necessary, and returns `path`."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    path.chmod(mode)
    return path


def sha256(path: Path) -> str:
    """Returns the checksum of a file in hexadecimal."""
    return hashlib.sha256(path.read_bytes()).hexdigest()


def below(directory: Path) -> list[Path]:
    """Returns the files and symbolic links of a directory tree, sorted by path."""
    return sorted(path for path in directory.rglob("*") if path.is_symlink() or not path.is_dir())
