/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/client/client_reason.h"

const char *client_waited_for(enum torc_status status)
{
    switch (status) {
    case TORC_STATUS_WRONG_EPOCH:
    case TORC_STATUS_NO_LEASE:
    case TORC_STATUS_SETTLING:
        return "the nodes that hold the key wait for a leader to be elected, or for a failed node "
               "to be replaced";
    case TORC_STATUS_NOT_READY:
        return "the node that serves the key is starting";
    case TORC_STATUS_RATE_LIMIT:
        return "the account sends more requests a second than its rate allows";
    case TORC_STATUS_BUSY:
        return "the node that serves the key is overloaded";
    default:
        return NULL;
    }
}

const char *client_reason(enum torc_status status)
{
    const char *waited = client_waited_for(status);
    return waited != NULL ? waited : torc_status_text((int)status);
}
