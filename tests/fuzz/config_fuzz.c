/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Any text as a node's configuration, as the string of xa_open, and as the anchor of an XID. Each
 * refusal must have a message. The resolver is that of the unit tests, which asks nobody.
 */
#include <stdlib.h>
#include <string.h>

#include "drivers/config/config.h"
#include "engine/base/assert.h"
#include "lib/client/xa_resource.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct host_config config;
    char error[HOST_ERROR_BYTES] = "", *text = strndup((const char *)data, size);
    if (host_config_parse("input", (const char *)data, size, &config, error) == 0)
        host_config_free(&config);
    else
        TORC_ASSERT(error[0] != 0);

    struct xa_settings settings;
    struct xa_anchor anchor;
    XID xid;
    xa_error_clear();
    if (xa_settings_read(&settings, text) != XA_OK)
        TORC_ASSERT(torc_xa_error()[0] != 0);
    if (xa_anchor_read((struct torc_bytes){data, size}, "xa/", &xid))
        TORC_ASSERT(xa_anchor_write(&anchor, "xa/", &xid));
    free(text);
    return 0;
}
