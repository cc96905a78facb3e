/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/skew.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/rules/node/release.h"

static const char *version_of(const json_t *node)
{
    return js_str(node, "Description.Engine.EngineVersion");
}

static const char *name_of(const json_t *node)
{
    return js_str(node,
                  *js_str(node, "Description.Hostname") != '\0' ? "Description.Hostname" : "ID");
}

/* The former node of a machine has the hostname of the present one. */
static const char *unique_name_of(const json_t *nodes, const json_t *node)
{
    const json_t *other;
    size_t i;

    json_array_foreach(nodes, i, other)
    {
        if (other != node && strcmp(name_of(other), name_of(node)) == 0)
            return js_str(node, "ID");
    }
    return name_of(node);
}

bool skew_is_over(const json_t *cluster)
{
    return js_int(cluster, "Release") >= SW_RELEASE;
}

bool skew_is_upgrade(const char *from, const char *to)
{
    return sw_release_of_version(from) < SW_RELEASE && sw_release_of_version(to) >= SW_RELEASE;
}

int skew_check_deploy(const json_t *nodes, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs missing = { 0 };
    const json_t *node;
    size_t i;

    json_array_foreach(nodes, i, node)
    {
        if (sw_release_of_version(version_of(node)) < SW_RELEASE)
            sw_strs_insert(&missing, unique_name_of(nodes, node));
    }
    return missing.n > 0 ? sw_release_refuse("a deploy", &missing, err) : 0;
}

/* The leader raises the cluster's number a moment after the last node has reported its own. */
static uint32_t lowest_accepted(const json_t *nodes, const json_t *cluster)
{
    struct sw_err mixed;
    const bool all_have = json_array_size(nodes) > 0 && skew_check_deploy(nodes, &mixed) == 0;

    return (uint32_t)SW_MAX(js_int(cluster, "Release"),
                            (int64_t)(all_have ? SW_RELEASE : SW_RELEASE_PREVIOUS));
}

int skew_check_node(const char *who, const char *running, const char *version, struct sw_err *err)
{
    const uint32_t from = sw_release_of_version(running), to = sw_release_of_version(version);

    /* The previous release is the way to this one. Its package refuses what is too old for it. */
    if (*running == '\0' || (from == 0 && to <= SW_RELEASE_PREVIOUS))
        return 0;
    if (from == 0)
        return sw_release_admit(who, from, 0, err);
    if (to > from + 1 || from > to + 1)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "%.64s runs swarm %.*s, and %.*s is more than one release away: "
                          "install " SW_RELEASE_NAME " on every node first",
                          who, (int)strcspn(running, "+"), running, (int)strcspn(version, "+"),
                          version);
    return 0;
}

int skew_check_package(const json_t *nodes, const json_t *cluster, const char *version,
                       struct sw_err *err)
{
    const uint32_t release = sw_release_of_version(version);
    const int len = (int)strcspn(version, "+");
    const json_t *node;
    size_t i;

    if (release == 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the package has version %.*s, but this client installs only "
                          "swarm " SW_RELEASE_PREVIOUS_NAME " or later",
                          len, version);
    if (release <= SW_RELEASE && release < lowest_accepted(nodes, cluster))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the package has version %.*s, which this cluster no longer accepts, "
                          "because every node has been upgraded to a later release",
                          len, version);
    json_array_foreach(nodes, i, node)
    {
        if (strcmp(js_str(node, "Status.State"), "down") != 0 &&
            skew_check_node(name_of(node), version_of(node), version, err) < 0)
            return err->code;
    }
    return 0;
}

int skew_check_machine(const json_t *nodes, const char *version, struct sw_err *err)
{
    if (*version == '\0') /* it has no package and does not run; the leader checks it */
        return 0;
    if (sw_release_admit("the machine", sw_release_of_version(version),
                         lowest_accepted(nodes, NULL), err) < 0)
        return err->code;
    return skew_check_package(nodes, NULL, version, err);
}
