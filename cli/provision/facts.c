/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/facts.h"

#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"

#define CLOCK_SKEW_MAX_S 60 /* what the nodes tolerate when they order events */

/* Copies the value of the last line that begins with @prefix. */
static void read_text(const struct strv *lines, const char *prefix, char *out, size_t size)
{
    const char *value = "";
    size_t n = 0;

    for (size_t i = 0; i < lines->n; i++)
        if (text_prefix(lines->v[i], prefix))
            value = lines->v[i] + strlen(prefix);
    for (; value[n] != '\0' && n < size - 1; n++)
        out[n] = (char)(value[n] >= ' ' && value[n] <= '~' ? value[n] : '?');
    out[n] = '\0';
}

static void read_value(const struct strv *lines, const char *prefix, char out[FACT_MAX])
{
    read_text(lines, prefix, out, FACT_MAX);
}

int facts_parse(const char *text, struct facts *out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    struct facts f = { 0 };
    char time[FACT_MAX];

    text_split(text, '\n', &lines);
    read_value(&lines, "system=", f.system);
    read_value(&lines, "hostname=", f.hostname);
    read_value(&lines, "kernel=", f.kernel);
    read_value(&lines, "arch=", f.arch);
    read_value(&lines, "format=", f.format);
    read_value(&lines, "package=", f.package);
    read_value(&lines, "version=", f.version);
    read_value(&lines, "state=", f.state);
    read_value(&lines, "node=", f.node);
    read_value(&lines, "instance=", f.instance);
    read_value(&lines, "time=", time);
    f.manager = strv_has(&lines, "manager=true");
    f.docker = strv_has(&lines, "docker=true");
    f.unpackaged = strv_has(&lines, "unpackaged=true");
    if (*f.arch == '\0' || *f.state == '\0' || text_int(time, &f.time_s, err) < 0 || f.time_s < 0)
        return sw_err_set(err, SW_E_PROTOCOL, "the machine's description of itself is incomplete");
    *out = f;
    return 0;
}

int facts_parse_release(const char *text, char version[FACT_MAX], struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    char reason[SW_ERR_MSG_MAX];
    char found[FACT_MAX] = "";

    text_split(text, '\n', &lines);
    read_text(&lines, "unavailable=", reason, sizeof(reason));
    if (*reason != '\0')
        return sw_err_set(err, SW_E_NOT_FOUND, "%s", reason);
    read_value(&lines, "release=", found);
    if (*found == '\0')
        return sw_err_set(err, SW_E_PROTOCOL, "the machine did not report the release's version");
    memcpy(version, found, sizeof(found));
    return 0;
}

void facts_values(const char *text, const char *prefix, struct strv *values)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };

    text_split(text, '\n', &lines);
    for (size_t i = 0; i < lines.n; i++)
        if (text_prefix(lines.v[i], prefix))
            strv_add(values, lines.v[i] + strlen(prefix));
}

static int check_state(const struct facts *f, struct sw_err *err)
{
    if (strcmp(f->state, "stopped") == 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the machine has the state of a swarm, but swarmd does not answer: run "
                          "'systemctl start swarmd' on it, or delete the state with 'apt-get "
                          "purge swarmd'");
    if (strcmp(f->state, "locked") == 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the machine is a locked manager: run 'swarm unlock' on it");
    return 0;
}

int facts_may_join(const struct facts *f, bool listed, struct sw_err *err)
{
    if (strcmp(f->state, "inactive") == 0)
        return 0;
    if (check_state(f, err) < 0)
        return err->code;
    if (listed)
        return FACTS_MEMBER;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "the machine is a %s of another swarm, or was removed from this one: run "
                      "'swarm leave' on it first",
                      f->manager ? "manager" : "worker");
}

/* The first host may have been reinstalled, and this one may hold the cluster's data. */
int facts_may_join_new(const struct facts *f, struct sw_err *err)
{
    if (strcmp(f->state, "inactive") == 0)
        return 0;
    if (check_state(f, err) < 0)
        return err->code;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "the machine is a %s of an existing swarm, and the first host is in none: to "
                      "add machines to that swarm, name %s first; for a new one, omit this machine",
                      f->manager ? "manager" : "worker",
                      f->manager ? "this one" : "one of its managers");
}

int facts_may_init(const struct facts *f, struct sw_err *err)
{
    if (strcmp(f->state, "inactive") == 0)
        return 0;
    if (check_state(f, err) < 0)
        return err->code;
    if (f->manager)
        return FACTS_MEMBER;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "the machine is a worker of a swarm: run 'swarm leave' on it first");
}

int facts_check_identity(const struct facts *f, const char *id, const char *hostname,
                         struct sw_err *err)
{
    if (strcmp(f->state, "stopped") == 0 ? strcmp(f->hostname, hostname) == 0
                                         : strcmp(f->node, id) == 0)
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "the login leads to the machine %s, which is not this node", f->hostname);
}

int facts_check_deb(const struct facts *f, struct sw_err *err)
{
    if (strcmp(f->format, "deb") == 0)
        return 0;
    return sw_err_set(err, SW_E_NOT_FOUND,
                      "the machine needs the %s package: name a release directory with --release",
                      f->format);
}

int facts_check_clock(const struct facts *f, int64_t other_s, const char *other, struct sw_err *err)
{
    long long ahead_s = f->time_s - other_s;

    if (llabs(ahead_s) <= CLOCK_SKEW_MAX_S)
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "the machine's clock is %lld seconds %s that of %s: synchronize both, for "
                      "example with 'timedatectl set-ntp true'",
                      llabs(ahead_s), ahead_s > 0 ? "ahead of" : "behind", other);
}
