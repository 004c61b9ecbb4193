/* SPDX-License-Identifier: BSD-3-Clause
 *
 * One partition of a class that is retired and used again (rule 20). The leader's commands may come
 * at any time. A node may skip any rings, and after a restart it may replay an old one. It never
 * serves the data of an earlier class, and never erases the data of a bucket that exists.
 */
#define ME 7 /* epochs */

byte epoch = 1;       /* of the cluster state */
bool retired[ME + 1]; /* the rings, by epoch */
byte begun[ME + 1];
bool has_bucket;
byte class = 1; /* counts the classes that have had the number */

byte ring; /* epoch of the node's ring */
byte copy_begun;
byte copy_of; /* the class whose data the node has; 0: none */

#ifdef RETIRES_WITH_BUCKET
#define MAY_RETIRE (!retired[epoch])
#else
#define MAY_RETIRE (!retired[epoch] && !has_bucket)
#endif
#ifdef BUCKET_IN_RETIRED
#define MAY_CREATE true
#else
#define MAY_CREATE (!retired[epoch])
#endif
#ifdef KEEPS_BEGUN
#define NEW_BEGUN begun[epoch - 1]
#else
#define NEW_BEGUN epoch
#endif
#ifdef ERASES_ANY_COPY
#define ERASES retired[ring]
#else
#define ERASES (retired[ring] && copy_begun < begun[ring])
#endif

inline adopt()
{
    if
    :: ERASES -> assert(copy_of != class || !has_bucket); copy_of = 0
    :: else
    fi
}

active proctype cluster()
{
end:
    do
    :: d_step { MAY_CREATE -> has_bucket = true }
    :: has_bucket = false
    :: d_step { epoch < ME && MAY_RETIRE -> epoch++; retired[epoch] = true; begun[epoch] = NEW_BEGUN }
    :: d_step { epoch < ME && retired[epoch] -> epoch++; begun[epoch] = NEW_BEGUN; class++ }
    od
}

active proctype node()
{
end:
    do
    :: atomic { select(ring : 1 .. epoch); adopt() }
    :: d_step { /* Rule 3: it serves only in the current chain epoch. */
           ring == epoch && !retired[ring] && has_bucket ->
           if
           :: copy_of == 0 || copy_begun != begun[ring] -> copy_begun = begun[ring]; copy_of = class
           :: else
           fi;
           assert(copy_of == class)
       }
    od
}
