/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/node/release.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/rules/node/software.h"

#define NAMED_MAX  4 /* nodes named in one message */
#define NAME_CHARS 64

uint32_t sw_release_of_version(const char *version)
{
    if (version[0] == '\0' || sw_version_is_older(version, SW_RELEASE_PREVIOUS_NAME))
        return 0;
    if (sw_version_is_older(version, SW_RELEASE_NAME))
        return SW_RELEASE_PREVIOUS;
    return sw_version_is_older(SW_RELEASE_NAME ".999", version) ? SW_RELEASE + 1 : SW_RELEASE;
}

int sw_release_admit(const char *who, uint32_t release, uint32_t cluster, struct sw_err *err)
{
    if (release < SW_RELEASE_PREVIOUS)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "%.*s runs a release before swarm " SW_RELEASE_PREVIOUS_NAME
                          ", which does not work with " SW_RELEASE_NAME
                          ": upgrade to " SW_RELEASE_PREVIOUS_NAME
                          " first, or stop swarm there, install " SW_RELEASE_NAME " and reboot",
                          NAME_CHARS, who);
    if (release < cluster)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "%.*s runs swarm " SW_RELEASE_PREVIOUS_NAME
                          ", but this cluster needs " SW_RELEASE_NAME ": install " SW_RELEASE_NAME
                          " there",
                          NAME_CHARS, who);
    return 0;
}

int sw_release_check_client(uint32_t client, uint32_t daemon, struct sw_err *err)
{
    if (daemon < SW_RELEASE_PREVIOUS)
        return sw_release_admit("the daemon", daemon, 0, err);
    if (daemon > client && daemon - client > 1)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "this client is more than one release older than the daemon: install "
                          "the client of the version that \"swarm version\" shows for the server");
    if (client > daemon && client - daemon > 1)
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "this client is more than one release newer than the daemon: upgrade the "
            "cluster one release at a time with \"swarm node upgrade --all PACKAGE\", "
            "or use a client of its release");
    return 0;
}

int sw_release_refuse(const char *what, const struct sw_strs *missing, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;

    for (size_t i = 0; i < missing->n && i < NAMED_MAX; i++)
        sw_buf_printf(&names, "%s%.*s", i > 0 ? ", " : "", NAME_CHARS, missing->v[i]);
    if (missing->n > NAMED_MAX)
        sw_buf_printf(&names, " and %zu more", missing->n - NAMED_MAX);
    return sw_err_set(err, SW_E_PRECONDITION,
                      "%s needs swarm " SW_RELEASE_NAME " on every node, and it is missing on %s: "
                      "run \"swarm node upgrade --all\", or remove nodes that are gone for good",
                      what, sw_buf_str(&names));
}
