#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""client.py SEEDS: libtorc from Python. Writes 1,000 keys at once, and reads one of them."""
import ctypes as c
import sys
from typing import Any

TIMEOUT_NS = 30 * 10**9
COPIES, INTERRUPTIBLE = 1, 2  # enum torc_client_flag
DONE = 1  # enum torc_outcome


class Options(c.Structure):
    _fields_ = [("defaults", c.c_uint64 * 8), ("flags", c.c_uint64), ("reserved", c.c_uint64 * 2)]


class Result(c.Structure):
    _fields_ = [("outcome", c.c_int), ("status", c.c_int), ("version", c.c_uint64), ("value", c.c_void_p),
                ("value_bytes", c.c_uint32), ("retries", c.c_uint32), ("stale", c.c_bool)]


Callback = c.CFUNCTYPE(None, c.c_void_p, c.POINTER(Result))
torc = c.CDLL("libtorc.so.0")
BYTES: list[Any] = [c.c_char_p, c.c_size_t]
torc.torc_client_create.argtypes = [c.c_char_p, c.POINTER(Options), c.POINTER(c.c_void_p), *BYTES]
torc.torc_client_put.argtypes = [c.c_void_p, *BYTES, *BYTES, c.c_uint64, Callback, c.c_void_p]
torc.torc_get.argtypes = [c.c_void_p, *BYTES, *BYTES, c.c_uint64, c.POINTER(Result)]
torc.torc_client_poll.argtypes = [c.c_void_p, c.c_uint64]
torc.torc_strerror.restype = c.c_char_p


def check(code: int) -> None:
    if code < 0:
        sys.exit(torc.torc_strerror(code).decode())


def connect(seeds: str) -> c.c_void_p:
    """With these flags, Python may free keys and values at once, and Ctrl-C ends a poll."""
    client, error = c.c_void_p(), c.create_string_buffer(256)
    if torc.torc_client_create(seeds.encode(), Options(flags=COPIES | INTERRUPTIBLE), client, error, len(error)) != 0:
        sys.exit(error.value.decode())
    return client


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    client = connect(sys.argv[1])
    outcomes: list[int] = []
    ended = Callback(lambda _, result: outcomes.append(result.contents.outcome))
    for i in range(1000):
        key, value = b"python:%d" % i, b"%d" % (i * i)
        check(torc.torc_client_put(client, key, len(key), value, len(value), TIMEOUT_NS, ended, None))
    while torc.torc_client_pending(client) > 0:
        check(torc.torc_client_poll(client, 10**9))
    key, buffer, result = b"python:12", c.create_string_buffer(64), Result()
    check(torc.torc_get(client, key, len(key), buffer, len(buffer), TIMEOUT_NS, result))
    print(f"{outcomes.count(DONE)} written; python:12 is {buffer.raw[:result.value_bytes].decode()}")
    torc.torc_client_close(client)


if __name__ == "__main__":
    main()
