/* SPDX-License-Identifier: BSD-3-Clause
 *
 * usage: torc-shared-branches OPEN_STRING NAME KEY
 *
 * Prepares two XA branches of the global transaction NAME, and leaves them in doubt. The branch "r"
 * reads the key, which must be missing. The branch "w" adds 1 to it, which needs level 4.
 */
#include <err.h>
#include <string.h>

#include <torc/xa.h>

#define RMID        1
#define PATIENCE_NS 60000000000ull

static void must(bool is_done, const char *what)
{
    if (!is_done)
        errx(1, "%s: %s", what, torc_xa_error());
}

static void prepare(const char *name, char branch, const char *key)
{
    const struct xa_switch_t *xa = &torc_xa_switch;
    XID xid = {.formatID = 1, .gtrid_length = (long)strlen(name), .bqual_length = 1};
    struct torc_transaction *tx;
    struct torc_client *client;
    char value;
    memcpy(xid.data, name, (size_t)xid.gtrid_length);
    xid.data[xid.gtrid_length] = branch;
    must(xa->xa_start_entry(&xid, RMID, TMNOFLAGS) == XA_OK, "start");
    must(torc_xa_current(RMID, &tx, &client) == 0, "current");
    if (branch == 'r')
        must(torc_tx_get(tx, key, strlen(key), &value, 1, PATIENCE_NS, NULL) == -TORC_ENOTFOUND,
            "get");
    else
        must(torc_tx_add(tx, key, strlen(key), 1) == 0, "add");
    must(xa->xa_end_entry(&xid, RMID, TMSUCCESS) == XA_OK, "end");
    must(xa->xa_prepare_entry(&xid, RMID, TMNOFLAGS) == XA_OK, "prepare");
}

int main(int count, char **values)
{
    if (count != 4 || strlen(values[2]) > MAXGTRIDSIZE)
        errx(2, "usage: torc-shared-branches OPEN_STRING NAME KEY");
    must(torc_xa_switch.xa_open_entry(values[1], RMID, TMNOFLAGS) == XA_OK, "open");
    prepare(values[2], 'r', values[3]);
    prepare(values[2], 'w', values[3]);
    return 0;
}
