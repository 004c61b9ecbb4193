# SPDX-License-Identifier: BSD-3-Clause
"""The steps that measure cards and switches with probes: wire, steering and incast."""
import collections
import itertools
import re
from dataclasses import dataclass

from cluster import Json
from remote import Failed, wait_until
from results import Bars, Step, figure
from testbed import Probe, Testbed

ECHOES_A_SECOND = 2000  # of --seconds
CONTACT_S = 35
LOSS_SLOW = 0.001
MISSTEERED_FAIL = 0.01
INCAST_LOSS_FAIL = 0.5


def largest(*probes: Probe) -> int:
    return int(min(probe.port["packet_bytes"] for probe in probes)) & ~7


def unreachable(bed: Testbed, source: Probe, target: Probe) -> Failed:
    last = bed.options.port + max(node.file.workers for node in bed.nodes) - 1
    return Failed(f"{target.host.name} does not answer the packets of {source.host.name}",
                  f"Check their addresses and VLANs, and that firewalls pass UDP ports {bed.options.port} to {last}.")


def await_contact(bed: Testbed) -> None:
    """Opening a port can reset its link, after which a switch with spanning tree forwards nothing for 30 s."""
    def is_answered(source: Probe, target: Probe) -> bool:
        return not source.answer(source.send(f"echo {target.member} 64 0"))["unanswered"]
    first, *others = bed.probes
    for target in others:
        if not wait_until(lambda: is_answered(first, target), CONTACT_S):
            is_first_cut_off = target is others[0] and len(others) > 1 and is_answered(others[1], target)
            raise unreachable(bed, target, first) if is_first_cut_off else unreachable(bed, first, target)


def wire(bed: Testbed, step: Step) -> None:
    await_contact(bed)
    count = min(65535, max(200, round(bed.options.seconds * ECHOES_A_SECOND)))
    medians, lossy = {}, []
    for source, target in itertools.combinations(bed.probes, 2):
        pair, size = f"{source.host.name} and {target.host.name}", largest(source, target)
        said = source.answer(source.send(f"echo {target.member} {size} {count}"), count / 50)
        if said["unanswered"]:
            raise unreachable(bed, source, target)
        lost, median = said["sent"] - said["answered"], said["p50_ns"] / 1e3
        step.add_row("Round trips", {"between": pair, "payload bytes": size, "sent": said["sent"], "lost": lost,
                                     "p50 µs": median, "p99 µs": said["p99_ns"] / 1e3,
                                     "longest µs": said["max_ns"] / 1e3})
        if not said["answered"]:
            step.find("FAIL", f"short packets pass between {pair}, but none with {size} bytes",
                      "Raise the MTU of the switches between them, or lower net.mtu.")
            continue
        medians[pair] = median
        if lost > 0:
            lossy.append((lost / said["sent"], pair, {source.host.name, target.host.name}))
        if median > (limit := bed.round_trip_limit_us(source.machine, target.machine)):
            step.find("SLOW", f"a round trip between {pair} takes {figure(median)} µs; the limit is {figure(limit)} µs",
                      "Switch off the cards' interrupt moderation and the servers' power saving. If the distance "
                      "explains the time, raise --max-round-trip.")
    for probe in bed.probes:
        if damaged := probe.show()["damaged"]:
            step.find("FAIL", f"{probe.host.name} received {damaged} packets with changed content",
                      "The checksums did not notice that, so test the servers' memory, and exchange the card.")
    for share, pair, _ in sorted(lossy, reverse=True):
        common = " and ".join(sorted(set.intersection(*(hosts for _, _, hosts in lossy))))
        step.find("FAIL" if share > LOSS_SLOW else "SLOW", f"{share:.2%} of lone packets between {pair} were lost",
                  f"Check the cable, the transceivers and the switch port of {common or 'each server'}.")
    step.charts.append(Bars("Median round trip", "µs", medians, bed.round_trip_limit_us(*bed.machines)))
    step.conclude(f"no packet was lost, and the slowest pair's median is {figure(max(medians.values(), default=0))} µs")


@dataclass
class Flood:
    """What changed while all other servers sent to one node."""

    sent: int
    workers: list[Json]
    through_kernel: int
    counters: dict[str, dict[str, int]]     # by server; only those that have risen

    @property
    def received(self) -> int:
        return sum(worker["received"] for worker in self.workers)


def read_counters(probe: Probe) -> collections.Counter[str]:
    counters: collections.Counter[str] = collections.Counter(probe.show()["counters"])
    for card in probe.machine.cards:
        counters.update({f"{card.name} {name}": value for name, value in card.counters().items()})
    return counters


