# SPDX-License-Identifier: BSD-3-Clause
"""Debian's Redis, which tests compare torc-redis with."""
from __future__ import annotations

import contextlib
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from resp import Client

PROGRAM = shutil.which("redis-check-rdb")   # of redis-tools; it is the server, if it is called so


@contextlib.contextmanager
def real_redis(*options: str) -> Iterator[int]:
    """The port of a server that accepts connections."""
    with socket.socket() as free, tempfile.TemporaryDirectory() as folder:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
        free.close()
        config = Path(folder, "redis.conf")  # a Sentinel needs one
        config.touch()
        with subprocess.Popen(["redis-server", config, "--port", str(port), "--bind", "127.0.0.1", "--save", "",
                               "--dir", folder, *options], executable=PROGRAM, stdout=subprocess.DEVNULL) as server:
            try:
                for _ in range(600):
                    with contextlib.suppress(OSError):
                        Client(port).close()
                        break
                    time.sleep(0.05)
                yield port
            finally:
                server.kill()
