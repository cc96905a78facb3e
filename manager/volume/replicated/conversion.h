/* SPDX-License-Identifier: Apache-2.0
 * conversion.h - why the leader has canceled the conversion of a volume. Pure.
 *
 * A volume that stays local has no record, so the reason is kept in one of its own. That is a REMOVING
 * record without nodes. */
#ifndef SWARM_MANAGER_VOLUME_REPLICATED_CONVERSION_H
#define SWARM_MANAGER_VOLUME_REPLICATED_CONVERSION_H

#include "manager/volume/replicated/record.h"

/** replicated_conversion_note_failure() - store @text, which is copied, for the volume @name. */
void replicated_conversion_note_failure(const struct view *v, const char *name, const char *text,
                                        int64_t now_ns, struct txn *x);
/** replicated_conversion_clear_failure() - delete that text, if there is one. */
void replicated_conversion_clear_failure(const struct view *v, const char *name, struct txn *x);
/** replicated_conversion_failure() - that text, borrowed from the view; "" if there is none. */
const char *replicated_conversion_failure(const struct view *v, const char *name);
/** replicated_conversion_volume() - the name of the volume if @r holds such a text, borrowed; or NULL. */
const char *replicated_conversion_volume(const Swarm__V1__Resource *r);

#endif
