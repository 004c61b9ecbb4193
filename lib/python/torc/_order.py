# SPDX-License-Identifier: BSD-3-Clause
"""A cancelled write takes effect before the later calls on its keys, or never.

A program cancels a write by cancelling its task, or by an exception that ends its wait. libtorc ends that write at
once if it is certain never to take effect (rule S7), and otherwise keeps sending it until its timeout. Later calls on
its keys are held back here until it has ended.

If it ends as unknown, a copy may still be on its way, and its keys are *in doubt*. libtorc lets no such copy follow a
later write (rule S6), but one could follow a read. So a read of such a key first sends a *fence*: a compare-and-set
that cannot succeed. If many keys are in doubt, the oldest ones get their fence without a read, to free their memory.
"""
from __future__ import annotations

import contextlib
import itertools
import math
import os
import time
from collections import Counter, OrderedDict
from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, Any, NamedTuple

from . import _abi as abi
from .errors import Error, Refused, UnknownOutcome

if TYPE_CHECKING:
    from ._core import Core, Pending

NO_VERSION = 2**64 - 1  # which no key ever has
DOUBTS_KEPT = 256  # keys
SWEEP_FENCES = 32  # in flight at a time, for the keys beyond those
# Refusals of a fence that come from an entry of the log, or that the cancelled write would meet as well.
FINAL = ("MISMATCH", "FULL", "WRONG_TYPE", "FORBIDDEN", "NO_SERVICE")
# The outcome of a write with such a status is unknown, but it cannot take effect any more.
OVER = ("UNKNOWN_SESSION", "TOO_OLD")


class Held(NamedTuple):
    start: Callable[[], int]  # returns libtorc's code
    fences: dict[bytes, Pending[None]]


def send_fence(core: Core, key: bytes, timeout_ns: int) -> Pending[None] | None:
    """Returns None if libtorc's queue is full."""
    def decode(address: int) -> None:
        result = abi.torc_called.from_address(address).result
        if result.outcome != abi.TORC_REFUSED or core.status_name(result.status) not in FINAL:
            core.expect_done(result)

    fence = core.new_call(decode, writes=[key])
    request = abi.torc_call(operation=abi.TORC_OPERATION_CAS, bucket=core.bucket, key=key, key_bytes=len(key),
                            argument=NO_VERSION, timeout_ns=timeout_ns)
    code = core.start(fence, lambda *ending: core.lib.torc_client_call(core.handle, request, *ending))
    if code == -abi.TORC_EAGAIN:
        return None
    core.check(code)
    return fence


