# SPDX-License-Identifier: BSD-3-Clause
"""A server's network card: what Linux knows of it, and the two changes that are made to it, each with its undo."""
import json
import re
import shlex
from collections.abc import Callable

from remote import Failed, Host, command

PCI = r"(?:[0-9a-f]{4}:)?[0-9a-f]{2}:[0-9a-f]{2}\.[0-7]"
# DPDK uses a card with one of these kernel drivers as it is.
USABLE_DRIVERS = {"vfio-pci", "igb_uio", "uio_pci_generic", "mlx4_core", "mlx5_core", "mana"}
WAY_OF_SSH = 'set -- $SSH_CONNECTION; [ -n "$3" ] && { ip -o route get "$1"; ip -o address show to "$3"; }'
FACTS = r"""
[ -n "$name" ] || for path in /sys/bus/pci/devices/$pci/{,virtio*/}net/*; do [ -e "$path" ] && name=${path##*/}; done
net=/sys/class/net/${name:-/none}
if [ -z "$pci" ] && [ -e "$net/device" ]; then
    path=$(readlink -f "$net/device") && path=${path%/virtio*} && [ -e "$path/config" ] && pci=${path##*/}
fi
device=/sys/bus/pci/devices/${pci:-none}
echo "name: $name"; echo "pci: $pci"
for file in "$net"/{speed,mtu,duplex} "$device"/{numa_node,driver_override,sriov_numvfs} \
        "$device"/{current,max}_link_{width,speed}; do
    read -r value <"$file" && echo "${file##*/}: $value"
done
for file in "$net"/upper_* "$net/master"; do [ -e "$file" ] && echo "upper: yes"; done
[ -e "$device" ] && echo "present: yes"
[ -e "$device/iommu_group" ] && echo "iommu: yes"
path=$(readlink "$device/driver") && echo "bound: ${path##*/}"
[ -n "$name" ] && { ethtool -i "$name"; ethtool -a "$name"; }"""


def facts_of(text: str) -> dict[str, str]:
    """Reads lines of the form "name: value"."""
    return {name.strip(): value.strip() for name, _, value in (line.partition(":") for line in text.splitlines())}


