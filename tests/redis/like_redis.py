# SPDX-License-Identifier: BSD-3-Clause
"""The same random commands go to Redis and to torc-redis: alone, in a MULTI and in a script, in both protocols,
also on keys of other types and with wrong words. Replies must be the same, errors included, and so must the data.
The functions `normal` and `is_comparable` hold every exception. torc-redis words its errors as Redis 7.0 does, and
writes scores as later versions do. Of the others, only an error's first word and a score's value are compared."""
from __future__ import annotations

import collections
import contextlib
import random
import re
import time
from typing import Any

from like_redis_shapes import ALL_KEYS, DATA, DIALOGUES, HUGE, KEYS, LARGE, SERVER, START, WORDS, shapes
from resp import Client

Command = list[bytes]
Reply = tuple[str, Any]     # the protocol's character for the type, and bytes, a list of replies, or None
PATIENCE_S = 60
LUA_WORDS_MAX = 7000        # that unpack takes
SCRIPT = b"""local replies, i = {}, 1
while i <= #ARGV do
    replies[#replies + 1] = redis.pcall(unpack(ARGV, i + 1, i + ARGV[i]))
    i = i + ARGV[i] + 1
end
return replies"""
DUMPS = {b"string": "GET K", b"hash": "HGETALL K", b"list": "LRANGE K 0 -1", b"set": "SMEMBERS K",
         b"zset": "ZRANGE K 0 -1 WITHSCORES", b"stream": "XINFO STREAM K FULL COUNT 0", b"none": "EXISTS K"}
# Errors that say the same in other words.
OTHER_WORDS = re.compile(rb"ERR (string exceeds maximum allowed size|the value would have|The \$ ID is meaningless|"
                         rb"The XGROUP subcommand requires the key to exist).*")
# Redis 7.0 gives this wrong reason for "XADD key 7-*" behind the last id of that millisecond.
WRONG_REASON = {b"ERR Elements are too large to be stored":
                b"ERR The ID specified in XADD is equal or smaller than the target stream top item"}
OUT_OF_TIME = re.compile(rb"TRYAGAIN|ERR .*until its timeout")
UNORDERED = set(b"HKEYS HVALS KEYS SDIFF SINTER SMEMBERS SPOP SUNION".split())
RANDOM = set(b"HRANDFIELD SRANDMEMBER ZRANDMEMBER".split())
# They may stand only at the end of a MULTI.
LISTINGS = set(b"DBSIZE KEYS RANDOMKEY SCAN".split())
# They describe the server, so only the type of the reply is compared.
OWN = set(b"CLUSTER COMMAND CONFIG INFO RANDOMKEY SLOWLOG TIME WAIT".split())
# What a clock may add to a reply while the test is stalled.
SLACK = {b"TTL": 30, b"EXPIRETIME": 30, b"PTTL": 30000, b"PEXPIRETIME": 30000}
TIMEOUT_AT = {b"BLPOP": -1, b"BRPOP": -1, b"BLMOVE": -1, b"BRPOPLPUSH": -1, b"BZPOPMIN": -1, b"BZPOPMAX": -1,
              b"BLMPOP": 1, b"BZMPOP": 1}
# Of XINFO: they describe how Redis stores a stream, are its estimates, or are times.
OWN_FIELDS = set(b"radix-tree-keys radix-tree-nodes entries-read lag idle inactive seen-time active-time".split())
SUBCOMMAND_WORDS = {b"STREAM": range(3, 9), b"GROUPS": [3], b"CONSUMERS": [4], b"CREATE": range(5, 9),
                    b"SETID": range(5, 9), b"DESTROY": [4], b"CREATECONSUMER": [5], b"DELCONSUMER": [5]}
LONG_AGO_MS = 500000


class Differs(Exception):
    """The servers disagree."""


