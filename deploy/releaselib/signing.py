# SPDX-License-Identifier: Apache-2.0
"""OpenPGP signatures, made with GnuPG.

A signature is dated with the commit instead of the current time. RSA and Ed25519 are deterministic, so signed files
are then reproducible too."""
import contextlib
import tempfile
from pathlib import Path
from typing import Iterator

from .commands import ReleaseError, run

# Columns of "gpg --with-colons" (GnuPG, doc/DETAILS).
TYPE, CREATED, FINGERPRINT, CAPABILITIES = 0, 5, 9, 11


class Key:
    """A secret key. Every method raises ReleaseError if gpg fails."""

    def __init__(self, selector: list[str], env: dict[str, str]) -> None:
        self._env = env
        records = self._records("--list-secret-keys", "--", *selector)
        keys = [record for record in records if record[TYPE] == "sec"]
        if len(keys) != 1:
            raise ReleaseError(f"expected one secret key, found {len(keys)}")
        if "S" not in keys[0][CAPABILITIES]:
            raise ReleaseError("the key has expired, has been revoked or is not a signing key")
        self.fingerprint = next(record[FINGERPRINT] for record in records if record[TYPE] == "fpr")
        # sqv rejects a signature that is older than the key's self-signature, which changes with the expiry date.
        records = self._records("--show-keys", "--with-sig-list", stdin=self.public())
        self._valid_from = max(int(record[CREATED]) for record in records if record[TYPE] in ("pub", "sub", "sig"))

    def _gpg(self, *args: str, stdin: bytes = b"") -> bytes:
        return run("gpg", "--batch", "--no-options", *args, stdin=stdin, env=self._env)

    def _records(self, *args: str, stdin: bytes = b"") -> list[list[str]]:
        listing = self._gpg("--with-colons", *args, stdin=stdin).decode(errors="replace")
        return [line.split(":") for line in listing.splitlines()]

    def _sign_options(self, epoch: int) -> list[str]:
        return ["--digest-algo=SHA512", f"--faked-system-time={max(epoch, self._valid_from)}!"]

    def public(self, armor: bool = False) -> bytes:
        """Returns the public key."""
        return self._gpg("--armor" if armor else "--no-armor", "--export-options=export-minimal", "--export",
                         self.fingerprint)

    def sign(self, content: bytes, epoch: int, *kind: str) -> bytes:
        """Returns a signature dated `epoch` (seconds since 1970). `kind` is an option of gpg, such as --clearsign."""
        return self._gpg("--local-user", self.fingerprint, *self._sign_options(epoch), *kind, stdin=content)

    def sign_rpm(self, package: Path, epoch: int) -> None:
        """Adds a signature to an RPM package, in place."""
        options = " ".join(["--no-options", *self._sign_options(epoch)])
        run("rpmsign", "--define", "__gpg /usr/bin/gpg", "--define", f"_gpg_name {self.fingerprint}",
            "--define", f"_gpg_sign_cmd_extra_args {options}", "--addsign", package, env=self._env)


@contextlib.contextmanager
def open_key(name: str) -> Iterator[Key]:
    """Opens a file with an exported secret key or, if there is no such file, a key in the user's keyring."""
    if not Path(name).exists():
        if "/" in name:
            raise ReleaseError(f"the key file {name} does not exist")
        yield Key([name], {})
        return
    # The agent's socket is in this directory, so its path must be short.
    with tempfile.TemporaryDirectory(prefix="swarm-gpg-", dir="/tmp") as home:
        env = {"GNUPGHOME": home}
        try:
            run("gpg", "--batch", "--quiet", "--import", stdin=Path(name).read_bytes(), env=env)
            yield Key([], env)
        finally:
            run("gpgconf", "--kill", "gpg-agent", env=env)
