/* SPDX-License-Identifier: Apache-2.0
 * Tests for renewal without a session: only a certificate from the swarm's own root CA is
 * accepted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/base/problem/problem.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "common/base/time.h"
#include "proto/pb.h"
#include "tests/unit/common/rpc/world.h"

static struct ask_options asked;
static bool disk_full;

int ask_start(struct ask **out, const struct ask_options *o, struct sw_err *err)
{
    (void)err;
    asked = *o;
    *out = NULL;
    return 0;
}

void ask_cancel(struct ask *k)
{
    (void)k;
}

int member_files_save(const struct member_files *files, const struct sw_identity *id,
                      const Swarm__V1__NodeFile *node, struct sw_err *err)
{
    (void)files;
    (void)id;
    (void)node;
    return disk_full ? sw_err_set(err, SW_E_EXHAUSTED, "no room") : 0;
}

void promote_apply_role(struct member *m)
{
    (void)m;
}

void manager_process_set_identity(struct manager_process *p)
{
    (void)p;
}

static Swarm__V1__NodeDescription *describe(void *arg)
{
    (void)arg;
    return NULL;
}

/* Start a renewal and answer it as a manager with the root key @root would. */
static void answer(struct member *m, const struct sw_root_key *root)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__JoinReply *r = pb_new(&swarm__v1__join_reply__descriptor);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    struct sw_cert_grant grant = { .node_id = m->identity->cert.node_id,
                                   .role = SW_ROLE_WORKER,
                                   .serial = 8,
                                   .now_ns = sw_now_ns() };
    ProtobufCBinaryData record = { root->root.record_len, (uint8_t *)(uintptr_t)root->root.record };
    const struct sw_identity *keys;
    struct sw_cert_request wish;
    struct sw_cert cert;
    struct sw_err err;

    m->renew_at_ns = 0;
    renew_check(m);
    keys = m->fresh != NULL ? m->fresh : m->identity;
    memcpy(wish.public_key, keys->sign.public_key, SW_KEY_BYTES);
    memcpy(wish.static_key, keys->dh.public_key, SW_KEY_BYTES);
    assert_int_equal(sw_cert_issue(&cert, root, &wish, &grant, &err), 0);
    assert_int_equal(pb_set_bytes(&r->certificate, cert.bytes, cert.len), 0);
    r->n_roots = 1;
    r->roots = &record;
    assert_int_equal(pb_pack(r, &bytes), 0);
    r->n_roots = 0;
    r->roots = NULL;
    asked.done(bytes.data, bytes.len, NULL, asked.arg);
}

static void renewal_needs_a_trusted_root_and_saves_new_keys_first(void **state)
{
    struct fixture *f = *state;
    struct session_options o = { .loop = &f->w.loop, .describe = describe };
    struct member *m = calloc(1, sizeof(*m));
    Swarm__V1__NodeFile node = SWARM__V1__NODE_FILE__INIT;
    struct sw_root_key other;

    assert_non_null(m);
    m->o.loop = &f->w.loop;
    m->state = MEMBER_IN;
    m->node = &node;
    m->files = (struct member_files){ .sealed = true, .lock = 5 };
    m->identity = sw_identity_ref(f->w.worker);
    m->session = session_new(&o);
    sw_timer_init(&m->renew, m->o.loop, renew_check, m);

    assert_int_equal(
        sw_root_key_make(&other, &f->w.worker->cert.cluster_id, sw_now_ns(), &f->w.err), 0);
    answer(m, &other);
    assert_int_equal(m->identity->cert.serial, 7);
    assert_false(problem_is_set("node-certificate", 0));
    m->identity->cert.not_after_ns = sw_now_ns() + 1;
    disk_full = true;
    answer(m, &f->w.root); /* new keys that cannot be saved are not used */
    assert_int_equal(m->identity->cert.serial, 7);
    assert_true(problem_is_set("node-certificate", 0));
    answer(m, &f->w.root);
    assert_false(problem_is_set("node-certificate", 0));
    assert_memory_equal(m->identity->dh.public_key, f->w.worker->dh.public_key, SW_KEY_BYTES);
    assert_int_equal(m->identity->cert.serial, 8);
    assert_memory_equal(m->identity->roots[0].digest, f->w.root.root.digest, SW_SHA256_BYTES);
    assert_true(member_files_exposed(&m->files));
    disk_full = false;
    answer(m, &f->w.root);
    assert_false(member_files_exposed(&m->files));
    assert_memory_not_equal(m->identity->dh.public_key, f->w.worker->dh.public_key, SW_KEY_BYTES);

    sw_timer_fini(&m->renew);
    session_free(m->session);
    sw_identity_unref(m->identity);
    free(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(renewal_needs_a_trusted_root_and_saves_new_keys_first),
    };

    return cmocka_run_group_tests_name("renew", tests, NULL, NULL);
}
