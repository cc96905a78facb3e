/* SPDX-License-Identifier: Apache-2.0
 * fake.h - a cluster and a proposer that decides when the test says so. */
#ifndef SWARM_TESTS_UNIT_MANAGER_API_CONTROL_FAKE_H
#define SWARM_TESTS_UNIT_MANAGER_API_CONTROL_FAKE_H

#include "manager/api/control/control.h"
#include "tests/sim/model.h"

enum { PROPOSALS = 8 };

struct fake {
    struct model m;
    struct control c;
    struct {
        struct txn *x;
        proposer_done *done;
        void *arg;
    } queue[PROPOSALS];
    unsigned n;            /* proposals not decided yet */
    int fail;              /* code that proposals are refused with, at once and when decided */
    unsigned transactions; /* applied */
    size_t most_changes;   /* of one of them, before what follows from it */
};
extern struct fake f;

/* What became of a request. */
struct outcome {
    unsigned fired;
    char id[SW_ID_CHARS + 1];
    struct sw_err err;
};

int fake_setup(void **state);
int fake_teardown(void **state);
/** decide() - apply the oldest proposal, as the store does, and tell. */
void decide(void);
void on_done(void *arg, const char *id, const struct sw_err *err); /* @arg: struct outcome */
/** is_refused() - at once, with this code and text; nothing was proposed. */
void is_refused(int r, const struct sw_err *err, int code, const char *text);
const char *id_of(uint64_t key);
uint64_t version_of(uint64_t key);
Swarm__V1__ServiceSpec *spec_of(Swarm__V1__Service *s); /* frees the rest */
/** touch() - a change by the system: a new version, the same specification. */
void touch(uint64_t key);

static inline int create_anonymously(struct control *c, Swarm__V1__ServiceSpec *spec,
                                     control_done *done, void *arg, struct sw_err *err)
{
    return control_service_create(c, spec, &(struct control_origin){ 0 }, done, arg, err);
}

static inline const Swarm__V1__Secret *view_secret(const struct view *v, uint64_t key)
{
    return (const Swarm__V1__Secret *)view_object(v, key)->msg;
}

#endif
