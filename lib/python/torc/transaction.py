# SPDX-License-Identifier: BSD-3-Clause
"""Transactions (torc/tx.h)."""
from __future__ import annotations

import contextlib
import ctypes as c
from collections.abc import Iterator

from . import _abi as abi
from ._abi import Data, Duration
from ._core import Core, Resource
from .errors import Conflict, Error


class Transaction(Resource):
    """Reads and writes that take effect at one moment or not at all.

    A `with` block commits at its end, and rolls back after an exception, as `close` does. If a key that was read has
    changed, a later read or the commit raises Conflict.
    """

    def __init__(self, core: Core, may_lock: bool) -> None:
        super().__init__(core, core.lib.torc_tx_rollback)
        self._written: set[bytes] = set()
        with core.use(waits=True) as client:
            core.check(core.lib.torc_tx_begin(client, self._handle))
            core.resources.add(self)
            if may_lock:
                core.check(core.lib.torc_tx_allow_open(self._handle, None))

    def __enter__(self) -> "Transaction":
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        with contextlib.closing(self):
            if self._handle and error is None:
                self.commit()
            elif self._handle and isinstance(error, Exception) and not isinstance(error, Error):
                self._check_reads()

    def _check_reads(self) -> None:
        """The block may have failed only because its reads were inconsistent. That is a conflict."""
        try:
            with self._use() as handle:
                self._check(self._core.lib.torc_tx_drop_writes(handle))
                self._written.clear()
                self.commit()
        except Error as error:
            if isinstance(error, Conflict):
                raise

    def _check(self, code: int) -> None:
        core = self._core
        if code == -abi.TORC_ETOOBIG:
            raise ValueError(core.lib.torc_tx_limit_text(core.lib.torc_tx_exceeded(core.handle)).decode())
        core.check(code)

    @contextlib.contextmanager
    def _writing(self, key: bytes) -> Iterator[c.c_void_p]:
        self._core.await_cancelled(key)
        with self._use() as handle:
            yield handle
        self._written.add(key)

    def get(self, key: Data) -> bytes | None:
        """Returns the value, including this transaction's own writes, or None if there is no such key."""
        core, raw = self._core, abi.encode(key)

        def start(callback: object, context: int) -> int:
            code: int = core.lib.torc_client_tx_get(self._handle, raw, len(raw), core.timeout_ns, callback, context)
            if code == -abi.TORC_ETOOBIG:
                self._check(code)
            return code

        def decode(address: int) -> bytes | None:
            result = abi.torc_result.from_address(address)
            core.expect_done(result)
            return None if result.status == abi.TORC_STATUS_NOT_FOUND else c.string_at(result.value, result.value_bytes)

        core.await_cancelled(raw)
        with self._use(waits=True):
            return core.submit(start, decode).wait()

    def put(self, key: Data, value: Data, *, ttl: Duration | None = None) -> None:
        action = abi.torc_action(verb=abi.TORC_DO_PUT, bucket=self._core.bucket, key=abi.span(key),
                                 value=abi.span(value), expiry=abi.expiry(ttl))
        with self._writing(abi.encode(key)) as handle:
            self._check(self._core.lib.torc_tx_queue(handle, action, 1))

    def delete(self, key: Data) -> None:
        raw = abi.encode(key)
        with self._writing(raw) as handle:
            self._check(self._core.lib.torc_tx_delete(handle, raw, len(raw)))

    def add(self, key: Data, number: int = 1) -> None:
        """Adds to a counter without reading it, and so without a conflict."""
        raw = abi.encode(key)
        with self._writing(raw) as handle:
            self._check(self._core.lib.torc_tx_add(handle, raw, len(raw), abi.signed(number)))

    def commit(self) -> None:
        """Ends the transaction, whether it succeeds or raises."""
        core = self._core

        def start(callback: object, context: int) -> int:
            handle, self._handle = self._handle, c.c_void_p()
            code = call._hand_over(core.lib.torc_client_tx_commit, handle, core.timeout_ns, callback, context)
            if -code in (abi.TORC_EAGAIN, abi.TORC_EINUSE):  # only then has it not been freed
                self._handle = handle
                return -abi.TORC_EAGAIN
            core.forget(self)
            return code

        def decode(address: int) -> None:
            core.expect_done(abi.torc_acted.from_address(address))

        with self._use(waits=True), contextlib.closing(self):
            for key in self._written:
                core.await_cancelled(key)
            call = core.new_call(decode, writes=self._written)
            core.cancel_if_interrupted(call, lambda: core.enqueue(call, start).wait())