class Exact(Client):
    """Keeps the type of each reply."""

    def read(self) -> Reply:
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise EOFError("the server closed the connection")
        kind, rest = line[:1].decode(), line[1:-2]
        if kind in "$=*%~>" and rest == b"-1":
            return kind, None
        if kind in "$=":
            return kind, self.file.read(int(rest) + 2)[:-2]
        if kind in "*%~>":
            return kind, [self.read() for _ in range(int(rest) * (2 if kind == "%" else 1))]
        return kind, rest

    def call(self, *words: Any) -> Reply:
        self.send(*words)
        return self.read()


# ---- commands ----

def draw(shape: str, dice: random.Random, slips: float = 0) -> Command:
    """`slips` is the chance of a wrong word, and that of each key to be of any type."""
    words = []
    for part in shape.split():
        if part[0] == "?" and dice.random() < 0.5:
            continue
        if part[0] in "?(":
            part = dice.choice(part.strip("?()").split(","))
        for word in re.split(r"(?<=.)\+", part):
            word = "A" if word in KEYS and dice.random() < slips else word
            words.append(dice.choice(WORDS[word]) if word in WORDS else word)
    if dice.random() < slips:
        at = dice.randrange(1, len(words) + 1)
        words[at:at + dice.randrange(2)] = dice.choice([[], [], ["x"], ["BAD"]])
        words = [word or "x" for word in words]     # any of them may be a key now, and torc has no empty one
    return [word.encode("latin-1") for word in words]


def spell(shape: str) -> Command:
    """A command of LARGE."""
    head, *rest = re.split(r" (\d+)\* ", shape)
    times = int(rest[0]) if rest else 0
    words = head.split() + [word.replace("#", str(i)) for i in range(times) for word in rest[1].split()]
    return [word.replace("@", "." * 700).encode() for word in words]


def is_comparable(command: Command, mode: str) -> bool:
    name = command[0]
    if name in TIMEOUT_AT and mode == "alone" and len(command) > 2:     # it must not wait long
        return not re.fullmatch(rb"[0-9]+", command[TIMEOUT_AT[name]])
    if name in (b"XREAD", b"XREADGROUP") and b"BLOCK" in command:
        return mode != "script" and command[command.index(b"BLOCK") + 1] != b"0"
    if name in (b"XINFO", b"XGROUP") and mode != "alone":    # Redis refuses a wrong subcommand before it runs
        return len(command) > 2 and len(command) in SUBCOMMAND_WORDS.get(command[1], ())
    if name == b"SPOP" and mode != "alone":     # the sets would differ afterwards
        return len(command) > 2 and command[2] not in (b"1", b"2", b"3")
    if name in (b"ZRANK", b"ZREVRANK"):         # WITHSCORE is of Redis 7.2
        return len(command) != 4
    if name in (b"DELEX", b"DELIFEQ"):          # see for_redis
        return len(command) == (2 if name == b"DELEX" else 3)
    return True


def for_redis(command: Command) -> Command:
    """Commands of later versions of Redis, or of its cluster mode."""
    if command[0] == b"DELIFEQ":
        return [b"EVAL", b"local v = redis.pcall('GET', KEYS[1]) if type(v) == 'table' then return v end "
                         b"return v == ARGV[1] and redis.call('DEL', KEYS[1]) or 0", b"1", *command[1:]]
    if command[0] in (b"READONLY", b"READWRITE"):   # they answer OK, as in a cluster of Redis
        return [b"UNWATCH"]
    return [b"DEL", *command[1:]] if command[0] == b"DELEX" else command


# ---- replies ----

def pairs(replies: list[Reply]) -> list[tuple[Reply, Reply]]:
    return list(zip(replies[::2], replies[1::2]))


def scores(reply: Reply, is_old: bool) -> Reply:
    """torc has no score -0. Redis 7.0 writes 17 digits."""
    kind, value = reply
    if isinstance(value, list):
        return kind, [scores(one, is_old) for one in value]
    if is_old and kind in "$," and re.fullmatch(rb"-?[0-9][0-9.e+-]*", value or b""):
        with contextlib.suppress(ValueError):
            value = b"%.17g" % float(value)
    return kind, b"0" if value == b"-0" else value


