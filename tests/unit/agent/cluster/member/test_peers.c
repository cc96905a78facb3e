/* SPDX-License-Identifier: Apache-2.0
 * Tests for the authorization of other nodes on the peer port. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "proto/pb.h"
#include "tests/unit/common/rpc/world.h"

static struct member m;
static unsigned saves;

int member_files_save(const struct member_files *files, const struct sw_identity *id,
                      const Swarm__V1__NodeFile *node, struct sw_err *err)
{
    (void)files;
    (void)id;
    (void)node;
    (void)err;
    saves++;
    return 0;
}

static void begin(struct fixture *f)
{
    f->server = world_listen(&f->w, &(struct sw_rpc_listen){ .verify = peers_verify, .arg = &m },
                             NULL, f->address);
    m = (struct member){ .node = pb_new(&swarm__v1__node_file__descriptor), .peers = f->server };
    saves = 0;
}

static void end(void)
{
    peers_forget(&m);
    pb_free(m.node);
}

static Swarm__V1__NodeListEntry *only_entry(void)
{
    size_t it = 0;

    return sw_map_next(&m.node_list, &it);
}

static void send_node_list(struct sw_identity *listed, struct sw_identity *removed)
{
    Swarm__V1__NodeList node_list = SWARM__V1__NODE_LIST__INIT;
    Swarm__V1__TableUpdate copy = SWARM__V1__TABLE_UPDATE__INIT;
    Swarm__V1__NodeListEntry entry = SWARM__V1__NODE_LIST_ENTRY__INIT;
    Swarm__V1__NodeListEntry *list = &entry;
    ProtobufCBinaryData gone = { SW_ID_BYTES, removed != NULL ? removed->cert.node_id.b : NULL };

    entry.node_id = (ProtobufCBinaryData){ SW_ID_BYTES, listed->cert.node_id.b };
    copy.complete = true;
    copy.n_listed = 1;
    copy.listed = &list;
    node_list.n_removed = removed != NULL;
    node_list.removed = &gone;
    peers_set_revoked(&m, &node_list);
    assert_int_equal(peers_on_node_list(&m, &copy), 0);
}

static void refused(struct fixture *f, struct sw_identity *id)
{
    memset(&f->at_dialer, 0, sizeof(f->at_dialer));
    dial_fails(f, &(struct sw_rpc_dial){ .identity = id }, SW_E_PERMISSION, "is not a member");
    memset(&f->at_dialer, 0, sizeof(f->at_dialer));
}

static void removed_node_is_disconnected_and_refused(void **state)
{
    struct fixture *f = *state;
    struct answer a;

    begin(f);
    refused(f, f->w.worker); /* no node list yet */
    send_node_list(f->w.worker, NULL);
    ask(&f->w, dial_up(f, &(struct sw_rpc_dial){ 0 }), METHOD_ECHO, "x", &a);
    assert_int_equal(a.err.code, 0);
    send_node_list(f->w.manager, NULL);
    run_until(&f->w, &f->at_dialer.downs, 1);
    refused(f, f->w.worker);
    assert_int_equal(saves, 0);
    end();
}

static void node_list_changes_by_differences_and_by_whole_copies_only(void **state)
{
    Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;
    struct fixture *f = *state;
    ProtobufCBinaryData id = { SW_ID_BYTES, f->w.worker->cert.node_id.b };
    struct sw_rpc_peer worker = { .role = SW_ROLE_WORKER, .node_id = f->w.worker->cert.node_id };

    begin(f);
    send_node_list(f->w.worker, NULL);
    u.complete = u.more = true;
    assert_int_equal(peers_on_node_list(&m, &u), 0);
    assert_int_equal(peers_verify(&worker, &m, &f->w.err), 0);
    u.complete = u.more = false;
    assert_int_equal(peers_on_node_list(&m, &u), 0);
    assert_int_equal(peers_verify(&worker, &m, &f->w.err), SW_E_PERMISSION);

    send_node_list(f->w.worker, NULL);
    (void)dial_up(f, &(struct sw_rpc_dial){ 0 });
    u.n_unlisted = 1;
    u.unlisted = &id;
    assert_int_equal(peers_on_node_list(&m, &u), 0);
    run_until(&f->w, &f->at_dialer.downs, 1);
    refused(f, f->w.worker);
    end();
}

static void unlisted_manager_is_anonymous_and_removed_manager_is_refused(void **state)
{
    struct fixture *f = *state;
    struct sw_rpc_peer manager;
    struct sw_rpc_conn *c;
    struct answer a;

    begin(f);
    c = dial_up(f, &(struct sw_rpc_dial){ .identity = f->w.manager });
    manager = f->at_dialer.peer;
    ask(&f->w, c, METHOD_ECHO, "x", &a);
    assert_int_equal(a.err.code, SW_E_PERMISSION);
    sw_rpc_conn_close(c);
    assert_int_equal(peers_verify_manager(&m, &manager, &f->w.err), 0);
    send_node_list(f->w.worker, f->w.manager);
    assert_int_equal(saves, 1);
    peers_forget(&m); /* as after a restart */
    refused(f, f->w.manager);
    assert_int_equal(peers_verify_manager(&m, &manager, &f->w.err), SW_E_UNAVAILABLE);
    m.member_request.trust_remotes = true; /* as after "swarm join ADDRESS" */
    assert_int_equal(peers_verify_manager(&m, &manager, &f->w.err), 0);
    m.member_request.trust_remotes = false;
    end();
}

static void restored_manager_is_accepted_unless_it_was_demoted(void **state)
{
    struct fixture *f = *state;
    struct sw_rpc_peer old = { .role = SW_ROLE_MANAGER,
                               .node_id = f->w.manager->cert.node_id,
                               .serial = 1 };

    begin(f);
    send_node_list(f->w.manager, NULL);
    only_entry()->ended_serial = 2;
    assert_int_equal(peers_verify_manager(&m, &old, &f->w.err), 0);
    assert_int_equal(peers_verify(&old, &m, &f->w.err), 0);
    assert_int_equal(old.kind, SW_RPC_ANONYMOUS);
    only_entry()->min_serial = 3;
    assert_int_equal(peers_verify_manager(&m, &old, &f->w.err), SW_E_UNAVAILABLE);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(removed_node_is_disconnected_and_refused),
        T(node_list_changes_by_differences_and_by_whole_copies_only),
        T(unlisted_manager_is_anonymous_and_removed_manager_is_refused),
        T(restored_manager_is_accepted_unless_it_was_demoted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
