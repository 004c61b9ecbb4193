# SPDX-License-Identifier: BSD-3-Clause
"""Files with marked lines at their start, and the line that torc table import takes for the header.

Scripts rely on each of these answers. Add files, but change none. More are in lab_files.
"""

NUMBERS = "day,temp\n1,3\n2,4\n"
TEXTS = "city,temp\nOslo,3\nRome,14\n"

# Two words look like two names. Only the columns tell that they are not the header.
SHORT_NOTES = [
    "# Berlin, Germany", "# Berlin,Germany", "// Berlin, Germany", "# Portland, OR",
    "# Doe, Jane", "# Jane Doe,ACME", "# draft, unchecked", "# Z\u00fcrich, Schweiz",
    "# days, celsius", "# s,K", "# [s], [m/s]", "# (days),(\u00b0C)",
    "# int, float", "# integer,real", "# our station\n# Berlin, Germany"]
LONG_NOTES = [
    "# weather", "# New York, USA", "# source: station,roof", "# measured by Jane,ACME",
    "# Berlin, 2020", "# Berlin, Germany, Europe", "# Berlin, Germany\n",
    "# Berlin, Germany\n# days, celsius"]

# Other tables without a column of text.
FIGURES = [
    "x,y\n-1.5,2e-3\n.5,+4\n", "day,temp\n1,3\n", "day,temp\n1,\n2,4\n", "day,temp\n1,n/a\n2,4\n",
    "day,temp\n2020-01-31,3\n2020-02-01,4\n", "at,temp\n2020-01-31T10:00:00Z,3\n",
    "at,temp\n31/01/2020 10:00,3\n", "day,rained\n1,true\n2,FALSE\n", "price,share\n$3,5%\n",
    "day,note\n1,\n2,\n", '"day","temp"\n"1","3"\n', "day, temp\n1, 3\n2, 4\n"]

# Each is the text, and the number of its header's line.
CORPUS = [
    *((f"{note}\n{NUMBERS}", note.count("\n") + 2) for note in SHORT_NOTES + LONG_NOTES),
    *((f"{note}\n{TEXTS}", note.count("\n") + 2) for note in LONG_NOTES),
    *((f"# Berlin, Germany\n{table}", 2) for table in FIGURES),
    ("# Berlin, Germany\r\nday,temp\r\n1,3\r\n", 2),
    ("\ufeff# Berlin, Germany\nday,temp\n1,3\n", 2),
    ("# Tage; Grad\nTag;Temperatur\n1;3,5\n2;4,25\n", 2),
    ("# s\tm\tkg\ntime\tway\tmass\n1\t2\t3\n", 2),
    ("# int|int\nday|temp\n1|3\n", 2),

    # The marked line is the header.
    ("# day,temp\n1,3\n2,4\n", 1),
    ("# day, temp\n1,3\n2,4\n", 1),
    ("#day,temp\n1,3\n2,4\n", 1),
    ("# day,temp\nNA,NA\n2,4\n", 1),
    ("# day,temp\n1,unknown\n2,4\n", 1),
    ("# Berlin\n# day,temp\n1,3\n2,4\n", 2),
    ("# name,city\nAda,York\nBob,Cork\n", 1),
    ("# name,age\nanna,unknown\nbob,31\n", 1),
    ("# name, age\nanna,unknown\nbob,31\n", 1),
    ("# first name,age\nanna,unknown\nbob,31\n", 1),
    ("// name,age\nanna,unknown\nbob,31\n", 1),
    ("# name,age,height\nanna,unknown,unknown\nbob,31,180\n", 1),
    ("# home,age\nRose Cottage,unknown\n12 Mill Lane,31\n", 1),
    ("# commit,size\nabc,unknown\n1f2,31\n", 1),
    ("#time,temp\ns,K\n1,3\n2,4\n", 1),  # a row of units, for --omit 1
]

# A comment above a column of text cannot be told from "# name, age" above. These need --header 2,
# and a warning says so.
UNDECIDABLE = [f"{note}\n{TEXTS}" for note in ("# Berlin, Germany", "# text, int")]
