/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/destination.h"

#include <ctype.h>
#include <string.h>

#include "cli/base/text.h"

#define SCHEME "ssh://"
#define ALNUM  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

static const char *host_of(const char *destination)
{
    const char *at = strrchr(destination, '@');

    return at != NULL ? at + 1 : destination;
}

/* ssh passes the user and the host to a shell if a ProxyCommand mentions them, so both are
 * restricted to the characters of real names. */
static bool is_name(const char *s, size_t len, const char *characters)
{
    return len > 0 && *s != '-' && strspn(s, characters) >= len;
}

static bool is_host_and_port(const char *s)
{
    bool bracketed = *s == '[';
    const char *host = s + bracketed;
    size_t len = strcspn(host, bracketed ? "]" : ":");
    const char *rest = host + len;
    struct sw_err ignored;
    uint64_t port = 0;

    if (!is_name(host, len, bracketed ? ALNUM ".:%" : ALNUM "._-+") ||
        (bracketed && *rest++ != ']'))
        return false;
    if (*rest == '\0')
        return true;
    return *rest == ':' && is_name(rest + 1, strlen(rest + 1), "0123456789") && rest[1] != '0' &&
           text_uint(rest + 1, &port, &ignored) == 0 && port <= UINT16_MAX;
}

int destination_parse(const char *text, char **out, struct sw_err *err)
{
    const char *start = text_prefix(text, SCHEME) ? text + strlen(SCHEME) : text;
    const char *host = host_of(start);
    size_t user_len = (size_t)(host - start); /* with the "@" */
    bool bare_ipv6 = strchr(host, ':') != NULL && text_is_ip(host);

    if (memchr(start, ':', user_len) != NULL)
        return sw_err_set(err, SW_E_INVALID, "an SSH destination cannot contain a password");
    if ((user_len > 0 && !is_name(start, user_len - 1, ALNUM "._-+@")) ||
        (!bare_ipv6 && !is_host_and_port(host)))
        return sw_err_set(err, SW_E_INVALID,
                          "invalid SSH destination \"%s\": expected [USER@]HOST[:PORT]", text);
    *out = bare_ipv6 ? cli_printf("%.*s[%s]", (int)user_len, start, host) : cli_strdup(start);
    return 0;
}

char *destination_of_url(const char *url)
{
    if (!text_prefix(url, SCHEME))
        return NULL;
    url += strlen(SCHEME);
    return cli_strndup(url, strcspn(url, "/"));
}

char *destination_user(const char *destination)
{
    const char *at = destination != NULL ? strrchr(destination, '@') : NULL;

    return at != NULL ? cli_strndup(destination, (size_t)(at - destination)) : cli_strdup("");
}

char *destination_with_user(const char *destination, const char *user)
{
    return cli_printf("%s%s%s", user, *user != '\0' ? "@" : "", host_of(destination));
}

const char *destination_label(const json_t *node)
{
    return js_text(json_object_get(js_get(node, "Spec.Labels"), DESTINATION_LABEL));
}

char *destination_own_user(const char *context, const json_t *self)
{
    SW_CLEANUP(sw_free_ptr) char *ours = destination_user(context);
    SW_CLEANUP(sw_free_ptr) char *labeled = destination_user(destination_label(self));

    return cli_strdup(strcmp(ours, labeled) != 0 ? ours : "");
}

char *destination_to_record(const json_t *node, const char *destination, const char *context,
                            const json_t *self)
{
    SW_CLEANUP(sw_free_ptr) char *labeled = destination_user(destination_label(node));
    SW_CLEANUP(sw_free_ptr) char *first = destination_user(destination_label(self));
    SW_CLEANUP(sw_free_ptr) char *ours = destination_user(context);
    SW_CLEANUP(sw_free_ptr) char *user = destination_user(destination);

    if (*first != '\0' && strcmp(ours, first) == 0) /* the first person */
        return cli_strdup(destination);
    if (*destination_label(node) != '\0')
        return *user != '\0' && strcmp(user, labeled) == 0 ? cli_strdup(destination) : NULL;
    if (*destination_label(self) != '\0' && *ours != '\0' && strcmp(user, ours) == 0)
        return destination_with_user(destination, first);
    return cli_strdup(destination);
}

char *destination_context_name(const char *destination)
{
    const char *host = host_of(destination);
    SW_CLEANUP(sw_free_ptr)
    char *name = *host == '[' ? cli_strndup(host + 1, strcspn(host + 1, "]"))
                              : cli_strndup(host, strcspn(host, ":"));

    for (char *c = name; *c != '\0'; c++)
        if (strchr(ALNUM "_.+-", *c) == NULL)
            *c = '-';
    if (strlen(name) < 2 || !isalnum((unsigned char)*name) || strcmp(name, "default") == 0)
        return cli_printf("swarm-%s", name);
    return sw_steal(name);
}

int destination_of_node(const json_t *node, const char *user, const char *context, bool is_self,
                        char **out, struct sw_err *err)
{
    const char *label = destination_label(node);
    const char *address = js_str(node, "Status.Addr");
    const char *login = context != NULL ? context : "";
    SW_CLEANUP(sw_free_ptr) char *found = NULL;
    SW_CLEANUP(sw_free_ptr) char *with_user = NULL;

    if (is_self && context != NULL)
        found = cli_strdup(context);
    else if (*label != '\0' && destination_parse(label, &found, err) < 0)
        return sw_err_wrap(err, "label " DESTINATION_LABEL);
    else if (*label == '\0' && text_is_ip(address)) /* a worker chooses this text */
        found = cli_printf("%.*s%s", (int)(host_of(login) - login), login, address);
    if (found == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the node has no known address");
    if (*user != '\0')
        with_user = destination_with_user(found, user);
    return destination_parse(with_user != NULL ? with_user : found, out, err);
}
