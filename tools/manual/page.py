# SPDX-License-Identifier: BSD-3-Clause
"""Manual pages of programs, in the macros of man(7)."""
from collections import Counter

from program import Item, Option, Program, Verb


def roff(text: str) -> str:
    """A text as it is, so that no character means something to troff."""
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("^", "\\(ha").replace("~", "\\(ti")
    text = text.replace("'", "\\(aq").replace("`", "\\(ga")
    return "\\&" + text if text.startswith(".") else text


def head(title: str, section: int, version: str, what: str) -> list[str]:
    return [f'.TH {title} {section} "" "torc {version}" "torc"', ".SH NAME", f"{roff(title)} \\- {roff(what)}"]


def term(name: str, text: str) -> list[str]:
    return [".TP", f"\\fB{roff(name)}\\fR", roff(text)]


def option_term(option: Option) -> list[str]:
    names = ", ".join(f"\\fB{roff(name)}\\fR" for name in (option.letter, option.name) if name)
    value = f" \\fI{roff(option.value)}\\fR" if option.value else ""
    return [".TP", names + value, roff(option.text)]


def terms(title: str, items: list[Item]) -> list[str]:
    lines = [".PP", f"{title}:"] if items else []
    for item in items:
        lines += term(item.name, item.text)
    return lines


def synopsis(name: str, forms: list[str]) -> list[str]:
    lines = [".SH SYNOPSIS"]
    for form in forms:
        lines += [f"\\fB{roff(name)}\\fR {roff(form)}".rstrip(), ".br"]
    return lines[:-1]


def text(parts: list[str]) -> list[str]:
    return [line for part in parts if part for line in (".PP", roff(part))]


def shared_options(program: Program) -> list[Option]:
    """Those that more than half of the verbs take: the page describes them once."""
    count = Counter(option for verb in program.verbs for option in verb.options)
    return [option for option, times in count.items() if times > len(program.verbs) / 2]


def verb_section(verb: Verb, shared: list[Option]) -> list[str]:
    lines = [f".SS torc {roff(verb.name)}"]
    for form in verb.usage:
        lines += [f"\\fBtorc {roff(verb.name)}\\fR {roff(form)}".rstrip(), ".br"]
    lines += [".PP", roff(f"{verb.what[0].upper()}{verb.what[1:]}.")]
    for part in verb.more:
        lines += text(part.split("\n"))
    for word in verb.words:
        lines += term(word.name, word.text)
    own = [option for option in verb.options if option not in shared]
    if own:
        lines += [".PP", "Options:"]
        for option in own:
            lines += option_term(option)
    lines += terms("Exit status", verb.exits)
    lines += terms(r"With \fB\-\-json\fR, an object with", verb.fields)
    if verb.examples:
        lines += [".PP", "Examples:"]
        for example in verb.examples:
            lines += term(f"torc {example.name}", example.text)
    return lines


def torc_page(program: Program) -> str:
    shared = shared_options(program)
    lines = head("torc", 1, program.version, "reads, writes and operates a torc cluster")
    lines += synopsis("torc", program.usage + ["help VERB", "help --json"])
    lines += [".SH DESCRIPTION", "Options may stand before the verb. Words after \\fB\\-\\-\\fR are never options.",
              "\\fBtorc help \\-\\-json\\fR prints what this page says, for programs.", ".SH OPTIONS",
              "Most verbs take these. The others are described with their verbs."]
    for option in shared:
        lines += option_term(option)
    lines.append(".SH VERBS")
    for verb in program.verbs:
        lines += verb_section(verb, shared)
    lines += [".SH EXIT STATUS", "Of verbs that do not list their own:"]
    for status in program.exits:
        lines += term(status.name, status.text)
    lines += [".SH ENVIRONMENT", *term("TORC_SEED", "some nodes of the cluster, as for --seed")]
    lines += [".SH SEE ALSO", "\\fBtorcd\\fR(8), \\fBtorc\\-redis\\fR(8), \\fBtorc.yaml\\fR(5)"]
    return "\n".join(lines) + "\n"


def daemon_page(program: Program, file: Item, others: str) -> str:
    """Of torcd or torc-redis."""
    lines = head(program.name, 8, program.version, program.what)
    lines += synopsis(program.name, program.usage) + [".SH DESCRIPTION"] + text(program.about)[1:] + [".SH OPTIONS"]
    for option in program.options:
        lines += option_term(option)
    lines += text(program.after) + [".SH EXIT STATUS"]
    for status in program.exits:
        lines += term(status.name, status.text)
    lines += [".SH FILES"] + term(file.name, file.text)
    lines += [".SH SEE ALSO", others]
    return "\n".join(lines) + "\n"
