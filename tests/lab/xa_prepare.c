/* SPDX-License-Identifier: BSD-3-Clause
 *
 * usage: xa-prepare OPEN_STRING NAME KEY...
 *        xa-prepare OPEN_STRING
 *
 * Prepares the XA branch NAME, which adds 1 to each key. Then it dies, as lab_xa needs it to.
 * Without a name, it is the manager that returns: it commits and forgets each branch, and prints
 * both codes.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include <torc/xa.h>

static int recover(char *text)
{
    const struct xa_switch_t *xa = &torc_xa_switch;
    XID xid[8];
    const int code = xa->xa_open_entry(text, 1, TMNOFLAGS);
    const int count = code != 0 ? code : xa->xa_recover_entry(xid, 8, 1, TMSTARTRSCAN | TMENDRSCAN);
    for (int i = 0; i < count; i++) {
        printf("%s %d", xid[i].data, xa->xa_commit_entry(&xid[i], 1, TMNOFLAGS));
        printf(" %d\n", xa->xa_forget_entry(&xid[i], 1, TMNOFLAGS));
    }
    return xa->xa_close_entry(text, 1, TMNOFLAGS) != 0 || count < 0;
}

int main(int count, char **values)
{
    const struct xa_switch_t *xa = &torc_xa_switch;
    struct torc_transaction *tx;
    if (count == 2)
        return recover(values[1]);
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
