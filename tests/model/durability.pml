/* SPDX-License-Identifier: BSD-3-Clause
 *
 * One chain moves from durability memory to disk (rule 17). Each stage is a chain epoch, which the
 * members adopt at any time. Once logs count, each member's disk has every committed entry.
 */
#define NN      3 /* members */
#define MS      2 /* writes */
#define MEMORY  0
#define WRITTEN 1
#define AWAITED 2

byte stage;        /* of the cluster state */
bool counts;       /* rule 10 restarts the chain from a log */
byte adopted[NN];  /* the stage that the member obeys */
byte last[NN];     /* of its log in memory */
byte base[NN];     /* `last` when it adopted the stage */
bool snapshot[NN]; /* its disk has one */
byte synced[NN];
byte prepared[NN]; /* the stage that it has reported */
byte committed;

#define SAME(a, b) (adopted[a] == adopted[b]) /* rule 3 */
#ifdef NO_SYNCED_BASE
#define LOGGED(i) snapshot[i]
#else
#define LOGGED(i) (snapshot[i] && synced[i] >= base[i])
#endif
#ifdef NO_ALL_PREPARED
#define PREPARED (prepared[0] == stage && prepared[1] == stage)
#else
#define PREPARED (prepared[0] == stage && prepared[1] == stage && prepared[2] == stage)
#endif
#ifdef NO_AWAITED
#define FINAL WRITTEN
#else
#define FINAL AWAITED
#endif
#define ON_DISKS(n) (synced[0] >= n && synced[1] >= n && synced[2] >= n)

active [NN] proctype member()
{
    byte i = _pid;
end:
    do
    :: d_step { adopted[i] < stage -> adopted[i] = stage; base[i] = last[i] }
    :: d_step { i == 0 && last[0] < MS -> last[0]++ }
    :: d_step { i > 0 && last[i] < last[i - 1] && SAME(i, i - 1) -> last[i]++ }
    :: d_step { adopted[i] != MEMORY -> snapshot[i] = true; synced[i] = last[i] }
    :: d_step { adopted[i] != MEMORY && LOGGED(i) -> prepared[i] = adopted[i] }
    :: d_step {
           i == NN - 1 && committed < last[i] && (adopted[i] != AWAITED || ON_DISKS(committed + 1))
           -> committed++
       }
    od
}

active proctype leader()
{
    stage = WRITTEN;
    do
    :: d_step { stage < FINAL && PREPARED -> stage++ }
    :: stage == FINAL && PREPARED -> break
    od;
    counts = true
}

active proctype check()
{
end:
    atomic { counts && !ON_DISKS(committed) -> assert(false) }
}
