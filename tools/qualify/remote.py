# SPDX-License-Identifier: BSD-3-Clause
"""One connection to each server, with agent.sh at its other end. A server needs bash, and no Python."""
from __future__ import annotations

import argparse
import contextlib
import dataclasses
import ipaddress
import itertools
import os
import pathlib
import shlex
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator

PATIENCE_S = 180    # for a command, beyond the time that it is meant to take
SILENCE_S = 30      # after which a server restores itself
RESTORED = 0        # the number of the agent's last reply
READ_LOGS = "Read the logs in the archive, which name the cause."


class Failed(Exception):
    """What went wrong, as a sentence, and what to do about it."""

    def __init__(self, text: str, remedy: str = READ_LOGS) -> None:
        super().__init__(text)
        self.remedy = remedy


@dataclasses.dataclass(frozen=True)
class Server:
    host: str
    address: str
    device: str


def server(text: str) -> Server:
    host, address, device = (text.split("=", 2) + ["", ""])[:3]
    try:
        ipaddress.IPv4Address(address)
    except ValueError:
        raise argparse.ArgumentTypeError(f"'{text}' is not HOST=ADDRESS[=DEVICE] with an IPv4 address") from None
    if not host:
        raise argparse.ArgumentTypeError(f"'{text}' lacks the HOST, the server's name for ssh")
    return Server(host, address, device)


def command(*words: object) -> str:
    return shlex.join(map(str, words))


def wait_until(condition: Callable[[], object], seconds: float = PATIENCE_S) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.2)
    return True


@dataclasses.dataclass
class Job:
    """A script on a server."""

    host: "Host"
    number: int
    ended: threading.Event = dataclasses.field(default_factory=threading.Event)
    status: int | None = None   # stays None if the connection ends first
    output: str = ""
    errors: str = ""

    def wait(self, seconds: float = 0) -> "Job":
        if not self.ended.wait(seconds + PATIENCE_S):
            raise Failed(f"{self.host.name}: a command has not ended after {seconds + PATIENCE_S:.0f} s",
                         f"Check that {self.host.name} still runs, and read its kernel's log.")
        if self.status is None:
            raise Failed(f"{self.host.name}: no connection: {self.host.last_words or 'it has ended'}",
                         f"Check that `ssh {self.host.name}` works without a password or a question, and that "
                         "sudo needs none if you use --sudo.")
        return self

    def text(self, seconds: float = 0) -> str:
        if self.wait(seconds).status != 0:
            raise Failed(f"{self.host.name}: {self.errors or self.output or f'exit status {self.status}'}")
        return self.output

    def signal(self, name: str) -> "Job":
        return self.host.start(f"until [ ! -e {self.number}.job ] || kill -{name} -- -$(cat {self.number}.pid); do "
                               "sleep 0.01; done")


def stop_inheriting_ignored_signals() -> None:
    """Under nohup, an agent on this machine would inherit SIGHUP as ignored, and a shell cannot trap such a signal.
    A handler that does nothing protects this process just as well, and is not inherited."""
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        if signal.getsignal(number) == signal.SIG_IGN:
            signal.signal(number, lambda *_: None)


