# SPDX-License-Identifier: BSD-3-Clause
"""The site's reference of the C API, with a page for each public header.

The headers have plain comments and no markup. A comment describes the declaration below it, or the one on its own
line. This module does not parse C: it only cuts a header at the semicolons outside brackets, and cuts the body of a
struct or enum in the same way. A comment such as /* ---- reads ---- */ begins a section.
"""
import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from site_text import code, inline, paragraphs, term

COMMENT = r"/\*.*?\*/"
TOKEN = re.compile(rf'{COMMENT}|"(?:\\.|[^"\\])*"|\\\n|\w+|.', re.S)
BESIDE = re.compile(rf" *({COMMENT})", re.S)
SCAFFOLD = re.compile(r"^#if.*__cplusplus(?!.*>=).*\n(?:.*\n)+?#endif\n"
                      r"|^#(?:include|if|else|endif|undef|define \w+_H$).*\n",
                      re.M)
TYPE = re.compile(r"(?:struct|enum|union) \w+(?= \{|;)|enum(?= \{)")


@dataclass
class Declaration:
    source: str     # empty for a comment that stands alone
    comment: str


@dataclass
class Header:
    summary: str
    parts: list[str]    # of the page, in Markdown
    headings: dict[str, str] = field(default_factory=dict)  # under which each name is described


def uncomment(comment: str) -> str:
    return re.sub(r"\n *(?:\* ?)?", "\n", comment[2:-2]).strip()


def end_of(text: str, start: int, separator: str) -> int:
    """Where the declaration or macro that begins at `start` ends."""
    depth = 0
    if text.startswith("static inline", start):
        separator = "}"
    for token in TOKEN.finditer(text, start):
        if text[start] == "#":
            if token[0] == "\n" or token[0].startswith("/*"):
                return token.start()
            continue
        depth += (token[0] in "({") - (token[0] in ")}")
        if depth == 0 and token[0] == separator:
            return token.end()
    return len(text)


def declarations(text: str, separator: str = ";") -> Iterator[Declaration]:
    at, comments = 0, []
    while token := TOKEN.match(text, at):
        at = token.end()
        if token[0].startswith("/*"):
            comments.append(uncomment(token[0]))
            if text.startswith("\n\n", at) or comments[-1].startswith("----") or not text[at:].strip():
                yield Declaration("", "\n\n".join(comments))
                comments = []
        elif not token[0].isspace():
            at = end_of(text, token.start(), separator)
            source = text[token.start():at].strip()
            if beside := BESIDE.match(text, at):
                comments.append(uncomment(beside[1]))
                at = beside.end()
            yield Declaration(source, "\n\n".join(comments))
            comments = []


def expand_lists(text: str) -> str:
    """Errors and statuses are lists of X(name, number, text). Writes them into their enums, as members."""
    for use in re.finditer(r"#define (\w+)\(name, number, text\) (\w+)##name.*\n *(\w+)\(\1\)", text):
        rows = re.findall(rf"#define {use[3]}\(X\)((?:.*\\\n)*.*)", text)[0]
        joined = re.sub(r'"\s+"', "", rows.replace("\\\n", ""))
        members = [f"{use[2]}{name} = {number}, /* {words} */"
                   for name, number, words in re.findall(r'X\((\w+),\s*(\d+),\s*"(.*?)"\)', joined)]
        text = text.replace(rows, " ...").replace(use[0], "\n".join(members))
    return text


def name_of(source: str) -> str:
    if found := TYPE.match(source):
        return found[0]
    if found := re.search(r"^#define (\w+)|\(\*(\w+)\)|(\w+)[(;\[]", source):
        return found[1] or found[2] or found[3]
    raise ValueError(f"this declaration has no name: {source}")


def describe(header: Header, one: Declaration, depth: int) -> None:
    name = name_of(one.source)
    header.headings[name] = name
    header.parts.append(f"{'#' * depth} {name}")
    if not (TYPE.match(one.source) and "{" in one.source):
        source = re.sub(r" +\\\n", " \\\n", one.source)
        header.parts += [code(source, "c"), paragraphs(one.comment)]
        return
    header.parts.append(paragraphs(one.comment))
    is_enum = name.startswith("enum")
    body = one.source[one.source.index("{") + 1:one.source.rindex("}")]
    for member in declarations(body, "," if is_enum else ";"):
        text = paragraphs(member.comment)
        header.parts.append(term(member.source.rstrip(",;"), text) if member.source else text)
        if is_enum and member.source:
            header.headings[re.split(r"\W", member.source)[0]] = name


def read_header(name: str, text: str) -> Header:
    opening, end, rest = text.partition("*/")
    about = uncomment(opening + end).partition("\n\n")[2]   # without the licence
    header = Header(inline(re.split(r"(?<=\.)\s", about)[0]), [f"# {name}", paragraphs(about)])
    constants, depth = [], 2
    for one in declarations(SCAFFOLD.sub("", expand_lists(rest))):
        if section := re.fullmatch(r"---- (.*?) ----", one.comment):
            header.parts.append(f"## {inline(section[1][0].upper() + section[1][1:])}")
            depth = 3
        elif not one.source:
            header.parts.append(paragraphs(one.comment))
        elif constant := re.match(r"(?s)#define (\w+) (.*)", one.source.replace("\\\n", "")):
            header.headings[constant[1]] = "Constants"
            constants.append(term(f"{constant[1]} = {constant[2]}", paragraphs(one.comment)))
        elif one.comment or not re.fullmatch(r"struct \w+;", one.source):
            describe(header, one, depth)
    header.parts += ["## Constants", *constants] if constants else []
    return header
