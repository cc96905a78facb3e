/* SPDX-License-Identifier: Apache-2.0
 * fake_folder.h - an in-memory model of a client's directory, with random modifications. */
#ifndef SWARM_TESTS_UNIT_AGENT_BUILD_BUILDKIT_FAKE_FOLDER_H
#define SWARM_TESTS_UNIT_AGENT_BUILD_BUILDKIT_FAKE_FOLDER_H

#include "common/grpc/packet.h"

#define FAKE_FILES 200

struct fake_file {
    char path[80];
    char link[80];
    mode_t mode;
    size_t size;
    unsigned version; /* determines the content */
    int64_t mtime_ns;
};

struct fake_folder {
    struct fake_file v[FAKE_FILES]; /* in file list order */
    size_t n;
    unsigned version;
    unsigned random;
};

unsigned fake_random(struct fake_folder *f, unsigned below);
/** fake_add() - add an entry, replacing any tree at @path.
 * Return: the entry, valid until the next add. */
struct fake_file *fake_add(struct fake_folder *f, const char *path, mode_t mode, size_t size);
void fake_remove(struct fake_folder *f, const char *path);
/** fake_change() - apply a few random changes. */
void fake_change(struct fake_folder *f);

void fake_stat(const struct fake_folder *f, size_t i, struct packet_stat *out);
/** fake_bytes() - the content of file @i; release it with free(). */
char *fake_bytes(const struct fake_folder *f, size_t i);
/** fake_check() - fail the test unless @dir matches the model in content, modes, times and
 * links. */
void fake_check(const struct fake_folder *f, const char *dir);

#endif
