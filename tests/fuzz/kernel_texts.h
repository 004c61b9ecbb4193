/* SPDX-License-Identifier: BSD-3-Clause */
#ifndef FUZZ_KERNEL_TEXTS_H
#define FUZZ_KERNEL_TEXTS_H

/* Gives the files in the text to the code that reads limits, cards and routes. Link with
 * --wrap=fopen64 and --wrap=readlink. */
void try_kernel_texts(char *text);

#endif
