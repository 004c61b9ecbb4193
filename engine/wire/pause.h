/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How a head tells a client that a backup has paused transactions (T18).
 */
#ifndef WIRE_PAUSE_H
#define WIRE_PAUSE_H

#define WIRE_PAUSED_DELAY_US 10000u /* in the BUSY that answers a HOLD */

#endif
