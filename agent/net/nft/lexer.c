/* SPDX-License-Identifier: Apache-2.0
 * lexer.c - splits a line into words, quoted strings and operators.
 *
 * Addresses, prefixes and ranges are single words. The "." of a concatenation and the ":" of a map
 * therefore need spaces around them. */
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/nft/parser.h"

bool nft_failed(const struct nft_parser *p)
{
    return p->error[0] != '\0';
}

void nft_fail(struct nft_parser *p, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    if (!nft_failed(p))
        (void)vsnprintf(p->error, sizeof(p->error), fmt, args);
    va_end(args);
    p->token = (struct nft_token){ "", 0 };
}

void nft_expected(struct nft_parser *p, const char *what)
{
    nft_fail(p, "expected %s, found '%.*s'", what, (int)SW_MIN(p->token.len, 40u), p->token.at);
}

static bool is_word_char(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '.' || c == ':' || c == '/' || c == '-';
}

static size_t token_len(const char *at)
{
    size_t len = 0;

    if (*at == '\0' || *at == '\n')
        return 0;
    if (*at == '"') {
        len = 1 + strcspn(at + 1, "\"\n");
        return at[len] == '"' ? len + 1 : 1;
    }
    while (is_word_char(at[len]))
        len++;
    if (len == 0)
        len = strspn(at, "!=<>");
    return SW_MAX(len, 1u);
}

void nft_advance(struct nft_parser *p)
{
    const char *at = nft_failed(p) ? "" : p->token.at + p->token.len;

    while (*at == ' ' || *at == '\t')
        at++;
    p->token = (struct nft_token){ at, token_len(at) };
}

bool nft_accept(struct nft_parser *p, const char *phrase)
{
    const struct nft_token start = p->token;

    while (p->token.at[0] == phrase[0] && strncmp(phrase, p->token.at, p->token.len) == 0) {
        phrase += p->token.len;
        nft_advance(p);
        if (*phrase == '\0')
            return true;
        if (*phrase++ != ' ')
            break;
    }
    p->token = start;
    return false;
}

void nft_expect(struct nft_parser *p, const char *phrase)
{
    if (!nft_accept(p, phrase))
        nft_expected(p, phrase);
}

bool nft_accept_symbol(struct nft_parser *p, const struct nft_symbol *symbols, uint32_t *value)
{
    for (; symbols->name != NULL; symbols++) {
        if (nft_accept(p, symbols->name)) {
            *value = symbols->value;
            return true;
        }
    }
    return false;
}

uint32_t nft_parse_symbol(struct nft_parser *p, const struct nft_symbol *symbols, const char *what)
{
    uint32_t value = 0;

    if (!nft_accept_symbol(p, symbols, &value))
        nft_expected(p, what);
    return value;
}

static struct nft_word take_token(struct nft_parser *p, size_t quotes)
{
    struct nft_word word = { "" };

    if (p->token.len <= 2 * quotes || p->token.len >= sizeof(word.s))
        nft_expected(p, "a word");
    else
        memcpy(word.s, p->token.at + quotes, p->token.len - 2 * quotes);
    nft_advance(p);
    return word;
}

struct nft_word nft_parse_word(struct nft_parser *p)
{
    return take_token(p, 0);
}

struct nft_word nft_parse_name(struct nft_parser *p)
{
    if (!isalpha((unsigned char)p->token.at[0]))
        nft_expected(p, "a name");
    return take_token(p, 0);
}

struct nft_word nft_parse_string(struct nft_parser *p)
{
    if (p->token.at[0] != '"' || p->token.len <= 2)
        nft_expected(p, "a quoted string");
    return take_token(p, 1);
}

bool nft_integer(const char *text, uint8_t *out, size_t len)
{
    static const char digits[] = "0123456789abcdef";
    unsigned base = 10;

    memset(out, 0, len);
    if (text[0] == '0' && text[1] != '\0') {
        if (text[1] != 'x')
            return false; /* nft would read it as octal */
        base = 16;
        text += 2;
    }
    do {
        const char *digit = memchr(digits, *text, base);
        unsigned carry;

        if (digit == NULL)
            return false;
        carry = (unsigned)(digit - digits);
        for (size_t i = len; i-- > 0; carry >>= 8) {
            carry += out[i] * base;
            out[i] = (uint8_t)carry;
        }
        if (carry != 0)
            return false;
    } while (*++text != '\0');
    return true;
}

static uint32_t number_of(struct nft_parser *p, const char *text, uint32_t max)
{
    uint32_t number;

    if (nft_integer(text, (uint8_t *)&number, sizeof(number)) && ntohl(number) <= max)
        return ntohl(number);
    nft_fail(p, "'%s' is not a number from 0 to %u", text, max);
    return 0;
}

uint32_t nft_parse_number(struct nft_parser *p, uint32_t max)
{
    return number_of(p, nft_parse_word(p).s, max);
}

uint32_t nft_parse_quantity(struct nft_parser *p, const struct nft_symbol *units, uint32_t *unit)
{
    uint32_t number;

    p->token.len = strspn(p->token.at, "0123456789");
    number = nft_parse_number(p, UINT32_MAX);
    *unit = nft_parse_symbol(p, units, "a unit");
    return number;
}