class Host:
    def __init__(self, where: Server, ssh: str, sudo: bool = False) -> None:
        self.name, self.address, self.device = where.host, where.address, where.device
        self.last_words = ""
        self.has_answered = False
        self.numbers = itertools.count(RESTORED + 1)
        self.restored = Job(self, RESTORED)
        self.jobs = {RESTORED: self.restored}
        self.is_connected = True
        self.sending = threading.Lock()
        self.errors = tempfile.TemporaryFile()
        agent = pathlib.Path(__file__).with_name("agent.sh").read_text("utf-8")
        line = 'sudo -n env "SSH_CONNECTION=$SSH_CONNECTION" ' * sudo
        line += command("bash", "-c", agent, "torc-agent", SILENCE_S)
        stop_inheriting_ignored_signals()
        # In a session of its own, so that Ctrl-C leaves the connection open for the server's last reply.
        self.process = subprocess.Popen([*shlex.split(ssh), where.host, line], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=self.errors, start_new_session=True)
        self.receiver = threading.Thread(target=self.receive, daemon=True)  # ends with the connection
        self.receiver.start()
        threading.Thread(target=self.keep_alive, daemon=True).start()

    def send(self, request: str) -> None:
        assert self.process.stdin
        with self.sending, contextlib.suppress(OSError, ValueError):    # `receive` reports the end of the connection
            self.process.stdin.write(request.encode() + b"\0")
            self.process.stdin.flush()

    def keep_alive(self) -> None:
        while not self.restored.ended.wait(1):
            self.send("")

    def fields(self) -> Iterator[str]:
        """A history of many megabytes may arrive line by line, so only the new bytes are searched and copied."""
        assert self.process.stdout
        field = bytearray()
        while data := os.read(self.process.stdout.fileno(), 1 << 16):
            *ends, rest = data.split(b"\0")
            for end in ends:
                yield (field + end).decode(errors="replace")
                field.clear()
            field += rest

    def receive(self) -> None:
        """Skips what a login script prints, and a reply that was cut off."""
        reply: list[str] = []
        for field in self.fields():
            reply = [field] if field == "torc-reply" else reply + [field]
            if len(reply) == 5 and reply[0] == "torc-reply" and reply[1].isdigit() and reply[2].isdigit():
                self.has_answered = True
                if job := self.jobs.pop(int(reply[1]), None):
                    job.status, job.output, job.errors = int(reply[2]), reply[3], reply[4]
                    job.ended.set()
        self.process.wait()
        assert self.process.stdout
        with self.errors, self.process.stdout:
            self.errors.seek(0)
            self.last_words = self.errors.read().decode(errors="replace").strip()[-500:]
        self.is_connected = False
        for job in list(self.jobs.values()):
            job.ended.set()

    def start(self, script: str) -> Job:
        job = Job(self, next(self.numbers))
        self.jobs[job.number] = job
        if not self.is_connected:
            job.ended.set()
        self.send(f"{job.number} {script}")
        return job

    def run(self, script: str) -> str:
        return self.start(script).text()

    def ask(self, script: str) -> str:
        """Returns the output, even if the script fails."""
        return self.start(script).wait().output

    def write(self, name: str, text: str) -> None:
        self.run(f"printf '%s\\n' {shlex.quote(text)} >{name}")

    def change(self, script: str, undo: str) -> Callable[[], object]:
        """Runs a script, whose `undo` must work wherever it was interrupted. The result undoes it early."""
        name = f"undo/{next(self.numbers):09}"
        self.run(f"set -e\nprintf '%s\\n' {shlex.quote(undo)} >next-undo\nmv next-undo {name}\n{script}")
        return lambda: self.run(f"bash -e {name} && rm {name}")


def restore(hosts: Iterable[Host]) -> list[Failed]:
    """Ends the connections, waits until the servers have restored themselves, and returns what went wrong."""
    hosts, failures = list(hosts), []
    for host in hosts:
        assert host.process.stdin
        with host.sending, contextlib.suppress(OSError):
            host.process.stdin.close()
    deadline = time.monotonic() + PATIENCE_S
    for host in hosts:
        host.receiver.join(max(0, deadline - time.monotonic()))
        if host.receiver.is_alive():
            host.process.kill()
        if host.restored.status:
            failures.append(Failed(f"{host.name} could not undo a change:\n{host.restored.errors.strip()}",
                                   f"Correct what the lines with # name, and run these commands on {host.name} "
                                   "yourself. Or reboot it."))
        elif host.restored.status is None and host.has_answered:
            failures.append(Failed(f"{host.name} has not confirmed that it is restored, since its connection was lost",
                                   f"A server restores itself after {SILENCE_S} s. If that fails, "
                                   f"`journalctl -t torc-qualify` on {host.name} has the commands."))
    return failures