class Card:
    def __init__(self, host: Host, name: str = "", pci: str = "") -> None:
        self.host = host
        self.facts = facts_of(host.ask(f"name={shlex.quote(name)} pci={shlex.quote(pci)}{FACTS}"))
        self.name = self.facts["name"]      # empty while the kernel has no interface for it
        self.pci = self.facts["pci"]
        self.label = " ".join(filter(None, [self.name, self.pci]))
        self.needs_binding = bool(pci) and "present" in self.facts and self.facts.get("bound") not in USABLE_DRIVERS

    def counters(self) -> dict[str, int]:
        """Errors, drops and PAUSE frames, if the kernel drives the card."""
        if not self.name:
            return {}
        name = shlex.quote(self.name)
        found = facts_of(self.host.ask(f"cd /sys/class/net/{name}/statistics && grep . *; ethtool -S {name}"))
        return {key: int(value) for key, value in found.items() if value.isdigit() and
                re.search("err|drop|discard|miss|pause|xoff|crc|exceeded|out_of_buffer", key)}

    def routes(self, family: str) -> list[str]:
        return self.host.ask(f"ip -o {family} route show table all dev {shlex.quote(self.name)}").splitlines()

    def why_needed(self) -> str:
        """Says why the server cannot do without this card for a while, or is empty."""
        if self.facts.get("sriov_numvfs", "0") != "0":
            return "it has virtual functions"
        if not self.name:
            return ""
        if "upper" in self.facts:
            return "a bond, a bridge or a VLAN uses it"
        if self.name in self.host.ask(WAY_OF_SSH).split():
            return "it carries this ssh connection"
        routes = self.routes("-4") + self.routes("-6")
        if any(route.startswith("default") and " table " not in route for route in routes):
            return "it carries the default route"
        shared = self.host.ask("ip -o route show table all | grep -E 'nexthop|nhid'")
        return "routes with next-hop objects or several paths use it" if self.name in shared.split() else ""

    def settings(self) -> str:
        """Returns a script that gives the interface its present addresses and routes again."""
        link = json.loads(self.host.run(command("ip", "-j", "address", "show", "dev", self.name)))[0]
        change = command("ip", "link", "set", "dev", self.name)
        mac = shlex.quote(link["address"])
        lines = [f"grep -q {mac} {shlex.quote(f'/sys/class/net/{self.name}/address')} || {change} address {mac}",
                 f"{change} mtu {link['mtu']:d} {'up' if 'UP' in link['flags'] else 'down'}"]
        for one in link["addr_info"]:
            is_ipv6 = one["family"] == "inet6"
            if is_ipv6 and one.get("dynamic"):
                continue    # the router announces it again
            peer = ["peer", one["address"]] if "address" in one else []
            words = [one["local"], *peer]
            words[-1] += f"/{one['prefixlen']}"
            for key in one.keys() & {"broadcast", "scope", "label", "metric"}:
                words += [key, one[key]]
            words += [flag for flag in ("noprefixroute", "nodad") if one.get(flag)]
            if one.get("dynamic"):
                words += ["valid_lft", one["valid_life_time"], "preferred_lft", one["preferred_life_time"]]
            lines.append(command("ip", "address", "replace", *words, "dev", self.name))
        for family in ("-4", "-6"):
            for route in sorted(self.routes(family), key=lambda route: " via " in route):   # gateways need the others
                if not re.search(r"proto (kernel|ra)\b", route):
                    words = re.sub(r"\b(linkdown|(rt_)?offload|(rt_)?trap|expires \S+)", "", route).split()
                    lines.append(command("ip", family, "route", "replace", *words, "dev", self.name))
        return "\n".join(lines)

    def take_down(self) -> Callable[[], object]:
        """Returns the function that brings the link up again."""
        return self.host.change(command("ip", "link", "set", "dev", self.name, "down"), self.settings())

    def bind(self) -> None:
        """Gives the card to vfio-pci until the connection ends."""
        device, driver = f"/sys/bus/pci/devices/{self.pci}", self.facts.get("bound")
        unbind = f"[ ! -e {device}/driver ] || echo {self.pci} >{device}/driver/unbind"
        override = self.facts.get("driver_override", "").replace("(null)", "")
        undo = [f"echo {shlex.quote(override)} >{device}/driver_override",
                f"[ ! -e /sys/bus/pci/drivers/vfio-pci/{self.pci} ] || {unbind}"]
        if driver:
            undo.append(f"[ -e {device}/driver ] || echo {self.pci} >/sys/bus/pci/drivers/{shlex.quote(driver)}/bind")
        if self.name:
            # Some drivers create the interface later, and udev may then give it another name.
            name = shlex.quote(self.name)
            undo += ["shopt -s nullglob",
                     "for _ in {1..100}; do udevadm settle -t 5 2>/dev/null || true; "
                     f"set -- {device}/{{,virtio*/}}net/*; [ $# = 0 ] || break; sleep 0.2; done",
                     f'[ "${{1##*/}}" = {name} ] || {{ ip link set dev "${{1##*/}}" down; '
                     f'ip link set dev "${{1##*/}}" name {name}; }}', self.settings()]
        self.host.change(f"""[ -d /sys/bus/pci/drivers/vfio-pci ] || modprobe vfio-pci
            echo vfio-pci >{device}/driver_override
            {unbind}
            echo {self.pci} >/sys/bus/pci/drivers/vfio-pci/bind""", "\n".join(undo))
        self.name = ""


def find_cards(host: Host, device: str) -> list[Card]:
    """Returns the cards of DPDK's device, which may be a bond. Without a device, the card with the host's address."""
    if device:
        if host.start(command("test", "-e", f"/sys/class/net/{device}")).wait().status == 0:
            raise Failed(f"{device} of {host.name} is the name of an interface, and DPDK needs that of a device",
                         f"Write {Card(host, name=device).pci or f'net_af_packet0,iface={device}'} instead.")
        names = re.findall(r"\biface=([^,]+)", device)
        slots = re.findall(rf"(?<![0-9a-f:]){PCI}", device.lower())
        return [Card(host, name=name) for name in names] + [Card(host, pci=f"0000:{slot}"[-12:]) for slot in slots]
    words = host.run(f"ip -o -4 address show to {host.address}").split()
    return [Card(host, name=words[1])] if words else []
