/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/hosts.h"

#include <stdio.h>
#include <string.h>

#include "agent/net/model/table.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/file.h"
#include "common/rules/service/project_labels.h"

#define LOOPBACK 0x7f000001u
#define FILE_MAX ((size_t)16 << 20) /* hosts files that serve as block lists are large */

static void put_words(struct sw_buf *b, const char *key, const char *const *words, size_t n)
{
    if (n == 0)
        return;
    sw_buf_puts(b, key);
    for (size_t i = 0; i < n; i++) {
        sw_buf_putc(b, ' ');
        sw_buf_puts(b, words[i]);
    }
    sw_buf_putc(b, '\n');
}

static bool has_keyword(const char *line, const char *key)
{
    size_t len = strlen(key);

    return strncmp(line, key, len) == 0 && (line[len] == ' ' || line[len] == '\t');
}

/* Lines of the node's file that begin with @key, as they are. Return: whether one holds @sign. */
static bool put_node_lines(struct sw_buf *b, const char *path, const char *key, const char *sign)
{
    FILE *f = fopen(path, "re");
    char line[1024];
    bool found = false;

    if (f == NULL)
        return false;
    while (fgets(line, sizeof(line), f) != NULL) {
        if (!has_keyword(line, key))
            continue;
        line[strcspn(line, "\n")] = '\0';
        sw_buf_puts(b, line);
        sw_buf_putc(b, '\n');
        found = found || strstr(line, sign) != NULL;
    }
    fclose(f);
    return found;
}

/* "domain" is an obsolete form of "search", and the last of either counts (resolv.conf(5)). The
 * single search domain "." stands for none. */
static void put_search(struct sw_buf *b, const struct net_dns *dns, const char *node_file)
{
    FILE *f = dns->n_search == 0 ? fopen(node_file, "re") : NULL;
    char line[1024];
    char last[sizeof(line)] = "";

    if (dns->n_search != 1 || strcmp(dns->search[0], ".") != 0)
        put_words(b, "search", dns->search, dns->n_search);
    if (f == NULL)
        return;
    while (fgets(line, sizeof(line), f) != NULL)
        if (has_keyword(line, "search") || has_keyword(line, "domain"))
            (void)snprintf(last, sizeof(last), "%.*s", (int)strcspn(line, "\n"), line);
    (void)fclose(f);
    if (last[0] != '\0')
        sw_buf_printf(b, "%s\n", last);
}

static bool has_ndots(const struct net_dns *dns)
{
    for (size_t i = 0; i < dns->n_options; i++)
        if (strncmp(dns->options[i], "ndots:", 6) == 0)
            return true;
    return false;
}

char *hosts_resolv_conf(const struct net_dns *dns, const char *node_file)
{
    struct sw_buf b = SW_BUF_INIT;
    bool ndots = has_ndots(dns);

    sw_buf_puts(&b, "nameserver " NET_RESOLVER_ADDR "\n");
    put_search(&b, dns, node_file);
    (void)put_node_lines(&b, node_file, "sortlist", "");
    if (dns->n_options > 0)
        put_words(&b, "options", dns->options, dns->n_options);
    else
        ndots = put_node_lines(&b, node_file, "options", "ndots:");
    if (!ndots) /* a service's name has no dot and must still be asked for as it is */
        sw_buf_puts(&b, "options ndots:0\n");
    return sw_buf_steal(&b);
}

bool hosts_needs_resolver(const struct net_attach *a, const char *node_file)
{
    char servers[HOSTS_SERVERS_MAX][64];
    struct sw_ip ip;
    size_t n;

    if (!a->bridge || a->n_attachments > 0)
        return true;
    if (a->dns.n_servers > 0)
        return false;
    n = hosts_node_servers(node_file, servers);
    for (size_t i = 0; i < n; i++)
        if (!sw_ip_parse(servers[i], &ip) || ip.len != 4 || ip.b[0] == LOOPBACK >> 24)
            return true;
    return n == 0;
}

/* What a container finds under its own name is what it tells others to reach it by: addresses on
 * its networks. That on the node's bridge is good for nobody else, and only named when it is all
 * there is. */
static bool is_named(const struct net_result *r, const struct net_iface *i, bool bridge)
{
    if (bridge && i->network == 0)
        return true; /* the container explicitly uses the default bridge */
    for (size_t k = 0; k < r->n_ifaces; k++)
        if (r->ifaces[k].network != 0 && !r->ifaces[k].ingress)
            return i->network != 0 && !i->ingress;
    return i->network == 0;
}

/* Append one extra host. "host-gateway" stands for @gateway, the node's address as seen from the
 * container. If the container has no gateway (0), such an entry is omitted. */
static void put_host(struct sw_buf *b, const char *line, uint32_t gateway)
{
    int len = (int)strcspn(line, " \t");
    const char *names = line + len + strspn(line + len, " \t");

    if (has_keyword(line, SW_HOST_SELF))
        return; /* see put_names() */
    if (!has_keyword(line, "host-gateway"))
        sw_buf_printf(b, "%.*s\t%s\n", len, line, names);
    else if (gateway != 0)
        sw_buf_printf(b, "%s\t%s\n", sw_ip4_text(gateway).s, names);
}

