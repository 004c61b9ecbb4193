# SPDX-License-Identifier: BSD-3-Clause
"""What all sections share: sizes, processes that are gone in the end, and Markdown."""
import contextlib
import dataclasses
import json
import os
import runpy
import shutil
import signal
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Self, TypeVar

ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "torc")
PATIENCE_S = 90
RUNS = 5    # behind a ratio with a spread
STOLEN_SHARE_MAX = 0.01     # of a run's time; more would decide its p99
ATTEMPTS_MAX = 4            # at a run from which more was stolen
SHIPPED = runpy.run_path(str(ROOT / "tests/lab/shipped.py"))["settings"]()     # of a new cluster of three
T = TypeVar("T")
Figures = dict[str, float]


class Failed(Exception):
    """What went wrong, as a sentence."""


@dataclasses.dataclass
class Result:
    page: str
    files: dict[str, str] = dataclasses.field(default_factory=dict)     # beside the page


@dataclasses.dataclass
class Bench:
    build: Path
    quick: bool
    product: Path | None = None     # another build, whose programs are measured with the rigs of `build`

    def program(self, name: str) -> Path:
        return (self.product or self.build) / "tools" / name

    def size(self, full: T, quick: T) -> T:
        return quick if self.quick else full

    def words(self, command: str) -> list[object]:
        """The command is written as at the top of the repository."""
        return [self.build / word[6:] if word.split("/")[0] == "build" else word for word in command.split()]

    def json(self, command: str) -> Any:
        return json.loads(output(*self.words(command)))


# ---- processes ----

def installed(name: str) -> str:
    if found := shutil.which(name, path=f"{os.environ['PATH']}:{CACHE}/valkey/bin:{CACHE}/etcd/usr/bin"):
        return found
    raise Failed(f"{name} is missing: tools/deps bench")


@contextlib.contextmanager
def running(*command: object, grace_s: float = 10, **options: Any) -> Iterator["subprocess.Popen[str]"]:
    """A command that outlives the block is interrupted first, so that it stops the servers that it started."""
    options.setdefault("cwd", ROOT)
    for stream in "stdin", "stdout", "stderr":
        options.setdefault(stream, subprocess.PIPE)
    with subprocess.Popen(list(map(str, command)), text=True, errors="replace", **options) as process:
        try:
            yield process
        finally:
            process.send_signal(signal.SIGINT)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(grace_s)
            process.kill()


def finish(process: "subprocess.Popen[str]") -> str:
    """Closes its input, and returns its output."""
    out, errors = process.communicate()
    if process.returncode != 0:
        raise Failed(f"{process.args!r} ended with {process.returncode}:\n{out[-1000:]}{(errors or '')[-1000:]}")
    return out


def output(*command: object) -> str:
    with running(*command) as process:
        return finish(process)


def free_ports(count: int, kind: int = socket.SOCK_STREAM) -> list[int]:
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.socket(type=kind)) for _ in range(count)]
        for one in sockets:
            one.bind(("127.0.0.1", 0))
        ports = [one.getsockname()[1] for one in sockets]
    return ports


