#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""bench/page without its benchmarks: markers, parts that fail, and --resume."""
import runpy
import sys
import tempfile
import unittest
from pathlib import Path

BENCH = Path(__file__).resolve().parents[2] / "bench"
sys.path.insert(0, str(BENCH))
page = runpy.run_path(str(BENCH / "page"))
Failed, Part, Run = page["Failed"], page["Part"], page["Run"]
PAGE = "docs/reference/performance.md"


class Documents(unittest.TestCase):
    def test_each_table_has_its_markers(self):
        for name in page["DOCUMENTS"]:
            text = page["document"](name)
            with self.assertRaises(Failed):
                page["check_markers"](name, text.replace("<!-- end -->", "", 1))

    def test_only_the_text_between_markers_changes(self):
        frame = "before\n<!-- bench/page: machine -->\n{}<!-- end -->\nafter\n"
        self.assertEqual(page["rewritten"](PAGE, frame.format("old\n"), Run(r"a \1", {}, {})),
                         frame.format("Machine: a \\1.\n"))

    def test_a_missing_figure_is_an_error(self):
        with self.assertRaisesRegex(Failed, "lack a figure of join"):
            page["rewritten"](PAGE, "<!-- bench/page: join -->\n<!-- end -->\n", Run("", {}, {"join": {}}))


class Parts(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.build = Path(folder.name)

    def measure(self, resume, **prints):
        """Parts a and b print the files of these names; a part whose file is missing fails."""
        for name, text in prints.items():
            (self.build / name).write_text(text)
        parts = {name: Part(f"cat build/{name}", "") for name in "ab"}
        return page["measure"](parts, self.build, self.build / "page", resume).results

    def test_resume_measures_only_what_failed(self):
        with self.assertRaisesRegex(Failed, "because of a;"):
            self.measure(False, b="1")
        self.assertEqual(self.measure(True, a="2", b="3"), {"a": 2, "b": 1})

    def test_a_new_run_leaves_no_old_result_to_resume(self):
        self.measure(False, a="1", b="1")
        with self.assertRaisesRegex(Failed, "because of a;"):
            self.measure(False, a="no JSON", b="2")
        self.assertEqual(self.measure(True, a="3"), {"a": 3, "b": 2})


if __name__ == "__main__":
    unittest.main(buffer=True)