class Order:
    """The cancelled writes of one client, and the calls that wait for them."""

    def __init__(self) -> None:
        self._earlier: dict[int, Pending[Any]] = {}  # writes that libtorc is still sending, by their context
        self._busy: Counter[bytes] = Counter()  # their keys
        self._in_doubt: OrderedDict[bytes, float] = OrderedDict()  # since when
        self._held: dict[Pending[Any], Held] = {}
        self._sweep: list[Pending[None]] = []  # the last fences that no read has asked for
        self._swept = -math.inf  # when they were sent

    def keys(self, prefix: bytes) -> set[bytes]:
        """Returns the keys with that prefix whose reads have to wait."""
        return {key for key in (*self._busy, *self._in_doubt) if key.startswith(prefix)}

    def affects(self, keys: Collection[bytes]) -> bool:
        return bool(self._busy or self._in_doubt) and any(key in self._busy or key in self._in_doubt for key in keys)

    def wake_in(self) -> float:
        return max(0.0, min(call._deadline for call in self._held) - time.monotonic()) if self._held else math.inf

    def put_first(self, write: Pending[Any]) -> None:
        """Makes later calls on the keys of this write wait until libtorc has ended it."""
        if write._context not in self._earlier:
            self._earlier[write._context] = write
            self._busy.update(write._keys)

    def cancel(self, core: Core, call: Pending[Any]) -> None:
        if not call._is_handed_over():
            if call._is_write or call in self._held:
                self._refuse(core, call, Refused("the call was cancelled before it was sent", "STOPPED"))
        elif call._is_write and not call._is_cancelled:
            self.put_first(call)
            self._earlier[call._context] = call  # also if it settles a write that is there already
            core.cancel(call)

    def note_decided(self, write: Pending[Any]) -> None:
        """Call it for a write that the log has answered. No write that had ended before it began can follow."""
        for key in write._keys:
            if self._in_doubt.get(key, math.inf) < write._begun:
                del self._in_doubt[key]

    def hold(self, core: Core, call: Pending[Any], start: Callable[[], int]) -> None:
        core.calls[call._context] = call
        self._held[call] = Held(start, {})
        self._note_ends(core)
        self._advance(core, call)

    def step(self, core: Core) -> int:
        """Call it after each poll. Returns how many held calls have ended."""
        if len(self._in_doubt) > DOUBTS_KEPT:
            self._fence_oldest(core)
        if not self._earlier and not self._held:
            return 0
        process = os.getpid()
        self._note_ends(core)
        held = list(self._held)
        for call in held:
            if call._process == process:
                self._advance(core, call)
            else:
                del self._held[call]
        return sum(call.done for call in held)

    def _note_ends(self, core: Core) -> None:
        process = os.getpid()
        for context, write in list(self._earlier.items()):
            if context not in core.calls or write._process != process:
                self._note_end(write)

    def _note_end(self, write: Pending[Any]) -> None:
        error = write._error
        may_follow = not write.done or (isinstance(error, UnknownOutcome) and error.status not in OVER)
        for key in write._keys:
            if may_follow and write._is_cancelled:
                self._in_doubt[key] = time.monotonic()
            self._busy[key] -= 1
            if self._busy[key] <= 0:
                del self._busy[key]
        del self._earlier[write._context]

    def _refuse(self, core: Core, call: Pending[Any], error: Exception) -> None:
        if held := self._held.pop(call, None):
            for fence in held.fences.values():
                core.cancel(fence)
        if core.calls.pop(call._context, None):
            core.fail(call, error)

    def _advance(self, core: Core, call: Pending[Any]) -> None:
        """Starts a held call if its turn has come, or refuses it if its time is over."""
        if call._is_handed_over():  # an exception came right after its start
            del self._held[call]
            return
        held = self._held[call]
        if call._gets_more_time and call._restart:
            call._gets_more_time, call._deadline = False, time.monotonic() + core.timeout
            held.fences.clear()
        try:
            for fence in held.fences.values():
                if isinstance(fence._error, Error):
                    raise Refused(f"a cancelled write is still undecided: {fence._error}", fence._error.status)
            if time.monotonic() >= call._deadline:
                cause = core.describe(abi.TORC_STATUS_TIMED_OUT)
                raise Refused(f"a cancelled write is still undecided: {cause}", "TIMED_OUT")
            if any(key in self._busy for key in call._keys) or not (call._is_write or self._fence(core, call)):
                return
            if (code := held.start()) != -abi.TORC_EAGAIN:
                core.check(code)
                del self._held[call]
        except (Refused, ValueError, MemoryError) as error:
            self._refuse(core, call, error)

    def _fence(self, core: Core, read: Pending[Any]) -> bool:
        """Sends the fences that a held read still needs. True if all have been answered."""
        fences = self._held[read].fences
        for key in read._keys:
            if key in self._in_doubt and key not in fences:
                if (fence := send_fence(core, key, read._remaining_ns())) is None:
                    return False
                fences[key] = fence
        return all(fence.done for fence in fences.values())

    def _fence_oldest(self, core: Core) -> None:
        """Sends at most one batch for each answer to the program's own calls, so an outage causes no more traffic."""
        process = os.getpid()
        is_sweeping = any(fence._context in core.calls and fence._process == process for fence in self._sweep)
        if is_sweeping or core.answered <= self._swept:
            return
        self._sweep, self._swept = [], time.monotonic()
        for key in list(itertools.islice(self._in_doubt, SWEEP_FENCES)):
            self._in_doubt.move_to_end(key)  # its partition may stay unavailable
            with contextlib.suppress(Refused, ValueError, MemoryError):
                if fence := send_fence(core, key, core.timeout_ns):
                    self._sweep.append(fence)