def described(reply: Reply, counts: bool, is_old: bool) -> Any:
    """A reply of XINFO without times. `counts`: torc has counted all entries that the stream has lost.
    Redis 7.0 creates a consumer only when that gets an entry."""
    kind, value = reply
    if not value or value[0][0] in "*%":
        rows = [described(one, counts, is_old) for one in value]
        return kind, [row for row in rows if not is_old or b"last-delivered-id" in row[1] or
                      row[1][b"pending"] not in ((":", b"0"), [])]
    fields = {name: one for (_, name), one in pairs(value)
              if name not in OWN_FIELDS and (counts or name not in (b"entries-added", b"max-deleted-entry-id"))}
    for name, one in fields.items():
        if name == b"pending" and one[0] == "*":
            fields[name] = [row[:-2] + row[-1:] for _, row in one[1]]
        elif name in (b"groups", b"consumers") and one[0] == "*":
            fields[name] = described(one, counts, is_old)
        elif name == b"consumers" and is_old:
            fields[name] = None
    return kind, fields, list(fields)


def normal(command: Command, reply: Reply, is_old: bool) -> Any:
    """What is compared of a reply. `is_old`: Redis has version 7.0."""
    name = command[0]
    kind, value = scores(reply, is_old) if b"Z" in name[:2] else reply
    if name in OWN:
        return kind
    if kind == "-":
        return kind, OTHER_WORDS.sub(b"too long", WRONG_REASON.get(value, value)) if is_old else value.split()[0]
    if value is None or kind == "_":
        return kind, value
    if name in RANDOM or (name == b"XADD" and b"*" in command):
        return kind, [one[0] for one in value] if isinstance(value, list) else "any"
    if not isinstance(value, list):
        return kind, value
    if name in UNORDERED:
        return kind, sorted(value)
    if name == b"HGETALL":
        return kind, sorted(pairs(value))
    if name.endswith(b"SCAN"):
        return kind, value[0], sorted(pairs(value[1][1]) if name in (b"HSCAN", b"ZSCAN") else value[1][1])
    if name == b"XINFO":
        return described((kind, value), command[2].startswith(b"y"), is_old)
    if name == b"XPENDING" and len(command) > 3:
        return kind, [(*row[:2], int(row[2][1]) > LONG_AGO_MS, row[3]) for _, row in value]
    return kind, value


def are_alike(command: Command, one: Reply, other: Reply, is_old: bool) -> bool:
    if command[0] in SLACK and one[0] == other[0] == ":" and min(int(one[1]), int(other[1])) > 0:
        return abs(int(one[1]) - int(other[1])) <= SLACK[command[0]]
    return normal(command, one, is_old) == normal(command, other, is_old)


def short(what: Any) -> str:
    return re.sub(r"(.)\1{15,}", r"\1...", str(what)[:50000])[:1500]


# ---- both servers ----

