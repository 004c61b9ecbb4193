# SPDX-License-Identifier: BSD-3-Clause
"""The stores that bench-drive loads, as processes on this machine."""
import json
import os
import socket
from pathlib import Path
from typing import Any

from sections.rig import PATIENCE_S, ROOT, Bench, Failed, Figures, Servers, free_ports, installed, output

PIPELINED: dict[str, Any] = {"clients": 50, "window": 16, "together": 1}


def checked(said: str) -> Figures:
    figures: Figures = json.loads(said)
    if figures["failed"]:
        raise Failed(f"calls failed: {said}")
    return figures


class Store(Servers):
    target: dict[str, object]   # arguments of bench-drive

    def command(self, **load: object) -> list[object]:
        words = self.target | load | {"servers": ",".join(map(str, self.pids))}
        return [self.bench.build / "bench/bench-drive", *(f"{name}={value}" for name, value in words.items())]

    def drive(self, **load: object) -> Figures:
        return checked(output(*self.command(**load)))

    def fill(self, keys: int, **load: object) -> Figures:
        return self.drive(keys=keys, calls=keys, draw="turn", clients=4, window=256, **load)


class Torc(Store):
    name = "torc, sockets"

    def __init__(self, bench: Bench, mib: int = 256, nodes: int = 3, partitions: int = 64, disk: bool = False,
                 spare_partitions: int = 0, limit: str = "kv") -> None:
        super().__init__(bench)
        self.nodes, self.partitions = nodes, partitions
        self.memory = {limit: f"{mib}MiB", "partitions": spare_partitions}
        self.cluster = {"name": "page", "partitions": partitions, "replicas": nodes, "lease": "1s",
                        "durability": "disk" if disk else "memory"}
        self.addresses = [f"127.0.0.1:{port}" for port in free_ports(nodes + 1, socket.SOCK_DGRAM)]
        self.seed = ",".join(self.addresses[:nodes])
        self.target = {"seed": self.seed}

    def start_node(self, node: int, *prefix: object, **more: object) -> Path:
        members = [{"id": i + 1, "name": f"n{i + 1}", "address": address}
                   for i, address in enumerate(self.addresses[:max(node, self.nodes)])]
        file = self.folder / f"n{node}.yaml"
        file.write_text(json.dumps({"node": node, "data_dir": f"{self.folder}/d{node}", "memory": self.memory,
                                    "cluster": {**self.cluster, "members": members}, **more}))
        return self.spawn(*prefix, self.bench.build / "tools/torcd", "--config", file)

    def start(self) -> None:
        for node in range(1, self.nodes + 1):
            self.start_node(node)
        self.wait("its chains", lambda: self.ask("status").get("chains.full") == self.partitions)

    def torc(self, *words: object) -> str:
        return output(self.bench.build / "tools/torc", *words, "--seed", self.seed, "--timeout", PATIENCE_S)

    def ask(self, *words: object) -> Any:
        """With the lowest priority, so that it hardly delays the calls that are measured."""
        return json.loads(output("nice", "-n", self.bench.size(19, 0), self.bench.build / "tools/torc", *words,
                                 "--json", "--seed", self.seed))


