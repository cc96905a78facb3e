/* SPDX-License-Identifier: Apache-2.0
 * fake_folder.h - a folder as a client has it, in memory only, that changes at random. */
#ifndef SWARM_TESTS_UNIT_AGENT_BUILDKIT_FAKE_FOLDER_H
#define SWARM_TESTS_UNIT_AGENT_BUILDKIT_FAKE_FOLDER_H

#include "common/grpc/packet.h"

#define FAKE_FILES 200

struct fake_file {
    char path[80];
    char link[80];
    mode_t mode;
    size_t size;
    unsigned version; /* of its bytes */
    int64_t mtime_ns;
};

struct fake_folder {
    struct fake_file v[FAKE_FILES]; /* in the order of the list */
    size_t n;
    unsigned version;
    unsigned random;
};

unsigned fake_random(struct fake_folder *f, unsigned below);
/** fake_add() - or replace, with all that is in it. Return: for changes until the next add. */
struct fake_file *fake_add(struct fake_folder *f, const char *path, mode_t mode, size_t size);
void fake_remove(struct fake_folder *f, const char *path);
/** fake_change() - a few things somewhere. */
void fake_change(struct fake_folder *f);

void fake_stat(const struct fake_folder *f, size_t i, struct packet_stat *out);
/** fake_bytes() - of a file; free(). */
char *fake_bytes(const struct fake_folder *f, size_t i);
/** fake_check() - the folder @dir is the same in all that images keep, else the test fails. */
void fake_check(const struct fake_folder *f, const char *dir);

#endif
