/* SPDX-License-Identifier: BSD-3-Clause */
#ifndef FUZZ_RANGE_TEXTS_H
#define FUZZ_RANGE_TEXTS_H

/* Reads the text as the value of --lost, as that of --omit, and as the name of a span mark. */
void try_range_texts(const char *text);

#endif
