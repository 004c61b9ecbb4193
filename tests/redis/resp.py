# SPDX-License-Identifier: BSD-3-Clause
"""A client of the Redis protocol that does nothing by itself: it repeats no command, and shows each
answer as it came."""
from __future__ import annotations

import socket
import ssl
from typing import Any


class Refused(Exception):
    """An error that the server answered."""


class Client:
    """One connection. Values are bytes; errors in answers are instances of Refused."""

    def __init__(self, port: int, timeout: float = 10, context: ssl.SSLContext | None = None) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if context:
            self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.file = self.socket.makefile("rb")

    def close(self) -> None:
        self.file.close()
        self.socket.close()

    def send(self, *words: Any) -> None:
        parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        self.socket.sendall(b"*%d\r\n" % len(parts) +
                            b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts))

    def read(self) -> Any:
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise EOFError("the server closed the connection")
        kind, rest = line[:1], line[1:-2]
        if kind == b"+":
            return rest.decode()
        if kind == b"-":
            return Refused(rest.decode())
        if kind == b":":
            return int(rest)
        if kind == b"_" or rest == b"-1":
            return None
        if kind in b"$=":
            return self.file.read(int(rest) + 2)[:-2]
        if kind == b"%":
            return {self.read(): self.read() for _ in range(int(rest))}
        if kind in b"*~>":
            return [self.read() for _ in range(int(rest))]
        raise ValueError(f"an answer begins with {line!r}")

    def call(self, *words: Any) -> Any:
        """The answer; an error is raised."""
        self.send(*words)
        answer = self.read()
        if isinstance(answer, Refused):
            raise answer
        return answer