/* The address of the container's first gateway, or 0 if it has none. */
static uint32_t gateway_of(const struct net_result *r)
{
    for (size_t i = 0; i < r->n_ifaces; i++) {
        if (r->ifaces[i].gateway != 0)
            return r->ifaces[i].gateway;
    }
    return 0;
}

static void put_hosts(struct sw_buf *b, const struct net_attach *a, uint32_t gateway)
{
    sw_buf_puts(b, "127.0.0.1\tlocalhost\n");
    if (a->ip6 != NET_IP6_DISABLED)
        sw_buf_puts(b, "::1\tlocalhost ip6-localhost ip6-loopback\n"
                       "fe00::0\tip6-localnet\n"
                       "ff00::0\tip6-mcastprefix\n"
                       "ff02::1\tip6-allnodes\n"
                       "ff02::2\tip6-allrouters\n");
    for (size_t i = 0; i < a->n_hosts; i++)
        put_host(b, a->hosts[i], gateway);
}

/* Append the container's full name and its name without the domain: "web.example web". The extra hosts
 * that stand for the container come last, so that they do not change its canonical name. */
static void put_names(struct sw_buf *b, const struct net_attach *a)
{
    bool named = a->hostname != NULL && a->hostname[0] != '\0';
    const char *host = named ? a->hostname : a->container_id;
    int len = named ? (int)strlen(host) : 12;
    int first = named ? (int)strcspn(host, ".") : 12;

    if (a->domainname != NULL && a->domainname[0] != '\0')
        sw_buf_printf(b, "%.*s.%s %.*s", len, host, a->domainname, first, host);
    else if (first < len)
        sw_buf_printf(b, "%s %.*s", host, first, host);
    else
        sw_buf_printf(b, "%.*s", len, host);
    for (size_t i = 0; i < a->n_hosts; i++) {
        if (has_keyword(a->hosts[i], SW_HOST_SELF))
            sw_buf_puts(b, a->hosts[i] + strlen(SW_HOST_SELF));
    }
    sw_buf_puts(b, "\n");
}

char *hosts_file(const struct net_attach *a, const struct net_result *r)
{
    struct sw_buf b = SW_BUF_INIT;

    put_hosts(&b, a, gateway_of(r));
    for (size_t i = 0; i < r->n_ifaces; i++) {
        if (!is_named(r, &r->ifaces[i], a->bridge))
            continue;
        if (r->ifaces[i].addr != 0) {
            sw_buf_printf(&b, "%s\t", sw_ip4_text(r->ifaces[i].addr).s);
            put_names(&b, a);
        }
        if (r->ifaces[i].ip6.ip.len == 0)
            continue;
        sw_buf_printf(&b, "%s\t", sw_ip_text(r->ifaces[i].ip6.ip).s);
        put_names(&b, a);
    }
    return sw_buf_steal(&b);
}

/* Append the file at @path. Return: false if it cannot be read. */
static bool put_file(struct sw_buf *b, const char *path)
{
    struct sw_err ignored;

    return sw_file_read(path, FILE_MAX, b, &ignored) == 0;
}

char *hosts_own_file(const struct net_attach *a, const char *node_file)
{
    struct sw_buf b = SW_BUF_INIT;

    if (node_file == NULL || a->n_hosts > 0 || !put_file(&b, node_file))
        put_hosts(&b, a, node_file != NULL ? LOOPBACK : 0);
    return sw_buf_steal(&b);
}

char *hosts_own_resolv_conf(const struct net_dns *dns, const char *node_file)
{
    struct sw_buf b = SW_BUF_INIT;

    if (dns->n_servers + dns->n_search + dns->n_options == 0) {
        (void)put_file(&b, node_file);
        return sw_buf_steal(&b);
    }
    for (size_t i = 0; i < dns->n_servers; i++)
        put_words(&b, "nameserver", &dns->servers[i], 1);
    if (dns->n_servers == 0)
        (void)put_node_lines(&b, node_file, "nameserver", "");
    put_search(&b, dns, node_file);
    (void)put_node_lines(&b, node_file, "sortlist", "");
    put_words(&b, "options", dns->options, dns->n_options);
    if (dns->n_options == 0)
        (void)put_node_lines(&b, node_file, "options", "");
    return sw_buf_steal(&b);
}

size_t hosts_node_servers(const char *path, char out[HOSTS_SERVERS_MAX][64])
{
    FILE *f = fopen(path, "re");
    char line[1024];
    size_t n = 0;

    if (f == NULL)
        return 0;
    while (n < HOSTS_SERVERS_MAX && fgets(line, sizeof(line), f) != NULL)
        if (sscanf(line, " nameserver %63s", out[n]) == 1)
            n++;
    fclose(f);
    return n;
}
