/* SPDX-License-Identifier: Apache-2.0
 * status.c - a device has these lines, of which the last exists only during a resynchronization or,
 * with "verified:", a comparison:
 *
 *   1000: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----
 *       ns:2048 nr:0 dw:0 dr:2048 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:63488
 *           [>...................] sync'ed:  6.3% (63488/65536)K */
#include "agent/storage/replication/drbd/status.h"

#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/io/file.h"

#define TEXT_MAX_BYTES  ((size_t)4 << 20)
#define REQUEST_MAX_KIB 1024 /* DRBD_MAX_BIO_SIZE */
#define LINE_BYTES      200

int drbd_status_read(struct sw_buf *text, struct sw_err *err)
{
    return sw_file_read("/proc/drbd", TEXT_MAX_BYTES, text, err) < 0 ? err->code : 0;
}

static enum replica_link link_of(const char *state)
{
    static const char *const connected[] = { "Connected",   "StartingSyncS", "StartingSyncT",
                                             "WFBitMapS",   "WFBitMapT",     "WFSyncUUID",
                                             "SyncSource",  "SyncTarget",    "PausedSyncS",
                                             "PausedSyncT", "VerifyS",       "VerifyT" };

    for (size_t i = 0; i < SW_ARRAY_LEN(connected); i++) {
        if (strcmp(state, connected[i]) == 0)
            return REPLICA_CONNECTED;
    }
    return strcmp(state, "StandAlone") == 0 ? REPLICA_STANDALONE : REPLICA_CONNECTING;
}

static bool parse_disk(const char *state, enum replica_disk *out)
{
    static const struct {
        const char *name;
        enum replica_disk disk;
    } states[] = {
        { "Diskless", REPLICA_DISK_NONE },       { "Failed", REPLICA_DISK_NONE },
        { "DUnknown", REPLICA_DISK_NONE },       { "Inconsistent", REPLICA_DISK_INCONSISTENT },
        { "Outdated", REPLICA_DISK_OUTDATED },   { "Consistent", REPLICA_DISK_CONSISTENT },
        { "UpToDate", REPLICA_DISK_UP_TO_DATE },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(states); i++) {
        if (strcmp(state, states[i].name) == 0) {
            *out = states[i].disk;
            return true;
        }
    }
    return false;
}

/* Return: false if @line is not the first one of a device. */
static bool parse_device(const char *line, struct drbd_status *out)
{
    char link[24], role[24], disk[24], peer_disk[24], io;
    uint64_t minor;

    if (sw_uint_scan(&line, 10, &minor) < 0 || minor > UINT32_MAX || *line != ':')
        return false;
    *out = (struct drbd_status){ .minor = (unsigned)minor, .exists = true };
    if (strcmp(line, ": cs:Unconfigured") == 0) /* a secondary without a disk and a connection */
        return true;
    /* The protocol's letter is a space while there is no connection. */
    if (sscanf(line, ": cs:%23s ro:%23[^/]/%*s ds:%23[^/]/%23s%*3c%c", link, role, disk, peer_disk,
               &io) != 5 ||
        (io != 'r' && io != 's') || !parse_disk(disk, &out->disk)) {
        out->changing = true;
        return true;
    }
    (void)parse_disk(peer_disk, &out->peer_disk);
    out->link = link_of(link);
    out->primary = strcmp(role, "Primary") == 0;
    out->suspended = io == 's';
    out->syncing = strncmp(link, "Sync", strlen("Sync")) == 0;
    out->verifying = strncmp(link, "Verify", strlen("Verify")) == 0;
    return true;
}

static uint64_t number_after(const char *line, const char *key)
{
    const char *at = strstr(line, key);

    return at != NULL ? SW_MIN(sw_uint_or(at + strlen(key), 0), (uint64_t)1 << 48) : 0;
}

/* From "(LEFT/TOTAL)". DRBD's own percentage counts whole units of 4 MiB, so it is 100 while up to that much is left. */
static unsigned percent_done(const char *line)
{
    const uint64_t left = number_after(line, "(");
    const uint64_t total = number_after(line, "/");

    return left < total ? (unsigned)((total - left) * 100 / total) : 0;
}

static void parse_details(const char *line, struct drbd_status *out)
{
    if (strstr(line, " ns:") != NULL) {
        out->network_kib =
            (number_after(line, " ns:") + number_after(line, " nr:")) % DRBD_COUNTER_KIB;
        out->in_flight_kib = number_after(line, " pe:") * REQUEST_MAX_KIB;
        out->written_kib = number_after(line, " dw:");
        out->read_kib = number_after(line, " dr:");
        out->uses_disk = number_after(line, " lo:") != 0;
        out->left_kib = out->marked_kib = number_after(line, " oos:");
    } else if (strstr(line, "sync'ed:") != NULL) {
        out->synced_percent = percent_done(line);
    } else if (strstr(line, "verified:") != NULL) {
        out->synced_percent = percent_done(line);
        out->left_unit_kib = strstr(line, ")M") != NULL ? 1024 : 1;
        out->left_kib = number_after(line, "(") * out->left_unit_kib;
    }
}

bool drbd_status_next(const char **text, struct drbd_status *out)
{
    bool found = false;

    while (**text != '\0') {
        const size_t n = strcspn(*text, "\n");
        char line[LINE_BYTES] = "";
        struct drbd_status next;

        memcpy(line, *text, SW_MIN(n, sizeof(line) - 1));
        if (!found)
            found = parse_device(line, out);
        else if (parse_device(line, &next))
            break;
        else
            parse_details(line, out);
        *text += n + ((*text)[n] == '\n');
    }
    return found;
}

struct drbd_status drbd_status_find(const char *text, unsigned minor)
{
    struct drbd_status s;

    while (drbd_status_next(&text, &s)) {
        if (s.minor == minor)
            return s;
    }
    return (struct drbd_status){ 0 };
}
