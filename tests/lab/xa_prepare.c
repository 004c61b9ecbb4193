/* SPDX-License-Identifier: BSD-3-Clause
 *
 * usage: xa-prepare OPEN_STRING NAME KEY...
 *        xa-prepare OPEN_STRING
 *
 * Prepares the XA branch NAME, which adds 1 to each key. Then it dies, as lab_xa needs it to.
 * For a key "table:T", it inserts a document into the table T.
 * Without a name, it is the manager that returns: it commits and forgets each branch, and prints
 * both codes.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include <torc/table.h>
#include <torc/xa.h>

static int change(const char *key)
{
    struct torc_table_call insert = {.verb = TORC_TABLE_INSERT_ONE, .document = "{}"};
    struct torc_client *client;
    struct torc_table *table = NULL;
    int code = torc_xa_current(1, &insert.tx, &client);
    if (code == 0 && strncmp(key, "table:", 6) != 0)
        return torc_tx_add(insert.tx, key, strlen(key), 1);
    code = code != 0 ? code : torc_table_open(client, 0, key + 6, &table);
    code = code != 0 ? code : torc_table_run(table, &insert, NULL);
    torc_table_close(table);
    return code;
}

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
    if (count == 2)
        return recover(values[1]);
    if (count < 4 || strlen(values[2]) > MAXGTRIDSIZE)
        return 2;
    XID xid = {.formatID = 1, .gtrid_length = (long)strlen(values[2])};
    memcpy(xid.data, values[2], strlen(values[2]));
    int code = xa->xa_open_entry(values[1], 1, TMNOFLAGS);
    code = code != 0 ? code : xa->xa_start_entry(&xid, 1, TMNOFLAGS);
    for (int i = 3; i < count && code == 0; i++)
        code = change(values[i]);
    code = code != 0 ? code : xa->xa_end_entry(&xid, 1, TMSUCCESS);
    code = code != 0 ? code : xa->xa_prepare_entry(&xid, 1, TMNOFLAGS);
    if (code == 0)
        raise(SIGKILL);
    fprintf(stderr, "%d: %s\n", code, torc_xa_error());
    return 1;
}
