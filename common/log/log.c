/* SPDX-License-Identifier: Apache-2.0 */
#include "common/log/log.h"

#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/macro.h"
#include "common/base/time.h"

const char *const sw_log_levels[] = { "debug", "info", "warn", "error", NULL };
static const char *program = "swarm";
static enum sw_log_level threshold = SW_LOG_INFO;
static bool journal;

/* $JOURNAL_STREAM holds the device and inode of the journal's stream. Source: systemd.exec(5). */
static bool is_journal(int fd)
{
    const char *stream = getenv("JOURNAL_STREAM");
    unsigned long long dev;
    unsigned long long ino;
    struct stat st;

    return stream != NULL && sscanf(stream, "%llu:%llu", &dev, &ino) == 2 && fstat(fd, &st) == 0 &&
           st.st_dev == (dev_t)dev && st.st_ino == ino;
}

void sw_log_init(const char *name, enum sw_log_level level)
{
    program = name;
    threshold = level;
    journal = is_journal(STDERR_FILENO);
}

enum sw_log_level sw_log_threshold(void)
{
    return threshold;
}

/* A peer's text must not be able to forge a log line or drive a terminal. */
static void scrub(char *line, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if ((unsigned char)line[i] < 0x20 || line[i] == 0x7f)
            line[i] = '?';
    }
}

/* Writes the start of a line. The journal records the time itself and takes the priority from the
 * prefix of sd-daemon(3). Return: the length. */
static int head(enum sw_log_level level, char *out, size_t room)
{
    static const char priorities[] = { '7', '6', '4', '3' };
    char when[SW_RFC3339_MAX];

    if (journal)
        return snprintf(out, room, "<%c>%s: ", priorities[level], program);
    sw_rfc3339(sw_now_ns() / SW_NS_PER_MS * SW_NS_PER_MS, when);
    return snprintf(out, room, "%s %-5s %s: ", when, sw_log_levels[level], program);
}

void sw_log(enum sw_log_level level, const char *fmt, ...)
{
    char line[2048];
    int saved = errno;
    size_t len;
    va_list ap;
    int n;

    if (level < threshold)
        return;
    n = head(level, line, sizeof(line));
    len = n > 0 ? (size_t)n : 0;
    va_start(ap, fmt);
    n = vsnprintf(line + len, sizeof(line) - len - 1, fmt, ap);
    va_end(ap);
    if (n > 0)
        len += SW_MIN((size_t)n, sizeof(line) - len - 2);
    scrub(line, len);
    line[len++] = '\n';
    if (write(STDERR_FILENO, line, len) < 0)
        (void)0; /* nowhere left to say so */
    errno = saved;
}
