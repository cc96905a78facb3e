/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the visualizer's password file and host names, identity.pb (plain and sealed), and
 * node.pb. */
// uses: agent_member
#include <string.h>

#include "agent/cluster/member/files.h"
#include "agent/cluster/member/visualizer.h"
#include "common/base/text.h"
#include "common/crypto/secret.h"
#include "proto/pb.h"
#include "tests/fuzz/files.h"

static struct sw_err err;

static void page(const uint8_t *data, size_t size)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VisualizerSetup *locked = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VisualizerSetup *named = NULL;
    char *hosts = strndup((const char *)data, size);
    struct visualizer_options o = { .password_file = files_put("password", data, size) };

    if (visualizer_setup_new(&locked, &o, &err) == 0 &&
        (strlen(locked->password) < VISUALIZER_PASSWORD_MIN || !sw_text_is_utf8(locked->password)))
        abort();
    o = (struct visualizer_options){ .hosts = (const char *[]){ hosts }, .n_hosts = 1 };
    (void)visualizer_setup_new(&named, &o, &err);
    free(hosts);
}

static void membership(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_identity_unref_ptr) struct sw_identity *id = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeFile *node = NULL;
    struct member_files f = { .dir = files_dir };

    (void)files_put("identity.pb", data, size);
    (void)files_put("node.pb", data, size);
    if (member_files_load(&f, &id, &node, &err) == 0 && f.sealed &&
        member_files_unseal(&f, &id, &err) == 0)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (sw_crypto_init(&err) < 0)
        return 0;
    page(data, size);
    membership(data, size);
    return 0;
}
