# SPDX-License-Identifier: BSD-3-Clause
"""The jobs of tools/test: which tests run in which build. tests/meson.build describes the suites."""
from dataclasses import dataclass


@dataclass(frozen=True)
class Build:
    folder: str
    compiler: str
    options: str
    more_options: str = ""  # a command that prints them


@dataclass(frozen=True)
class Tests:
    """The tests of a build that are in any of `suites`, and in none of `without`."""
    build: Build
    suites: str
    without: str = ""
    per_core: float = 1  # tests at a time; labs mostly wait
    arguments: str = ""
    variables: str = ""  # of the environment, as NAME=VALUE

    def __str__(self) -> str:
        return f"{self.suites} in {self.build.folder}"

    def has(self, suites: set[str]) -> bool:
        return bool(suites & set(self.suites.split())) and not suites & set(self.without.split())


@dataclass(frozen=True)
class Targets:
    """Builds every target whose path begins with `prefix`, also those that are not built by default."""
    build: Build
    prefix: str = ""

    def __str__(self) -> str:
        return f"{self.prefix or 'all targets'} of {self.build.folder}"


@dataclass(frozen=True)
class Check:
    """A command that starts no node and has no timeout, so that it can run in the background."""
    command: str

    def __str__(self) -> str:
        return self.command


Step = Tests | Targets | Check | str  # a text is a command; exit code 77 skips it, or a check


@dataclass(frozen=True)
class Job:
    about: str
    packages: str  # arguments of tools/deps
    steps: list[Step]
    configured: tuple[Build, ...] = ()  # the builds that its commands need


# -g1 names functions and lines, and no variables. It builds in two thirds of the time.
QUICK = "-Doptimization=1 -Dlto=false -Dbench=false -Dc_args=-g1"
MAIN = Build("build-test", "gcc", QUICK)
RELEASE = Build("build", "gcc", "-Dbench=true -Dc_args=-g1 -Dc_link_args=-g1")
PACKAGE = Build("build-package", "gcc", "-Dbench=true", "debian/rules -s print-meson-options")
# clang-tidy takes its flags from this build, so benchmarks are configured, though not compiled.
SANITIZED = Build("build-asan", "clang", "-Doptimization=1 -Dbench=true -Dfuzz=true -Db_sanitize=address,undefined "
                  "-Db_lundef=false '-Dc_args=-g1 -fno-sanitize-recover=all'")
MINIMAL = Build("build-minimal", "gcc", "-Doptimization=0 -Dlto=false -Dmarch= -Ddpdk=false -During=disabled "
                "-Dipsec_mb=disabled -Dredis=disabled")

NOT_SIMULATED = "lab plain upgrade long"
LABS_PER_CORE = 2.5  # a lab with sanitizers uses 0.4 of a core on average
JOBS = {
    "main": Job("unit and cluster tests, the simulator, the main labs on each driver", "main", [
        Tests(MAIN, "unit", NOT_SIMULATED + " slow"),
        Tests(MAIN, "cluster flux bugs", NOT_SIMULATED + " slow"),
        Tests(MAIN, "sim", NOT_SIMULATED + " slow"),
        Tests(MAIN, "main", per_core=1.5)]),
    "slow": Job("the simulator with each of its features, and the slower checks of the sources", "main", [
        # The slower unit and cluster tests run in the jobs sanitize and shipped.
        Tests(MAIN, "slow", NOT_SIMULATED + " unit cluster flux bugs")]),
    "lint": Job("formatting, linters, the rendered manual, the build options, and that each test is in a job", "test", [
        Check("tools/lint format shell python"),
        Check("tests/jobs/check.py"),
        Check("tests/mutants/run --check"),
        Check("tests/mutants/terms --check"),
        Check("tests/jobs/options.py"),
        Check("tests/jobs/tidy_test.py"),
        Check("tests/checks/alignment.py build-asan"),
        Check("tools/site --build build-test"),
        Check("tools/lint --build build-asan tidy")], (MAIN, SANITIZED, RELEASE, PACKAGE)),
    "sanitize": Job("unit and cluster tests with AddressSanitizer and UBSan; seconds of fuzzing", "test", [
        Tests(SANITIZED, "unit cluster flux bugs", NOT_SIMULATED + " house"),
        Tests(SANITIZED, "fuzz")]),
    "labs": Job("real processes, with sanitizers; upgrades from earlier releases", "test", [
        # The nodes touch only the memory that they use. In the jobs main and shipped, they take all of it.
        Tests(SANITIZED, "lab", "long", per_core=LABS_PER_CORE, variables="TORC_UNPOPULATED=1")]),
    "release": Job("the build that is shipped: instruction counts, threads, cards, the ABI, old programs", "test", [
        # The first two steps mostly wait, or run one test at a time. Later builds use the idle cores.
        Tests(RELEASE, "plain", "guard long", per_core=LABS_PER_CORE),
        Tests(RELEASE, "nic stress bench", "plain guard long"),
        Tests(RELEASE, "guard upgrade", "lab plain sim long"),
        Tests(PACKAGE, "counted"),
        # In the release build, the simulator would need the engine to be compiled once more.
        Tests(MAIN, "upgrade", "unit cluster"),
        Targets(RELEASE, "bench/")]),
    "shipped": Job("unit and cluster tests and the labs, in the build that is shipped", "test", [
        Targets(RELEASE),
        Tests(RELEASE, "unit cluster flux bugs", NOT_SIMULATED + " house"),
        Tests(RELEASE, "lab", "long", per_core=LABS_PER_CORE)]),
    "long": Job("the suite long; the simulator with sanitizers", "test kubernetes", [
        Targets(RELEASE),  # the labs of earlier releases may use any of them
        Tests(RELEASE, "long"),
        Tests(SANITIZED, "long sim", "nic bench")]),
    "minimal": Job("every target builds without the optional libraries", "test", [
        Targets(MINIMAL)]),
    "mutants": Job("each planted bug must fail a test", "test", [
        "tests/mutants/run"]),
    "search": Job("the simulator on fresh seeds, for a quarter of an hour", "main", [
        Targets(MAIN, "tests/torc-sim"),
        "tools/soak 0.25 --sim build-test/tests/torc-sim"]),
    "terms": Job("a test must notice each dropped term of a condition, in the code that keeps data safe", "test", [
        "tests/mutants/terms"]),
    "models": Job("Spin explores the rules of replication", "test", [
        Tests(MAIN, "model")]),
    "fuzz": Job("each fuzzer for 30 s", "test", [
        Tests(SANITIZED, "fuzz", arguments="-max_total_time=30")]),
    "tidy": Job("clang-tidy of all files, through calls", "test", [
        Check("tools/lint --build build-asan --all tidy")], (SANITIZED,)),
    "applications": Job("programs of others on torc-redis, and an XA transaction manager", "test applications xa", [
        Tests(RELEASE, "applications")]),
    "packages": Job("the Debian packages and torc as a subproject, in a bare Debian 12 and 13", "package-tests", [
        "tests/packages/run debian-12",
        "tests/packages/run debian-13"]),
    "systems": Job("bare Debian 12 and 13, the oldest libraries, arm64, cards on Debian 13", "package-tests", [
        f"tests/systems/run {system}" for system in ("oldest", "arm64", "debian-12", "debian-13", "cards")]),
}
