/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/redact.h"

#include <errno.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/doctor/judge.h"
#include "common/base/macro.h"

#define REMOVED   "***"
#define SPACES    " \t\r\n"
#define ERRNO_MAX 133 /* EHWPOISON of Linux; macOS has fewer */
#define DIGITS    "0123456789"
#define HEX       DIGITS "abcdef"
#define OPENING   "(\"'"
#define CLOSING   ")\"'.,:;?"

#define DENIED_MIN       4 /* bytes; shorter words occur in too many messages */
#define SMALL_NUMBER_MAX 5 /* digits, as of a port */

extern const char redact_words[]; /* from list-words; lower case, separated by spaces */

/* From the messages of systemd, libcurl and assert(3). */
static const char foreign_words[] =
    "systemd swarmd.service main deactivated successfully consumed counter scheduled dumped "
    "code=killed code=dumped code=exited 1/failure 6/abrt 7/bus 9/kill 11/segv oom killer "
    "couldn't resolve ssl issuer assertion kib mib gib";

/* After one of these, the text behind the next colon is the output of a user's program. */
static const char *const output_markers[] = { "probe exited with",  "last output",
                                              "failed with status", "ended with status",
                                              "ended with signal",  "did not finish within" };

static const char *const id_keys[] = { "container=", "image=",   "network=", "node=",
                                       "raft=",      "service=", "task=" };

struct redactor { /* objects that are used as sets */
    json_t *words, *allowed, *denied;
};

static bool has(const json_t *set, const char *word)
{
    return json_object_get(set, word) != NULL;
}

static void add_words(json_t *set, const char *text, const char *separators, size_t min_len)
{
    while (*text != '\0') {
        size_t len = strcspn(text, separators);
        SW_CLEANUP(sw_free_ptr) char *word = cli_strndup(text, len);

        if (len >= min_len)
            (void)json_object_set_new_nocheck(set, word, json_true());
        text += len + strspn(text + len, separators);
    }
}

struct redactor *redactor_new(void)
{
    struct redactor *r = cli_alloc(sizeof(*r));

    *r = (struct redactor){ json_object(), json_object(), json_object() };
    add_words(r->words, redact_words, " ", 1);
    add_words(r->words, foreign_words, " ", 1);
    for (int e = 1; e <= ERRNO_MAX; e++) {
        SW_CLEANUP(sw_free_ptr) char *text = text_lower(strerror(e));

        add_words(r->words, text, " ", 1);
    }
    return r;
}

void redactor_free(struct redactor *r)
{
    if (r == NULL)
        return;
    json_decref(r->words);
    json_decref(r->allowed);
    json_decref(r->denied);
    sw_free(r);
}

void redactor_allow(struct redactor *r, const char *name)
{
    add_words(r->allowed, name, "", 1);
    add_words(r->allowed, name, "@", 1); /* an image, with and without its digest */
}

void redactor_deny(struct redactor *r, const char *value)
{
    add_words(r->denied, value, SPACES "=,;()\"'", DENIED_MIN);
    add_words(r->denied, value, SPACES "=,;()\"':@/", DENIED_MIN);
}

/* ---- words ----------------------------------------------------------------------------------- */

static bool consists_of(const char *word, const char *set)
{
    return word[strspn(word, set)] == '\0';
}

/* Also "1.5s", "80%" and "7946/tcp". */
static bool is_number(const char *word, size_t max_len)
{
    static const char *const units[] = { "", "%", "ms", "s", "m", "h", "/tcp", "/udp" };
    size_t len = strspn(word, DIGITS ".-");

    for (size_t i = 0; i < SW_ARRAY_LEN(units) && len > 0 && len <= max_len; i++)
        if (strcmp(word + len, units[i]) == 0)
            return true;
    return false;
}

static bool is_time(const char *word)
{
    return strlen(word) >= 20 && word[4] == '-' && word[10] == 'T' && word[13] == ':' &&
           consists_of(word, DIGITS "-+:.TZ");
}

/* Also with a port or a prefix length. */
static bool is_address(const char *word)
{
    const char *start = word + (*word == '[');
    size_t len = strcspn(start, strchr(word, '.') != NULL ? "]/:" : "]/");
    SW_CLEANUP(sw_free_ptr) char *ip = cli_strndup(start, len);

    return text_is_ip(ip) && strlen(start + len) <= strlen("]:65535") &&
           consists_of(start + len, DIGITS "]/:");
}