class Pair:
    """A connection to each server."""

    def __init__(self, ports: tuple[int, int], protocol: int) -> None:
        self.redis, self.torc = (Exact(port, PATIENCE_S) for port in ports)
        self.history: collections.deque[str] = collections.deque(maxlen=6)
        self.queued: list[Command] = []
        self.is_old = b"redis_version:7.0." in self.redis.call("INFO", "server")[1]
        if protocol == 3:
            self.both([b"HELLO", b"3"])

    def close(self) -> None:
        self.redis.close()
        self.torc.close()

    def both(self, command: Command) -> tuple[Reply, Reply]:
        self.history.append(short(command))
        self.redis.send(*for_redis(command))
        return self.redis.read(), self.ask_torc(command)

    def ask_torc(self, command: Command) -> Reply:
        """A busy machine may make torc-redis give up without effect, or end a step of SCAN early."""
        reply, until = self.torc.call(*command), time.monotonic() + PATIENCE_S
        while reply[0] == "-" and OUT_OF_TIME.match(reply[1]) and time.monotonic() < until:
            for queued in self.queued if command == [b"EXEC"] else []:
                self.torc.call(*queued)
            reply = self.torc.call(*command)
        while command[0] == b"SCAN" and reply[0] == "*" and reply[1][0][1] != b"0":
            cursor, keys = self.torc.call(b"SCAN", reply[1][0][1], *command[2:])[1]
            reply = "*", [cursor, ("*", reply[1][1][1] + keys[1])]
        return reply

    def expect(self, holds: bool, command: Command, redis: Any, torc: Any) -> None:
        if not holds:
            raise Differs("\n".join([*self.history, f"for {short(command)}", f"Redis: {short(redis)}",
                                     f"torc:  {short(torc)}"]))

    def alone(self, command: Command) -> Reply:
        if command[0] == b"SPOP" and len(command) > 1:
            return self.pop(command)
        redis, torc = self.both(command)
        self.expect(are_alike(command, redis, torc, self.is_old), command, redis, torc)
        if command[0] in RANDOM and torc[0] == "*" and torc[1]:
            self.check_sample(command, torc[1])
        return redis

    def check_sample(self, command: Command, sample: list[Reply]) -> None:
        """Random members exist, with their values, and differ unless the count is negative."""
        flat = [one for reply in sample for one in (reply[1] if reply[0] == "*" else [reply])]
        members = flat[::len(command) - 2]
        ask = {b"H": b"HMGET", b"S": b"SMISMEMBER", b"Z": b"ZMSCORE"}[command[0][:1]]
        found = self.redis.call(ask, command[1], *(member[1] for member in members))
        exist = not {("$", None), ("_", b""), (":", b"0")} & set(found[1])
        have_values = len(command) == 3 or are_alike([ask], found, ("*", flat[1::2]), self.is_old)
        differ = int(command[2]) < 0 or len(set(members)) == len(members)
        self.expect(exist and have_values and differ, command, found, sample)

    def pop(self, command: Command) -> Reply:
        """Redis removes the members that torc has drawn."""
        self.history.append(short(command))
        torc = self.ask_torc(command)
        members = [torc] if torc[0] == "$" and torc[1] is not None else torc[1] if torc[0] in "*~" else []
        if not members:
            redis = self.redis.call(*command)
            self.expect(are_alike(command, redis, torc, self.is_old), command, redis, torc)
            return torc
        wanted = min(int(self.redis.call("SCARD", command[1])[1]), int(command[2]) if command[2:] else 1)
        removed = int(self.redis.call("SREM", command[1], *(member[1] for member in members))[1])
        self.expect(wanted == removed == len(members), command, f"{removed} of {wanted}", torc)
        return torc

    def each(self, commands: list[Command], request: Command) -> None:
        """The reply to `request` has one for each command."""
        redis, torc = self.both(request)
        if not isinstance(redis[1], list) or not isinstance(torc[1], list) or len(redis[1]) != len(torc[1]):
            self.expect(are_alike(request, redis, torc, self.is_old), request, redis, torc)
            return
        for command, one, other in zip(commands, redis[1], torc[1]):
            is_cut_short = command[0] == b"SCAN" and other[0] == "*" and other[1][0][1] != b"0"
            self.expect(is_cut_short or are_alike(command, one, other, self.is_old), command, one, other)

    def multi(self, commands: list[Command]) -> None:
        self.queued = [[b"MULTI"], *commands]
        for command in self.queued:
            redis, torc = self.both(command)
            self.expect(are_alike([b"QUEUED"], redis, torc, self.is_old), command, redis, torc)
        self.each(commands, [b"EXEC"])
        self.queued = []

    def script(self, commands: list[Command]) -> None:
        self.each(commands, [b"EVAL", SCRIPT, b"0", *(word for one in commands for word in [b"%d" % len(one), *one])])

    def compare_data(self, keys: list[bytes]) -> None:
        for key in keys:
            dump = DUMPS[self.alone([b"TYPE", key])[1]]
            self.alone([key if word == "K" else word.encode() for word in dump.split()])
            self.alone([b"TTL", key])