class Bypass(Torc):
    """Nodes and client have memif ports, which bench-switch joins. The client polls, so it has the first core."""
    name = "torc, DPDK"
    SUBNET = "10.77.0"      # exists only in the switch

    def port(self, host: int, role: str) -> str:
        return (f"net_memif{host},role={role},id={host},socket={self.folder}/memif,socket-abstract=no,"
                f"mac=02:00:00:00:{int(role == 'server'):02}:{host:02}")

    def start(self) -> None:
        cores = ",".join(map(str, sorted(os.sched_getaffinity(0))[1:] or os.sched_getaffinity(0)))
        hosts = range(1, self.nodes + 2)
        self.addresses = [f"{self.SUBNET}.{host}" for host in hosts]
        self.target = {"seed": self.addresses[0], "device": self.port(hosts[-1], "client"),
                       "address": f"{self.addresses[-1]}/24"}
        switch = self.spawn(self.bench.build / "bench/bench-switch", "--lcores", f"0@({cores})", "--no-huge",
                            "--no-shconf", "--no-pci", "--no-telemetry", "-m", 64, f"--file-prefix=torc-{os.getpid()}",
                            *(f"--vdev={self.port(host, 'server')}" for host in hosts))
        self.pids.clear()   # it stands in for cards and cables
        self.wait("its switch", lambda: "ready" in switch.read_text())
        logs = [self.start_node(node, "taskset", "-c", cores,
                                net={"driver": "dpdk", "dpdk": {"device": self.port(node, "client")}})
                for node in hosts[:-1]]
        self.wait("its nodes", lambda: all("serving" in log.read_text() for log in logs))

    def command(self, **load: Any) -> list[object]:
        """A port has one client, which gets the windows of all."""
        load |= {"clients": 1, "window": load["clients"] * load["window"], "together": 0}
        return ["taskset", "-c", min(os.sched_getaffinity(0)), *super().command(**load)]


class Resp(Store):
    ports: list[int]

    def call(self, command: str, server: int = 0) -> str:
        """For replies that are no array."""
        with socket.create_connection(("127.0.0.1", self.ports[server]), PATIENCE_S) as connection, \
                connection.makefile("rb") as replies:
            connection.sendall(f"{command}\r\n".encode())
            line = replies.readline().decode().strip()
            if line[:1] in ("", "-"):
                raise Failed(f"{self.name}: {command[:40]}: {line}")
            return replies.read(max(0, int(line[1:]))).decode() if line[0] == "$" else line[1:]

    def info(self, section: str, server: int = 0) -> dict[str, str]:
        return dict(line.split(":", 1) for line in self.call(f"INFO {section}", server).splitlines() if ":" in line)


class Proxy(Resp):
    name = "torc-redis"

    def __init__(self, nodes: Torc) -> None:
        super().__init__(nodes.bench)
        self.nodes = nodes

    def start(self) -> None:
        self.ports = free_ports(1)
        self.target = {"port": self.ports[0]}
        self.spawn(self.bench.build / "tools/torc-redis", "--port", self.ports[0], "--seed", self.nodes.seed,
                   "--config", ROOT / "debian/redis.yaml")
        self.pids += self.nodes.pids
        self.wait("its first reply", lambda: self.call("DEL none"))


class Valkey(Resp):
    """A primary and its replicas. A write is answered when it is as safe as one of torc."""
    name = "Valkey"
    options: tuple[object, ...] = ()

    def __init__(self, bench: Bench, nodes: int = 3, disk: bool = False) -> None:
        super().__init__(bench)
        self.nodes, self.disk = nodes, disk
        self.ports = []

    def start_server(self) -> None:
        self.ports += free_ports(1)
        folder = self.folder / str(len(self.ports))
        folder.mkdir(exist_ok=True)
        self.spawn(installed("valkey-server"), "--bind", "127.0.0.1", "--port", self.ports[-1], "--dir", folder,
                   "--save", "", "--appendonly", "yes" if self.disk else "no", "--appendfsync", "always",
                   "--auto-aof-rewrite-percentage", 0, "--repl-diskless-sync-delay", 0,
                   "--client-output-buffer-limit", "replica", 0, 0, 0, *self.options)
        self.wait("its first reply", lambda: self.call("PING", -1))

    def replicate(self) -> None:
        """Makes the last server a replica, and waits until it has the data."""
        self.call(f"REPLICAOF 127.0.0.1 {self.ports[0]}", -1)
        self.wait("a replica", lambda: self.info("replication", -1)["master_link_status"] == "up")

    def start(self) -> None:
        self.start_server()
        self.name += " " + self.info("server")["valkey_version"]
        self.target = {"port": self.ports[0]}
        for replicas in range(1, self.nodes):
            self.start_server()
            self.replicate()
            self.target["confirm"] = f"WAITAOF 1 {replicas} 0" if self.disk else f"WAIT {replicas} 0"
