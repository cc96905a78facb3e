# SPDX-License-Identifier: Apache-2.0
"""Makes a signed release directory that any static web server can serve. See deploy/releaselib/README.md."""
import argparse
import os
import signal
import sys
import tempfile
from pathlib import Path

from .assemble import assemble
from .build import build_all
from .commands import ReleaseError
from .deb import MACHINES
from .origin import Origin
from .signing import open_key


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="release", description=__doc__)
    parser.add_argument("--url", required=True, help="the address at which the directory will be served")
    parser.add_argument("--key", required=True,
                        help="the OpenPGP signing key: a file with the secret key, or a fingerprint in your keyring")
    parser.add_argument("--out", required=True, type=Path, metavar="DIR", help="the directory to create")
    parser.add_argument("--no-library-sources", dest="library_sources", action="store_false",
                        help="omit the sources of the LGPL libraries; such a release is for your own use only")
    scope = parser.add_mutually_exclusive_group()
    scope.add_argument("--arch", choices=list(MACHINES), help="build for this architecture only")
    scope.add_argument("--from", dest="inputs", nargs="+", type=Path, metavar="FILE",
                       help="build nothing, and publish only these packages, tarballs and clients")
    return parser.parse_args()


def release(args: argparse.Namespace) -> None:
    out = args.out.resolve()
    if out.exists() and any(out.iterdir()):
        raise ReleaseError(f"{out} is not empty")
    out.parent.mkdir(parents=True, exist_ok=True)
    # The directory gets its name only when it is complete.
    with open_key(args.key) as key, tempfile.TemporaryDirectory(prefix=".release-", dir=out.parent) as temporary:
        origin = Origin(args.url, key.public())
        root = Path(temporary, "release")
        architectures = [args.arch] if args.arch else list(MACHINES)
        inputs = args.inputs or build_all(root, Path(temporary), architectures, args.library_sources)
        assemble(root, inputs, key, origin)
        root.rename(out)
        print(f"{out}: version {(out / 'VERSION').read_text().strip()}, signed with {key.fingerprint}")


if __name__ == "__main__":
    os.umask(0o022)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the copy of the secret key is removed
    signal.signal(signal.SIGHUP, signal.default_int_handler)
    try:
        release(parse_arguments())
    except (ReleaseError, OSError) as error:
        sys.exit(f"release: {error}")
    except KeyboardInterrupt:
        sys.exit("release: interrupted")
