#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs fixed seeds with nearly full stores. All must pass, and in some a member must refuse a quota."""
import json
import subprocess
import sys

refused = 0
for options in ([], ["--disk"]):
    done = subprocess.run([sys.argv[1], "--full", "--seed", "16", "--seeds", "13", "--minutes", "0.02", "--json",
                           *options], stdout=subprocess.PIPE, text=True, check=False)
    runs = [json.loads(line) for line in done.stdout.splitlines()]
    assert done.returncode == 0, [run for run in runs if not run["held"]]
    refused += sum(run["refused_quota"] for run in runs)
print(f"a member refused a quota in {refused} runs")
assert refused > 0
