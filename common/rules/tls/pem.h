/* SPDX-License-Identifier: Apache-2.0
 * pem.h - find the blocks of a PEM text (RFC 7468). Pure.
 *
 * Text between blocks is ignored. Within a block, so are blanks, line ends and the escapes "\n" and
 * "\r", so a text that was indented, joined into one line or copied from JSON is read correctly. */
#ifndef SWARM_COMMON_RULES_TLS_PEM_H
#define SWARM_COMMON_RULES_TLS_PEM_H

#include "common/base/buf.h"
#include "common/base/err.h"

#define SW_PEM_MAX_BYTES (512 * 1024) /* enough for a distribution's bundle of roots */
#define SW_PEM_END       1

struct sw_pem {
    const char *rest; /* set it to the text, and all other members to zero */
    unsigned line;    /* where the block begins */
    char label[48];   /* such as "CERTIFICATE" */
    struct sw_buf der;
    unsigned lines_read; /* private */
};

/** sw_pem_next() - decode the next block into @p.
 * Return: 0; SW_PEM_END; SW_E_INVALID, also for an encrypted key, with a message that begins with
 * "line 3: " and quotes nothing but the label; -ENOMEM. */
[[nodiscard]] int sw_pem_next(struct sw_pem *p, struct sw_err *err);
/** sw_pem_write() - append @der to @out as a block in the strict format. */
void sw_pem_write(struct sw_buf *out, const char *label, const struct sw_buf *der);
/** sw_pem_fini() - wipe and free the block. Usable with SW_CLEANUP(). */
void sw_pem_fini(struct sw_pem *p);

#endif
