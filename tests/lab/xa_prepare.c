/* SPDX-License-Identifier: BSD-3-Clause
 *
 * usage: xa-prepare OPEN_STRING NAME KEY...
 *
 * Prepares the XA branch NAME, which adds 1 to each key. Then it dies, as lab_xa needs it to.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include <torc/xa.h>

int main(int count, char **values)
{
    const struct xa_switch_t *xa = &torc_xa_switch;
    struct torc_transaction *tx;
    if (count < 4 || strlen(values[2]) > MAXGTRIDSIZE)
        return 2;
    XID xid = {.formatID = 1, .gtrid_length = (long)strlen(values[2])};
    memcpy(xid.data, values[2], strlen(values[2]));
    int code = xa->xa_open_entry(values[1], 1, TMNOFLAGS);
    code = code != 0 ? code : xa->xa_start_entry(&xid, 1, TMNOFLAGS);
    code = code != 0 ? code : torc_xa_current(1, &tx, NULL);
    for (int i = 3; i < count && code == 0; i++)
        code = torc_tx_add(tx, values[i], strlen(values[i]), 1);
    code = code != 0 ? code : xa->xa_end_entry(&xid, 1, TMSUCCESS);
    code = code != 0 ? code : xa->xa_prepare_entry(&xid, 1, TMNOFLAGS);
    if (code == 0)
        raise(SIGKILL);
    fprintf(stderr, "%d: %s\n", code, torc_xa_error());
    return 1;
}
