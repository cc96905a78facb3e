// SPDX-License-Identifier: Apache-2.0
// dockerode.js SOCKET PART - for test_dockerode.py.
"use strict";
const assert = require("assert/strict");
const { once } = require("events");
const readline = require("readline");
const { PassThrough } = require("stream");
const { text } = require("stream/consumers");
const Docker = require("dockerode");

assert(process.argv[2], "which socket?");
const docker = new Docker({ socketPath: process.argv[2] });
const Image = "busybox:1";

async function started(options) {
    const c = await docker.createContainer({ Image, Cmd: ["sleep", "1000"], ...options });
    await c.start();
    return c;
}

/** Standard output, standard error and exit code. */
async function exec(c, script, input = "") {
    const e = await c.exec({ Cmd: ["sh", "-c", script], AttachStdin: true, AttachStdout: true, AttachStderr: true });
    const stream = await e.start({ hijack: true, stdin: true });
    const [out, err] = [new PassThrough(), new PassThrough()];
    docker.modem.demuxStream(stream, out, err);
    if (input)
        stream.end(input);
    await once(stream, "end");
    return [await text(out.end()), await text(err.end()), (await e.inspect()).ExitCode];
}

const parts = {
    async containers() {
        await assert.rejects(docker.createContainer({ Image: "nowhere" }), { statusCode: 404 });
        const c = await started({ name: "one", Labels: { of: "test" }, ExposedPorts: { "80/tcp": {} },
                                  HostConfig: { PortBindings: { "80/tcp": [{ HostPort: "8000" }] } } });
        await assert.rejects(c.start(), { statusCode: 304 });
        await assert.rejects(c.remove(), { statusCode: 409 });
        await c.rename({ name: "two" });
        const listed = await docker.listContainers({ filters: { label: ["of=test"] } });
        assert.deepEqual(listed.map(l => [l.Id, l.Names, l.Ports[0].PublicPort]), [[c.id, ["/two"], 8000]]);
        assert.equal((await c.top()).Processes[0].at(-1), "sleep 1000");
        await c.update({ Memory: 64 << 20, MemorySwap: -1 });
        assert.equal((await c.stats({ stream: false, "one-shot": true })).memory_stats.limit, 64 << 20);
        await c.pause();
        assert.equal((await c.inspect()).State.Status, "paused");
        await c.unpause();
        await c.restart({ t: 0 });
        await c.stop({ t: 0 });
        assert.equal((await c.wait()).StatusCode, 137);
        await c.remove();
        await assert.rejects(c.inspect(), { statusCode: 404 });
    },

    async streams() {
        const out = new PassThrough();
        const [end, ran] = await docker.run(Image, ["sh", "-c", "echo said | tee /file; exit 4"], out);
        assert.deepEqual([end.StatusCode, await text(out)], [4, "said\r\n"]);
        assert.equal(String(await ran.logs({ stdout: true })), "said\r\n");
        const c = await started();
        await c.putArchive(await ran.getArchive({ path: "/file" }), { path: "/tmp" });
        assert.deepEqual(await exec(c, "cat - /tmp/file; echo no >&2; exit 2", "typed "), ["typed said\n", "no\n", 2]);
    },

    async networks() {
        const n = await docker.createNetwork({ Name: "net", IPAM: { Config: [{ Subnet: "10.70.0.0/24" }] } });
        const [a, b] = [await started({ HostConfig: { NetworkMode: "net" } }), await started()];
        await n.connect({ Container: b.id,
                          EndpointConfig: { Aliases: ["db"], IPAMConfig: { IPv4Address: "10.70.0.9" } } });
        assert.match((await exec(a, "until nslookup db; do sleep 0.1; done"))[0], /10\.70\.0\.9/);
        assert.deepEqual(Object.keys((await n.inspect()).Containers).sort(), [a.id, b.id].sort());
        await assert.rejects(n.remove(), /active endpoints/);
        await n.disconnect({ Container: b.id });
        await a.remove({ force: true });
        await n.remove();
        assert.deepEqual(await docker.listNetworks({ filters: { name: ["net"] } }), []);
    },

    async volumes() {
        await docker.createVolume({ Name: "data", Labels: { of: "test" } });
        const v = docker.getVolume("data");
        const a = await started({ HostConfig: { Binds: ["data:/a"] } });
        const b = await started({ HostConfig: { Mounts: [{ Type: "volume", Source: "data", Target: "/b" }] } });
        await exec(a, "cat >/a/file", "shared");
        assert.equal((await exec(b, "cat /b/file"))[0], "shared");
        assert.deepEqual((await docker.listVolumes({ filters: { label: ["of"] } })).Volumes, [await v.inspect()]);
        await assert.rejects(v.remove(), { statusCode: 409 });
        await Promise.all([a, b].map(c => c.remove({ force: true, v: true })));
        assert.deepEqual((await docker.pruneVolumes({ filters: { all: ["true"] } })).VolumesDeleted, ["data"]);
    },

    async events() {
        const input = await docker.getEvents({ filters: { type: ["container"], label: ["watched"] } });
        await started();
        const c = await started({ Cmd: ["false"], Labels: { watched: "" }, HostConfig: { AutoRemove: true } });
        const heard = [];
        for await (const line of readline.createInterface({ input })) {
            const e = JSON.parse(line);
            assert.equal(e.Actor.ID, c.id);
            heard.push(e.Action + (e.Actor.Attributes.exitCode ?? ""));
            if (e.Action === "destroy")
                break;
        }
        assert.deepEqual(heard, ["create", "start", "die1", "destroy"]);
    },
};

parts[process.argv[3]]().then(() => process.stdout.write("done\n", () => process.exit(0)));
