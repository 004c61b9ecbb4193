# SPDX-License-Identifier: BSD-3-Clause
"""Where a lab of an earlier release is right to fail against this build. For each release and lab, a text from the
failure's output leads to the reason. old_labs reads this list.

A failure belongs here only if the lab expects a wrong result that has been corrected, if it objects to additional
output, or if it depends on internals. Any other one breaks that release's users, and must be fixed in the product.

A lab in Python ends at its first failure. So before you add one, remove that check from a copy of the lab, and see
whether the rest passes.
"""

DIFFERENCES: dict[str, dict[str, dict[str, str]]] = {
    "0.5.0": {
        # Two later checks differ, too. `torc backup --verify` prints a further line for each parent. And
        # `torc account add` replaces a restored account that has other options, where it used to leave the former
        # rights in force.
        "lab-backup-guides": {
            "the keys fit into the cluster's free memory\ninstead of":
                "`torc restore --dry-run` also says on standard error whether the keys fit."},
        "lab-backup-increments": {
            'assert (at / "one").stat().st_size <= (at / "full").stat().st_size / 50':
                "After its only replica has restarted, a partition is saved in full. Its disk may have been set back "
                "to an older copy, and an increment then mixed two histories."},
        "lab-backup-rounds": {
            'report["keys"] == len(keys)':
                "The lab decodes backups itself, and counts the new list of members as a key. The torc of 0.5.0 "
                "passes over that list."},
        "lab-redis-overload": {
            "assert time.monotonic() < until":
                "The proxy drops an unsent write of a client that has left, once a later command uses its key. "
                "Such a write used to overwrite later, acknowledged ones."},
    },
    "0.6.0": {
        "lab-backup-rounds": {
            'assert json.loads(said)["keys"] == 1':
                "A key that is too large for its cache now counts as left out. It used to count as restored, "
                "although the cache had evicted it at once."},
    },
}
