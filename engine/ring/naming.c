/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/ring/naming.h"

bool ring_host_address(uint32_t ip)
{
    return ip >> 24 != 0 && ip >> 28 < 0xe;
}

const char *ring_naming_fault(const char *name, struct torc_addr address, uint32_t workers)
{
    if (!ring_name_is_valid(name))
        return "a member's name has 1 to 31 letters, digits, dots, hyphens or underscores";
    if (!ring_host_address(address.ip))
        return "a member's address is that of a host, such as 10.77.0.1; 0.x.x.x, multicast and "
               "broadcast addresses are not allowed";
    if (address.port == 0 || address.port + workers - 1 > UINT16_MAX)
        return "each worker has its own port, beginning with the member's: none may be 0 or past "
               "65535";
    return NULL;
}
