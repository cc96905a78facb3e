/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/copy/in_place.h"

#include <poll.h>
#include <string.h>

#include "agent/volume/copy/local_priv.h"
#include "common/base/time.h"

enum in_place_change in_place_change(const struct local_copy *c, size_t i)
{
    const struct local_volume *v = &c->volumes[i];

    if (v->modified)
        return IN_PLACE_CHANGED;
    return v->live || c->partial || v->scanned_stable ? IN_PLACE_UNCHANGED : IN_PLACE_UNKNOWN;
}

/* The fingerprint of the scan stays for as long as it describes the volume. */
static int compare(struct local_copy *c, struct local_volume *v, struct sw_err *err)
{
    const struct local_copy_result before = v->result;

    if (local_run_pass(c, v, LOCAL_COMPARE, err) < 0)
        return err->code;
    v->modified |= c->partial ? local_rest_has_changed(v)
                              : memcmp(v->digest, v->scanned_digest, sizeof(v->digest)) != 0;
    v->result.path = v->modified ? v->source : before.path;
    if (!v->modified)
        memcpy(v->result.fingerprint, before.fingerprint, sizeof(before.fingerprint));
    return 0;
}

static int mark(struct local_copy *c, struct local_volume *v, struct sw_err *err)
{
    const bool changed_in_pause = v->result.changed_in_pause;

    if (local_run_pass(c, v, LOCAL_MARK, err) < 0)
        return err->code;
    v->modified = true;
    v->result.path = v->source;
    v->result.changed_in_pause = changed_in_pause;
    return 0;
}

int in_place_compare(struct local_copy *c, struct sw_err *err)
{
    for (size_t i = 0; i < c->n_volumes; i++) {
        const bool changed_in_pause = c->volumes[i].result.changed_in_pause;

        if (!c->volumes[i].live && compare(c, &c->volumes[i], err) < 0)
            return err->code;
        c->volumes[i].result.changed_in_pause = changed_in_pause;
    }
    return 0;
}

/* A mark must not fall into the tick of the clock in which the reader has seen the file. */
static void wait_for_next_tick(void)
{
    (void)poll(NULL, 0, COPY_TICK_MS);
}

int in_place_begin(struct local_copy *c, struct sw_err *err)
{
    wait_for_next_tick();
    for (size_t i = 0; i < c->n_volumes; i++) {
        struct local_volume *v = &c->volumes[i];

        if (!v->live && in_place_change(c, i) == IN_PLACE_UNCHANGED && compare(c, v, err) < 0)
            return err->code;
        if (in_place_change(c, i) != IN_PLACE_UNCHANGED && mark(c, v, err) < 0)
            return err->code;
        v->result.changed_in_pause = false;
    }
    c->instant_ns = sw_now_ns();
    return 0;
}

/* A volume that is not read again was as at its scan when the pause began, so later changes do not matter. */
int in_place_end(struct local_copy *c, struct sw_err *err)
{
    for (size_t i = 0; i < c->n_volumes; i++) {
        if (c->volumes[i].modified && compare(c, &c->volumes[i], err) < 0)
            return err->code;
    }
    return 0;
}

int in_place_finish(struct local_copy *c, struct sw_err *err)
{
    wait_for_next_tick();
    for (size_t i = 0; i < c->n_volumes; i++) {
        if (c->volumes[i].modified && mark(c, &c->volumes[i], err) < 0)
            return err->code;
    }
    return 0;
}
