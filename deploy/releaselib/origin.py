# SPDX-License-Identifier: Apache-2.0
"""Writes the base URL and the public key of a release into the install script, the client and its formula."""
import base64
import re

from .commands import ReleaseError

# The client reserves an array with this content, so that it needs no new build for another URL or key.
CLIENT_PLACEHOLDER = b"@SWARM_RELEASE@".ljust(16384, b"\0")
# Excludes credentials, queries, and the characters that are special between a shell's double quotes.
BASE_URL = re.compile(r"https?://([\w.-]+|\[[0-9a-fA-F:.]+\])(:\d+)?(/[\w.~%+/-]*)?", re.ASCII)


class Origin:
    """Where a release is served and who signs it. Raises ReleaseError if the URL or the key cannot be embedded."""

    def __init__(self, url: str, public_key: bytes) -> None:
        if not BASE_URL.fullmatch(url):
            raise ReleaseError(f"invalid base URL {url!r}: expected http[s]://HOST[:PORT][/PATH]")
        self.url = url.rstrip("/")
        self._key = base64.b64encode(public_key).decode()
        self._client_text = f"{self.url}\n{self._key}\n".encode()
        if len(self._client_text) >= len(CLIENT_PLACEHOLDER):
            raise ReleaseError("the public key is too large for the client: use one with fewer subkeys and user IDs")

    def fill_script(self, script: str) -> str:
        """Returns the text of deploy/install with its two variables set."""
        for name, value in (("RELEASE_URL", self.url), ("RELEASE_KEY", self._key)):
            script, count = re.subn(f'^{name}=""', f'{name}="{value}"', script, flags=re.MULTILINE)
            if count != 1:
                raise ReleaseError(f'the install script must have one line {name}=""')
        return script

    def fill_formula(self, formula: str, version: str, sha256: str) -> str:
        """Returns the Homebrew formula for the source archive with this version and checksum."""
        for name, value in (("URL", self.url), ("KEY", self._key), ("VERSION", version), ("SHA256", sha256)):
            formula = formula.replace(f"@{name}@", value)
        return formula

    def fill_client(self, program: bytes) -> bytes:
        """Returns the client's executable with its placeholder replaced."""
        if program.count(CLIENT_PLACEHOLDER) != 1:
            raise ReleaseError("the client has no placeholder for the URL and the key: use one as it was built")
        return program.replace(CLIENT_PLACEHOLDER, self._client_text.ljust(len(CLIENT_PLACEHOLDER), b"\0"))