static bool is_id(const char *key, const char *word)
{
    if (strcmp(key, "hostname=") == 0) /* a report without the leader has no list of nodes */
        return is_word(word);
    for (size_t i = 0; i < SW_ARRAY_LEN(id_keys); i++)
        if (strcmp(key, id_keys[i]) == 0)
            return consists_of(text_prefix(word, "sha256:") ? word + 7 : word, HEX) ||
                   (strlen(word) == 25 && consists_of(word, HEX "ghijklmnopqrstuvwxyz"));
    return false;
}

/* The journal's "program[PID]". */
static bool is_process(const char *word)
{
    return (text_prefix(word, "swarmd[") || text_prefix(word, "systemd[")) &&
           consists_of(word + strcspn(word, "["), DIGITS "[]");
}

/* @key: the log key that precedes @word, or "" */
static bool is_harmless(const struct redactor *r, const char *key, const char *word)
{
    SW_CLEANUP(sw_free_ptr) char *lower = text_lower(word);

    return !has(r->denied, word) &&
           (has(r->words, lower) || is_number(word, *key != '\0' ? 20 : SMALL_NUMBER_MAX) ||
            is_time(word) || is_address(word) || is_id(key, word) || is_process(word));
}

/* ---- text ------------------------------------------------------------------------------------ */

static size_t key_length(const struct redactor *r, const char *token)
{
    const char *equals = strchr(token, '=');
    size_t len = equals != NULL ? (size_t)(equals - token) + 1 : 0;
    SW_CLEANUP(sw_free_ptr) char *key = cli_strndup(token, len);

    return has(r->words, key) ? len : 0;
}

/* A token is [KEY=][OPENING...]WORD[CLOSING...]. It is not split further, so that no part of a
 * password or URL is taken for a word. @quote: the quotation mark that is open, or 0 */
static void append_token(const struct redactor *r, const char *token, char *quote,
                         struct sw_buf *out)
{
    size_t key_len = *quote == 0 ? key_length(r, token) : 0;
    size_t start = key_len + strspn(token + key_len, OPENING), end = strlen(token);
    SW_CLEANUP(sw_free_ptr) char *key = cli_strndup(token, key_len);
    SW_CLEANUP(sw_free_ptr) char *word = NULL;
    bool keep;

    while (end > start && strchr(CLOSING, token[end - 1]) != NULL)
        end--;
    word = cli_strndup(token + start, end - start);
    /* After a key, quotation marks enclose a message of ours. */
    if (*quote == 0 && key_len == 0 && strcspn(token, "\"'") < start)
        *quote = token[strcspn(token, "\"'")];
    keep = has(r->allowed, word) || (*quote == 0 && (*word == '\0' || is_harmless(r, key, word)));
    if (keep || start > 0 || !text_suffix(sw_buf_str(out), REMOVED))
        sw_buf_printf(out, "%s%.*s%s", out->len > 0 ? " " : "", (int)start, token,
                      keep ? word : REMOVED);
    sw_buf_puts(out, token + end);
    if (strchr(token + end, *quote) != NULL)
        *quote = 0;
}

/* Return: where the output of a user's program begins in @text, or else its end. */
static const char *find_output(const char *text)
{
    const char *first = text + strlen(text);

    for (size_t i = 0; i < SW_ARRAY_LEN(output_markers); i++) {
        const char *marker = strstr(text, output_markers[i]);
        const char *colon = marker != NULL ? strstr(marker, ": ") : NULL;

        if (colon != NULL && colon < first)
            first = colon + 1;
    }
    return first;
}

char *redact(const struct redactor *r, const char *text)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    const char *end = find_output(text);
    char quote = 0;

    for (text += strspn(text, SPACES); text < end; text += strspn(text, SPACES)) {
        SW_CLEANUP(sw_free_ptr) char *token = cli_strndup(text, strcspn(text, SPACES));

        append_token(r, token, &quote, &out);
        text += strlen(token);
    }
    if (*end != '\0')
        sw_buf_puts(&out, " " REMOVED);
    return cli_take(&out);
}