def flood(bed: Testbed, target: Probe, size: int, burst: int, seconds: float) -> Flood:
    sources = [probe for probe in bed.probes if probe is not target]
    earlier = {probe: read_counters(probe) for probe in bed.probes}
    before, sent = target.port, 0
    jobs = [source.send(f"flood {target.member} {size} {burst} {seconds * 1000:.0f}") for source in sources]
    answers = [source.answer(job, seconds) for source, job in zip(sources, jobs)]
    risen = {probe: read_counters(probe) - earlier[probe] for probe in bed.probes}
    for source, said in zip(sources, answers):
        if said["unanswered"]:
            raise unreachable(bed, source, target)
        sent += said["sent"] - risen[source]["tx_dropped"]
    workers = [{key: new[key] - old[key] for key in ("received", "misdirected")}
               for old, new in zip(before["workers"], target.port["workers"])]
    return Flood(sent, workers, target.port["through_kernel"] - before["through_kernel"],
                 {probe.host.name: dict(counters) for probe, counters in risen.items()})


def steering_remedy(probe: Probe) -> str:
    name, queues, file = probe.host.name, probe.port["queues"], probe.machine.file
    if queues < file.workers:
        return f"Give each worker of {name} a queue (net.queues, `ethtool -L`), or lower its workers to {queues}."
    if file.driver == "xdp":
        return (f"Run `ethtool -K {probe.machine.cards[0].name} ntuple on` on {name}. If it is on, the card ignores "
                "its flow rules: switch it off.")
    return f"The card of {name} does not steer by UDP port. Update its firmware, or use one worker or another card."


def steering(bed: Testbed, step: Step) -> None:
    await_contact(bed)
    shares = {}
    for target in bed.probes[:len(bed.nodes)]:
        name, result = target.host.name, flood(bed, target, 64, 16, bed.options.seconds / 10)
        for i, worker in enumerate(result.workers):
            step.add_row("Workers", {"server": name, "worker": i, "received": worker["received"],
                                     "on another worker's queue": worker["misdirected"]})
        wrong, number = max((one["misdirected"] / max(1, one["received"]), i) for i, one in enumerate(result.workers))
        kernel = min(1, result.through_kernel / max(1, result.received))
        shares[name] = 100 * max(wrong, kernel)
        if wrong > MISSTEERED_FAIL:
            step.find("FAIL", f"{wrong:.0%} of the packets for worker {number} of {name} arrive at another worker",
                      steering_remedy(target))
        if kernel > MISSTEERED_FAIL:
            step.find("FAIL", f"{kernel:.0%} of the packets for {name} go through the kernel", steering_remedy(target))
    if any(shares.values()):
        step.charts.append(Bars("Packets that miss their worker", "%", shares, 100 * MISSTEERED_FAIL))
    if all(node.file.workers == 1 for node in bed.nodes):
        step.conclude("each node has only one worker, so its card need not steer; try more with --workers")
    step.conclude(f"{figure(100 - max(shares.values()))}% of the packets arrive directly at their worker")


def judge_incast(step: Step, name: str, result: Flood) -> None:
    def risen(pattern: str) -> int:
        return max((count for key, count in result.counters[name].items() if re.search(pattern, key)), default=0)
    lost = result.sent - result.received
    if errors := risen("crc|bad_checksum|rx_frame_errors|^card rx_errors"):
        step.find("FAIL", f"the card of {name} received {errors} damaged frames",
                  f"Exchange the cable or the transceivers of {name}.")
    if lost > LOSS_SLOW * result.sent:
        if risen("allowance"):
            remedy = f"The cloud limits the traffic of {name}. Choose a larger instance."
        elif risen("rx_missed|discard|out_of_buffer") > lost / 2:
            remedy = f"{name} dropped them itself. Check its card's PCIe slot, and enlarge its receive rings."
        else:
            remedy = f"They were lost on the way. Give the switch port of {name} more buffer, and enable ECN on it."
        step.find("FAIL" if lost > INCAST_LOSS_FAIL * result.sent else "SLOW",
                  f"{lost / result.sent:.1%} of the packets for {name} were lost", remedy)
    for server, counters in result.counters.items():
        if any(re.search("pause|xoff", key) for key in counters):
            step.find("SLOW", f"PAUSE frames stopped the link of {server} while all sent to {name}",
                      "PAUSE also holds up heartbeats. Switch off flow control on the switch, and enable ECN.")


def incast(bed: Testbed, step: Step) -> None:
    await_contact(bed)
    rates, size, seconds = {}, largest(*bed.probes), bed.options.seconds
    for target in bed.probes[:len(bed.nodes)]:
        # Like nodes, the senders together stay within the receiver's buffers. So a slow receiver loses nothing.
        burst = max(1, min(256, target.port["receive_packets"] // (2 * len(bed.probes))))
        name, result = target.host.name, flood(bed, target, size, burst, seconds)
        rates[name] = result.received * size * 8 / seconds / 1e9
        step.add_row("Packets", {"to": name, "in a burst": burst, "sent": result.sent, "received": result.received,
                                 "lost": max(0, result.sent - result.received), "Gbit/s": rates[name]})
        for server, counters in result.counters.items():
            for key, count in counters.items():
                step.add_row("Errors, drops and PAUSE frames",
                             {"while all sent to": name, "server": server, "counter": key, "increase": count})
        judge_incast(step, name, result)
    step.charts.append(Bars("Payload received from all other servers", "Gbit/s", rates))
    step.conclude(f"each node received at least {figure(min(rates.values()))} Gbit/s, and lost at most {LOSS_SLOW:.1%}")
