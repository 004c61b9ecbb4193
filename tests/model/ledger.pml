/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The rules M2, M3 and M5: no member applies a quota that it has not reserved.
 *
 * A chain of two gets a joiner. Members apply late and fail, and the joiner may begin again. Other
 * vnodes may take any free memory, so a request may be dropped. A grant stays in the network until
 * its epoch ends or the next one replaces it. All adopt an epoch at once, with entries on their way.
 */
#ifndef MS
#define MS 3
#endif
#define J 2
#define OUT 0
#define ASKS 1
#define AGREED 2
#define FULL 3
#define GONE 4
#define NEVER 9

bool high[MS + 1];   /* all entries are LIMITS, with the low or the high quota */
byte last[3], applied[3], role[3], limits_at[3], after[3];
bool promised[3];    /* the high quota; the low one is always reserved */
bool reserved[3];
byte grant[3];       /* 1 + `after` of the grant on its way to this member */
byte asked;          /* likewise, of the request */
byte committed, n, i;

#define IS(m) (role[m] == FULL)
#define HEAD (IS(0) -> 0 : (IS(1) -> 1 : 2))
#define TAIL (IS(2) -> 2 : (IS(1) -> 1 : 0))
#define BEFORE (n == 2 && IS(1) -> 1 : 0)
#define TAKES (IS(n) || role[n] == AGREED)
#define MAY_APPEND (n == HEAD && applied[n] == last[n] && last[n] < MS)
#ifdef NO_JOINER_VOTE
#define LAST_VOTER TAIL
#else
#define LAST_VOTER (role[J] == AGREED -> J : TAIL)
#endif
#ifdef NO_VOID_GRANT
#define VALID(frame) (frame != 0)
#else
#define VALID(frame) (frame > limits_at[n])
#endif

inline new_epoch() {
  asked = 0;
  for (i : 0 .. 2) { grant[i] = 0; limits_at[i] = 0 }
  if :: role[J] == AGREED -> role[J] = ASKS :: else fi
}

inline promise(frame) {
  promised[n] = true; reserved[n] = true;
  if :: frame - 1 > after[n] -> after[n] = frame - 1 :: else fi;
  if
  :: MAY_APPEND -> last[n]++; high[last[n]] = true
  :: n != HEAD -> grant[BEFORE] = frame
  :: else
  fi
}

/* Frees all that it may, at once. */
inline count() {
  reserved[n] = promised[n];
  for (i : applied[n] .. last[n]) { reserved[n] = reserved[n] || high[i] }
}

init {
  role[0] = FULL; role[1] = FULL;
end:
  do
  :: atomic {
     if :: n = 0 :: n = 1 :: n = 2 fi;
     if
     :: MAY_APPEND -> asked = applied[n] + 1
     :: MAY_APPEND -> last[n]++; high[last[n]] = false
     :: MAY_APPEND -> last[n]++; high[last[n]] = high[applied[n]]
     :: n == LAST_VOTER && VALID(asked) -> promise(asked)
     :: IS(n) && VALID(grant[n]) -> promise(grant[n])
     :: n != HEAD && TAKES && last[n] < last[BEFORE] -> last[n]++; assert(reserved[n] || !high[last[n]])
     :: n == TAIL && committed < last[n] -> committed++
     :: TAKES && applied[n] < committed && applied[n] < last[n] ->
        applied[n]++; limits_at[n] = applied[n];
        if :: applied[n] > after[n] -> promised[n] = false :: else fi;
        count()
#ifdef PROMISE_TIMES_OUT
     :: IS(n) -> promised[n] = false; count()
#endif
     :: IS(n) && HEAD != TAIL -> role[n] = GONE; new_epoch()
     :: role[n] == OUT -> role[n] = ASKS; new_epoch()
     :: role[n] == ASKS || role[n] == AGREED ->
        role[n] = AGREED; applied[n] = applied[TAIL]; last[n] = applied[n];
        promised[n] = reserved[TAIL]; after[n] = NEVER;
#ifdef NO_INHERIT
        promised[n] = high[applied[n]];
#endif
#ifndef NO_SERIAL
        grant[TAIL] = 0;
#endif
        count()
     :: role[n] == AGREED && last[n] >= committed -> role[n] = FULL; after[n] = last[n]; new_epoch()
     :: else
     fi;
     n = 0; i = 0
     }
  od
}
