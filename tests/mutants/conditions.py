# SPDX-License-Identifier: BSD-3-Clause
"""Finds the terms of the conditions in a C source, and puts each behind a switch.

Only ?:, assignments and the comma bind less tightly than && and ||. So brackets and these few operators show where
a term begins and ends, without a parser of C, and also in the arguments of a macro.
"""
import collections
import re
from dataclasses import dataclass
from typing import Iterator

TOKEN = re.compile(r'''/\*.*?\*/|^\#(?:\\\n|[^\n])*|'''
                   r'''("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\w+|&&|\|\||(?:<<|>>|[-+*/%&|^<>=!])=|\S)''', re.S | re.M)
SEPARATORS = set("; , ? : = += -= *= /= %= &= |= ^= <<= >>= return else do".split())
STATEMENTS = {"if", "for", "while", "switch"}
WRAPPERS = {"TORC_LIKELY", "TORC_UNLIKELY"}
ASSERTION = re.compile(r"TORC_ASSERT|static_assert|assert_\w+")  # no test can miss these in correct code
# The compiler sees what happens without a test for NULL or a bound.
PREAMBLE = "".join(f'#pragma GCC diagnostic ignored "-W{warning}"\n' for warning in (
    "maybe-uninitialized", "array-bounds", "null-dereference", "nonnull", "redundant-decls")) + """\
extern _Bool term_is_dropped[];
extern unsigned long term_count[][2];
#define TERM(n, neutral, ...) \\
    (term_is_dropped[n] ? neutral : (__VA_ARGS__) ? (term_count[n][1]++, 1) : (term_count[n][0]++, 0))
#line 1
"""


@dataclass
class Node:
    """A token, or an opening bracket with all up to the closing one."""
    word: str
    start: int
    end: int
    inside: list["Node"]


@dataclass(frozen=True)
class Term:
    file: str
    function: str
    text: str  # with " #2" for the second of that text in the function, and so on
    line: int
    start: int
    end: int
    neutral: bool  # its value while it is dropped

    def __str__(self) -> str:
        return f"{self.file} {self.function}: {self.text}"


def nest(source: str) -> list[Node]:
    stack = [Node("", 0, 0, [])]
    for match in TOKEN.finditer(source):
        if match[1] in (")", "]", "}"):
            stack.pop().end = match.end()
        elif match[1]:
            node = Node(match[1], *match.span(), [])
            stack[-1].inside.append(node)
            if node.word in ("(", "[", "{"):
                stack.append(node)
    return stack[0].inside


def split(nodes: list[Node], operator: str) -> list[list[Node]]:
    cuts = [-1, *(i for i, node in enumerate(nodes) if node.word == operator), len(nodes)]
    return [nodes[before + 1:after] for before, after in zip(cuts, cuts[1:])]


def is_single(nodes: list[Node]) -> bool:
    """True if the expression is no || of several terms, each of which is dropped by itself."""
    if nodes[-1].word == "(" and all(node.word in WRAPPERS for node in nodes[:-1]):
        return is_single(nodes[-1].inside)
    return all(node.word != "||" for node in nodes)


def operands(expression: list[Node], is_branch: bool) -> Iterator[tuple[list[Node], bool]]:
    alternatives = split(expression, "||")
    for alternative in alternatives:
        if len(alternatives) > 1 or (is_branch and is_single(expression)):
            yield alternative, False
        if len(factors := split(alternative, "&&")) > 1:
            yield from ((factor, True) for factor in factors)


def walk(nodes: list[Node], is_branch: bool = False) -> Iterator[tuple[list[Node], bool]]:
    """Each term at any depth, with its neutral value. `is_branch`: the nodes are the condition of an if."""
    begin = 0
    for i, node in enumerate(nodes):
        before = nodes[i - 1].word if i > 0 else ""
        guards_assertion = before == "if" and ASSERTION.fullmatch(nodes[i + 1].word)
        if node.inside and not ASSERTION.fullmatch(before) and not guards_assertion:
            yield from walk(node.inside, before == "if")
        if node.word in SEPARATORS or before in STATEMENTS or (node.word == "{" and i == begin):
            yield from operands(nodes[begin:i], node.word == "?")
            begin = i + 1
    yield from operands(nodes[begin:], is_branch and begin == 0)


def terms_of(file: str, source: str) -> list[Term]:
    terms = []
    nodes = nest(source)
    for name, parameters, body in zip(nodes, nodes[1:], nodes[2:]):
        if (parameters.word, body.word) != ("(", "{") or ASSERTION.fullmatch(name.word):
            continue
        seen: collections.Counter[str] = collections.Counter()
        for start, end, neutral in sorted((run[0].start, run[-1].end, neutral) for run, neutral in walk(body.inside)):
            text = " ".join(re.sub(r"/\*.*?\*/", "", source[start:end], flags=re.S).split()).replace("( ", "(")
            seen[text] += 1
            text += f" #{seen[text]}" if seen[text] > 1 else ""
            terms.append(Term(file, name.word, text, source.count("\n", 0, start) + 1, start, end, neutral))
    return terms


def with_switches(source: str, numbers: dict[Term, int]) -> str:
    """Adds no line. Of two terms that begin together, the longer one encloses the other."""
    insertions = [(term.start, -term.end, f"TERM({number}, {term.neutral:d}, ") for term, number in numbers.items()]
    insertions += [(term.end, 0, ")") for term in numbers]
    for offset, _, code in sorted(insertions, reverse=True):
        source = source[:offset] + code + source[offset:]
    return source
