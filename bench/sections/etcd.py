# SPDX-License-Identifier: BSD-3-Clause
"""Three members of etcd, loaded by h2load: a put is a gRPC call, which is an HTTP/2 request with a fixed body."""
import contextlib
import http.client
import json
import os
from typing import Any

from sections.rig import Figures, Servers, free_ports, installed, output

PUT = b"\x0a\x10" + b"0" * 16 + b"\x12\x40" + b"x" * 64     # PutRequest{key, value}


def status(port: int) -> Any:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=10)) as connection:
        connection.request("POST", "/v3/maintenance/status", "{}")
        return json.load(connection.getresponse())


class Etcd(Servers):
    name = "etcd"

    def start(self) -> None:
        ports = free_ports(6)
        urls = [f"http://127.0.0.1:{port}" for port in ports]
        for i in range(3):
            self.spawn(installed("etcd"), "--name", f"n{i}", "--log-level", "error",
                       "--listen-client-urls", urls[i], "--advertise-client-urls", urls[i],
                       "--listen-peer-urls", urls[3 + i], "--initial-advertise-peer-urls", urls[3 + i],
                       "--initial-cluster", ",".join(f"n{j}={urls[3 + j]}" for j in range(3)))
        self.wait("a leader", lambda: all(status(port).get("leader", "0") != "0" for port in ports[:3]))
        self.port = next(port for port in ports[:3] if status(port)["leader"] == status(port)["header"]["member_id"])
        self.name += " " + status(self.port)["version"]

    def sample(self) -> list[float]:
        """Puts that took effect, and CPU seconds of the servers and of ended clients."""
        return [int(status(self.port)["header"]["revision"]), self.cpu_s(), sum(os.times()[2:4])]

    def puts(self, clients: int, window: int, seconds: int) -> Figures:
        body, log = self.folder / "put", self.folder / "calls"
        body.write_bytes(b"\0" + len(PUT).to_bytes(4, "big") + PUT)
        log.unlink(missing_ok=True)     # of an earlier run
        before = self.sample()
        output(installed("h2load"), "-c", clients, "-m", window, "-D", seconds, "-d", body, "--log-file", log,
               "-H", "content-type: application/grpc", "-H", "te: trailers",
               f"http://127.0.0.1:{self.port}/etcdserverpb.KV/Put")
        puts, servers, client = (new - old for new, old in zip(self.sample(), before))
        took = sorted(int(line.split("\t")[2]) for line in log.read_text().splitlines())
        return {"rate": puts / seconds, "servers": servers / puts * 1e6, "cpu": (servers + client) / puts * 1e6,
                "p50": took[len(took) // 2], "p99": took[len(took) * 99 // 100]}
