/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper/challenge.h"

#include <string.h>
#include <strings.h>

#define WORD_MAX 64

static const char *skip(const char *p)
{
    return p + strspn(p, " \t,");
}

/* Reads a token (RFC 9110). Returns the rest of the string. */
static const char *take_word(const char *p, char out[WORD_MAX])
{
    size_t n = strcspn(p, " \t,=\"");

    memcpy(out, p, n < WORD_MAX ? n : 0);
    out[n < WORD_MAX ? n : 0] = '\0';
    return p + n;
}

/* Reads a token or a quoted string; @out is "" if it is too long. Returns the rest of the string,
 * or NULL if the closing quote is missing. */
static const char *take_value(const char *p, char out[CHALLENGE_TEXT_MAX])
{
    bool quoted = *p == '"';
    size_t n = 0;

    p += quoted;
    for (; *p != '\0' && (quoted ? *p != '"' : strchr(" \t,", *p) == NULL); p++) {
        if (quoted && *p == '\\' && p[1] != '\0')
            p++;
        if (n < CHALLENGE_TEXT_MAX)
            out[n++] = *p;
    }
    out[n < CHALLENGE_TEXT_MAX ? n : 0] = '\0';
    if (quoted && *p != '"')
        return NULL;
    return p + quoted;
}

void challenge_add(struct challenge *c, const char *header)
{
    bool bearer = false;
    const char *p = skip(header);

    while (p != NULL && *p != '\0') {
        char value[CHALLENGE_TEXT_MAX];
        char word[WORD_MAX];
        const char *rest = take_word(p, word);

        if (rest == p)
            return;
        if (*rest != '=') { /* a scheme */
            bearer = strcasecmp(word, "Bearer") == 0;
            c->bearer = c->bearer || bearer;
            c->basic = c->basic || strcasecmp(word, "Basic") == 0;
            p = skip(rest);
            continue;
        }
        p = take_value(rest + 1, value);
        if (p == NULL)
            return;
        if (bearer && strcasecmp(word, "realm") == 0)
            strcpy(c->realm, value);
        else if (bearer && strcasecmp(word, "service") == 0)
            strcpy(c->service, value);
        else if (bearer && strcasecmp(word, "scope") == 0)
            strcpy(c->scope, value);
        else if (bearer && strcasecmp(word, "error") == 0)
            c->insufficient_scope = strcmp(value, "insufficient_scope") == 0;
        p = skip(p);
    }
}