class Comparison:
    """Raises Differs. `drawn` has the names of the commands that were sent, by mode."""

    def __init__(self, redis_port: int, torc_port: int) -> None:
        self.ports = redis_port, torc_port
        self.drawn: dict[str, collections.Counter] = collections.defaultdict(collections.Counter)

    def pair(self, protocol: int) -> contextlib.closing[Pair]:
        return contextlib.closing(Pair(self.ports, protocol))

    def play(self, seed: int) -> None:
        """Draws each shape once in each mode. It depends on nothing but the seed, and on what SPOP takes."""
        dice = random.Random(seed)
        deck = [(shape, mode) for shape in shapes(DATA) for mode in ("alone", "multi", "script")]
        deck += [(shape, mode) for shape in shapes(SERVER) for mode in ("alone", "multi")]
        hands: dict[str, list[Command]] = {"multi": [], "script": []}
        with self.pair(2 + seed % 2) as pair:
            pair.alone([b"FLUSHALL"])
            for shape in shapes(START):
                pair.alone(draw(shape, dice))
            if pair.is_old:     # its scripts have no blocking commands
                deck = [card for card in deck if card[1] != "script" or spell(card[0])[0] not in TIMEOUT_AT]
            dice.shuffle(deck)
            for left, (shape, mode) in zip(range(len(deck), 0, -1), deck):
                while not is_comparable(command := draw(shape, dice, 0.08), mode):
                    pass
                self.drawn[mode][command[0]] += 1
                if mode == "alone":
                    pair.alone(command)
                else:
                    hands[mode].append(command)
                for held, hand in hands.items():
                    if hand and (left == 1 or (held == mode and (dice.random() < 0.35 or command[0] in LISTINGS))):
                        getattr(pair, held)(hand)
                        hand.clear()
                if left % 100 == 1:
                    pair.compare_data([key.encode() for key in [*ALL_KEYS, "lex", "exact", "y1", "y2", "y3"]])
            pair.alone([b"SELECT", b"1"])     # of COPY and MOVE
            pair.compare_data([key.encode() for key in ALL_KEYS])
        for dialogue in shapes(DIALOGUES):
            with self.pair(2 + seed % 2) as pair:
                for shape in dialogue.split(";"):
                    pair.alone(command := draw(shape, dice))
                    self.drawn["alone"][command[0]] += 1

    def play_large(self) -> None:
        with self.pair(2) as pair:
            pair.alone([b"FLUSHALL"])
            for shape in shapes(LARGE):
                pair.alone(spell(shape))
            pair.compare_data([key.encode() for key in ALL_KEYS])

    def play_huge(self, seed: int, elements: int) -> None:
        """Draws one command in each mode for one type, which the seed chooses."""
        dice = random.Random(seed)
        fill, deck = (shapes(re.sub(r"%(\d+)", lambda share: str(elements * int(share[1]) // 100), text))
                      for text in HUGE[seed % len(HUGE)])
        with self.pair(2) as pair:
            pair.alone([b"FLUSHALL"])
            for shape in fill:
                pair.alone(spell(shape))
            hand = sorted(dice.sample(deck, 3), key=lambda shape: shape.startswith("RENAME"))
            for shape, mode in zip(hand, dice.sample(["alone", "multi", "script"], 3)):
                command = spell(b" ".join(draw(shape, dice)).decode())
                if mode == "alone":
                    pair.alone(command)
                else:
                    (pair.script if mode == "script" and len(command) < LUA_WORDS_MAX else pair.multi)([command])
            pair.compare_data([key.encode() for key in ALL_KEYS])

    def never_drawn(self) -> set[bytes]:
        """Commands of torc-redis that Redis has, too. After one seed there should be none."""
        with contextlib.closing(Client(self.ports[1])) as client:
            names = {name.upper() for name in client.call("COMMAND", "LIST") if not name.startswith(b"table.")}
        return names - set(self.drawn["alone"]) - {b"SENTINEL"}
