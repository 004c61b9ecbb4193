# SPDX-License-Identifier: BSD-3-Clause
#
# Ordered logs. They are a part of libtorc.
client_sources += files('checkpoint.c', 'client.c', 'copy.c', 'format.c', 'loader.c', 'log.c', 'reader.c', 'request.c', 'writer.c')
