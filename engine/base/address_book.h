/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The IPv6 addresses that this process knows, by handle (address.h). The socket driver reads them
 * to send a packet. The engine adds the addresses of members, and reads the book only to write
 * texts for people, so none of its decisions depends on it.
 *
 * Members and mere senders have a table each, so no number of clients displaces a member. A full
 * table forgets the address that was used longest ago. An answer to that client is then lost, and
 * the client's next packet enters it again.
 *
 * Context: any thread, also after a fork: there are no locks.
 */
#ifndef BASE_ADDRESS_BOOK_H
#define BASE_ADDRESS_BOOK_H

#include "engine/base/address.h"

/* Enters the address of a member or seed, if it is a handle. Its workers have the next ports. */
void address_book_add(struct torc_addr address, const struct ipv6 *ipv6);

/*
 * Enters the sender of a packet, and returns its handle. If another address has the same handle and
 * port, it returns one that only this process knows. 0: drop the packet, since other threads have
 * just taken all of those.
 */
uint32_t address_book_add_sender(const struct ipv6 *ipv6, uint16_t port, uint64_t now_ns);

/* False if the handle is not known. */
bool address_book_find(struct torc_addr address, struct ipv6 *ipv6);

#endif
