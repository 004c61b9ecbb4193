# SPDX-License-Identifier: BSD-3-Clause
#
# Builds the examples with an installed torc.
PKG_CONFIG ?= pkg-config
CFLAGS ?= -O2 -Wall -Wextra
HEADERS := $(shell $(PKG_CONFIG) --cflags torc)

CLIENTS := hello bypass import book sell transfer list ranking follow logstats
WITH_NODES := appliance cache

all: $(CLIENTS) visits.so stats.so $(WITH_NODES) library

%.so: %.c
	$(CC) $(CFLAGS) -shared -fPIC $(HEADERS) $< -o $@

stats.so logstats: stats.h

$(CLIENTS): %: %.c
	$(CC) $(CFLAGS) $(HEADERS) $< -o $@ $(shell $(PKG_CONFIG) --libs torc)

$(WITH_NODES): %: %.c
	$(CC) $(CFLAGS) $(HEADERS) $< -o $@ $(shell $(PKG_CONFIG) --libs torc-node torc)

library: library.c
	$(CC) $(CFLAGS) $(HEADERS) $< -o $@ $(shell $(PKG_CONFIG) --libs torc-table)

clean:
	rm -f $(CLIENTS) visits.so stats.so $(WITH_NODES) library

.PHONY: all clean
