/* SPDX-License-Identifier: Apache-2.0
 * net_files.c - writes a container's /etc/hosts and /etc/resolv.conf.
 *
 * A start replaces them. A later change of the networks keeps what the container has edited. The
 * containers that share a network namespace each have a copy, and all copies are updated. */
#include <errno.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/net/hosts.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "common/rules/name.h"

#define EDITED_FILE_MAX ((size_t)1 << 20) /* a larger file is left as it is */

int ctr_check_net_files(const struct net_attach *a, struct sw_err *err)
{
    const struct net_dns *d = &a->dns;

    if (sw_name_lines("host name", &a->hostname, a->hostname != NULL, err) < 0 ||
        sw_name_lines("domain name", &a->domainname, a->domainname != NULL, err) < 0 ||
        sw_name_lines("extra host", a->hosts, a->n_hosts, err) < 0 ||
        sw_name_lines("name server", d->servers, d->n_servers, err) < 0 ||
        sw_name_lines("search domain", d->search, d->n_search, err) < 0)
        return err->code;
    return sw_name_lines("resolver option", d->options, d->n_options, err);
}

int ctr_write_net_files(const struct ctr *ctr, const char *hosts, const char *resolv_conf,
                        struct sw_err *err)
{
    int r = container_set_hosts(ctr->container, hosts, err);

    return r == 0 ? container_set_resolv_conf(ctr->container, resolv_conf, err) : r;
}

/* Return: the new text of the file @name; release with sw_free(). NULL with @err filled. */
static char *merged(const struct ctr *ctr, const char *name, const char *before, const char *after,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(ctr);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", bundle, name);
    SW_CLEANUP(sw_buf_fini) struct sw_buf current = SW_BUF_INIT;
    int r;

    (void)sw_err_set(err, -ENOMEM, "out of memory");
    r = sw_file_read(path, EDITED_FILE_MAX, &current, err);
    if (r == 0 && strlen(sw_buf_str(&current)) != current.len)
        r = sw_err_set(err, SW_E_INVALID, "%s is not a text file", name);
    if (r < 0)
        return NULL;
    return hosts_merge(r == SW_FILE_ABSENT ? before : sw_buf_str(&current), before, after);
}

static int merge_files(const struct ctr *ctr, const struct ctr_net_files *before,
                       const struct net_result *after, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *hosts = merged(ctr, "hosts", before->hosts, after->hosts, err);
    SW_CLEANUP(sw_free_ptr) char *resolv_conf = NULL;

    if (hosts != NULL)
        resolv_conf = merged(ctr, "resolv.conf", before->resolv_conf, after->resolv_conf, err);
    return resolv_conf != NULL ? ctr_write_net_files(ctr, hosts, resolv_conf, err) : err->code;
}

static void update(const struct ctr *ctr, const struct ctr_net_files *before,
                   const struct net_result *after)
{
    struct sw_err err;
    int r = before != NULL ? merge_files(ctr, before, after, &err)
                           : ctr_write_net_files(ctr, after->hosts, after->resolv_conf, &err);

    if (r < 0)
        log_warn("cannot update hosts and resolv.conf container=%.12s error=%s", ctr->id, err.msg);
}

static void update_sharers(const struct ctr *ctr, const struct ctr_net_files *before,
                           const struct net_result *after)
{
    sw_list_each(l, &ctr->table->list)
    {
        const struct ctr *other = sw_list_entry(l, struct ctr, link);

        if (ctr_runs_in_network_of(other, ctr))
            update(other, before, after);
    }
}

void ctr_copy_net_files(const struct ctr *ctr, const struct net_result *r)
{
    update_sharers(ctr, NULL, r);
}

void ctr_merge_net_files(const struct ctr *ctr, const struct ctr_net_files *before,
                         const struct net_result *after)
{
    update(ctr, before, after);
    update_sharers(ctr, before, after);
}