class Servers:
    """Processes and their folder, which exist inside a `with` block."""
    name: str
    poll_s = 0.1
    parent = "/var/tmp"     # of the folder

    def __init__(self, bench: Bench) -> None:
        self.bench = bench
        self.pids: list[int] = []       # whose processor time counts
        self.logs: dict[subprocess.Popen[str], Path] = {}
        self.stack = contextlib.ExitStack()

    def start(self) -> None:
        raise NotImplementedError

    def __enter__(self) -> Self:
        with self.stack:
            folder = tempfile.TemporaryDirectory(prefix="torc-page-", dir=self.parent, ignore_cleanup_errors=True)
            self.folder = Path(self.stack.enter_context(folder))
            self.start()
            self.stack = self.stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def spawn(self, *command: object) -> Path:
        """Returns the server's log."""
        log = self.folder / f"{len(self.logs)}.log"
        with log.open("w") as file:
            process = self.stack.enter_context(running(*command, grace_s=0, cwd=self.folder, stdout=file, stderr=file))
        self.logs[process] = log
        self.pids.append(process.pid)
        return log

    def kill_last(self) -> None:
        process, _ = self.logs.popitem()
        self.pids.remove(process.pid)
        process.kill()
        process.wait()

    def wait(self, what: str, holds: Callable[[], object]) -> None:
        deadline, error = time.monotonic() + PATIENCE_S, ""
        while time.monotonic() < deadline:
            time.sleep(self.poll_s)
            for process, log in self.logs.items():
                if process.poll() is not None:
                    raise Failed(f"{self.name} ended before {what}:\n{log.read_text(errors='replace')[-1000:]}")
            try:
                if holds():
                    return
            except (Failed, OSError) as failure:
                error = str(failure)
        raise Failed(f"{self.name}: waited {PATIENCE_S} s for {what}. {error}")

    def cpu_s(self) -> float:
        """Of the servers, and of their children that have ended."""
        ticks = (Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15] for pid in self.pids)
        return sum(sum(map(int, own)) for own in ticks) / os.sysconf("SC_CLK_TCK")

    def resident(self) -> int:
        """Bytes of the first server."""
        return int(Path(f"/proc/{self.pids[0]}/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE")


def core_seconds(*columns: int) -> float:
    """Sums up these columns of /proc/stat, and returns the average of our cores."""
    ours = {f"cpu{core}" for core in os.sched_getaffinity(0)}
    lines = [line.split() for line in Path("/proc/stat").read_text(encoding="ascii").splitlines()]
    ticks = sum(int(line[column]) for line in lines if line[0] in ours for column in columns)
    return ticks / os.sysconf("SC_CLK_TCK") / len(ours)


def stolen_s() -> float:
    """Grows by the time for which a virtual machine's host keeps one of our cores waiting, on average."""
    return core_seconds(8)


def undisturbed(bench: Bench, run: Callable[[], T]) -> T:
    """Repeats a run during which the host stopped this machine, and returns the least disturbed one.
    That happens for some seconds after a process has freed much memory, as each run with DPDK does."""
    attempts: list[tuple[float, T]] = []
    for _ in range(bench.size(ATTEMPTS_MAX, 1)):
        begun, stolen = time.monotonic(), stolen_s()
        result = run()
        attempts.append(((stolen_s() - stolen) / (time.monotonic() - begun), result))
        if attempts[-1][0] <= STOLEN_SHARE_MAX:
            break
    return min(attempts, key=lambda attempt: attempt[0])[1]


# ---- figures ----

def medians(rounds: list[Figures]) -> Figures:
    return {name: statistics.median(one[name] for one in rounds) for name in rounds[0]}


def number(value: float) -> str:
    """Three significant digits, and at most two decimals."""
    value = float(f"{value:.3g}")
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def series(*values: float) -> str:
    return " / ".join(map(number, values))


def ratios(own: list[float], peer: list[float]) -> list[float]:
    """Run by run, so that a slow phase of the machine affects both sides of a ratio."""
    return [one / other for one, other in zip(own, peer, strict=True)]


def spread(values: list[float]) -> str:
    """The median, and in brackets the lowest and the highest value."""
    return f"{number(statistics.median(values))} ({number(min(values))} to {number(max(values))})"


def table(heads: list[str], rows: list[list[Any]], texts: int = 1) -> str:
    """The first `texts` columns are aligned left."""
    lines = ["| " + " | ".join(cell if isinstance(cell, str) else number(cell) for cell in row) + " |"
             for row in [heads, *rows]]
    return "\n".join([lines[0], "|" + "---|" * texts + "---:|" * (len(heads) - texts), *lines[1:]])


def marked(own: float, peer: float, is_worse: bool) -> str:
    """Two figures that are printed alike count as equal."""
    return f"**{number(own)}**" if is_worse and number(own) != number(peer) else number(own)


def cost_cell(own: float, peer: float) -> str:
    """A time or a size, in bold if the peer's is lower."""
    return marked(own, peer, own > peer)


def rate_cell(own: float, peer: float) -> str:
    """A rate, in bold if the peer's is higher."""
    return marked(own, peer, own < peer)


def legend(peer: str) -> str:
    return f"Bold figures are worse than {peer}'s."
