/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/host_ip.h"

#include <string.h>

#include "common/base/macro.h"

/* Multicast, reserved and broadcast; IPv4-mapped; link-local, which needs an interface. */
static const char *const unusable[] = { "224.0.0.0/3", "ff00::/8", "::ffff:0:0/96", "fe80::/10" };

int sw_host_ip_parse(const char *text, struct sw_ip *out, struct sw_err *err)
{
    struct sw_ip ip = { 0 };

    if (text[0] != '\0' && strcmp(text, SW_HOST_IP_ALL) != 0 && !sw_ip_parse(text, &ip))
        return sw_err_set(err, SW_E_INVALID, "invalid IP address: %.80s", text);
    for (size_t i = 0; ip.len != 0 && i < SW_ARRAY_LEN(unusable); i++) {
        struct sw_prefix p;

        if (sw_prefix_parse(unusable[i], &p) && sw_prefix_has(p, ip))
            return sw_err_set(err, SW_E_INVALID, "cannot publish a port on %s, which is in %s",
                              text, unusable[i]);
    }
    *out = ip;
    return 0;
}

int sw_host_ip_check_ingress(struct sw_ip ip, struct sw_err *err)
{
    if (!sw_ip_equal(ip, (struct sw_ip){ 16, { [15] = 1 } }))
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      "the routing mesh cannot publish a port on ::1; use 127.0.0.1 or host mode");
}

struct sw_ip sw_host_ip_of(const char *text)
{
    struct sw_ip ip = { 0 };

    (void)sw_ip_parse(text, &ip);
    return ip;
}

bool sw_host_ip_is_unspecified(struct sw_ip ip)
{
    return sw_ip_equal(ip, (struct sw_ip){ .len = ip.len });
}

bool sw_host_ip_overlap(struct sw_ip a, struct sw_ip b)
{
    if (a.len == 0 || b.len == 0)
        return true;
    return a.len == b.len &&
           (sw_host_ip_is_unspecified(a) || sw_host_ip_is_unspecified(b) || sw_ip_equal(a, b));
}

bool sw_host_ip_text_overlap(const char *a, const char *b)
{
    return sw_host_ip_overlap(sw_host_ip_of(a), sw_host_ip_of(b));
}

int sw_host_ip_check(const char *text, bool ingress, struct sw_err *err)
{
    struct sw_ip ip = { 0 };

    if (text[0] == '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "must be an IP address, or \"" SW_HOST_IP_ALL "\" for all addresses");
    if (sw_host_ip_parse(text, &ip, err) < 0)
        return err->code;
    return ingress ? sw_host_ip_check_ingress(ip, err) : 0;
}

const char *sw_host_ip_choose(const char *label, const char *own, bool ingress)
{
    struct sw_err ignored;

    if (label != NULL && sw_host_ip_check(label, ingress, &ignored) == 0)
        return label;
    return label == NULL || sw_host_ip_of(own).len != 0 ? own : SW_HOST_IP_FALLBACK;
}

/* Not listed: ports that web applications use too, such as 8123 and 9000, and those for TLS. */
const char *sw_host_ip_database(uint32_t target, bool tcp)
{
    static const struct {
        uint32_t port;
        const char *name;
    } known[] = {
        { 1433, "SQL Server" },  { 1521, "Oracle" },        { 1883, "MQTT" },
        { 2181, "ZooKeeper" },   { 2379, "etcd" },          { 3306, "MySQL" },
        { 4222, "NATS" },        { 5432, "PostgreSQL" },    { 5672, "AMQP" },
        { 5984, "CouchDB" },     { 6379, "Redis" },         { 6432, "PgBouncer" },
        { 7687, "Neo4j" },       { 8086, "InfluxDB" },      { 9042, "Cassandra" },
        { 9092, "Kafka" },       { 9200, "Elasticsearch" }, { 11211, "Memcached" },
        { 11300, "Beanstalkd" }, { 26257, "CockroachDB" },  { 26379, "Redis Sentinel" },
        { 27017, "MongoDB" },    { 33060, "MySQL" },        { 61616, "ActiveMQ" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++)
        if (known[i].port == target && (tcp || target == 11211))
            return known[i].name;
    return NULL;
}
