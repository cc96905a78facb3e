# The keys that only compose files may have.
name: demo
networks:
  front: {enable_ipv4: true}
services:
  debug: {image: debug, profiles: [debug]}
  tool:
    pre_stop: [{command: stop}]
    post_start: [{environment: [A=1], working_dir: /, privileged: true, user: root, command: start}]
    volumes: [{type: volume, source: data, target: /d, volume: {labels: [a=b]}},
              {type: bind, source: /a, target: /a, bind: {recursive: disabled}}]
    volumes_from: [web]
    volume_driver: local
    uts: host
    use_api_socket: true
    storage_opt: {size: 1G}
    scale: 0
    runtime: runc
    pids_limit: 9
    oom_kill_disable: true
    networks: {front: {priority: 1, mac_address: "02:00:00:00:00:01", link_local_ips: [169.254.0.2], interface_name: e, gw_priority: 2}}
    mem_swappiness: 10
    memswap_limit: -1
    mem_reservation: 8m
    mem_limit: 16m
    label_file: tool.labels
    gpus: all
    group_add: [10]
    env_file: [{path: raw.env, format: raw}, {path: nosuch, required: false}]
    dns_opt: [ndots:1]
    device_cgroup_rules: ["c 1:3 mr"]
    deploy: {resources: {reservations: {devices: [{options: {a: b}, device_ids: ["0"], driver: d, capabilities: [gpu]}]}}}
    depends_on: {db: {condition: service_healthy, restart: true, required: false}}
    cpu_shares: 2
    cpuset: "0"
    cpus: 1.5
    cpu_rt_runtime: 1
    cpu_rt_period: 2
    cpu_quota: 3
    cpu_period: 4
    cpu_percent: 5
    cpu_count: 6
    cgroup: private
    blkio_config: {device_read_bps: [{rate: 1k, path: /dev/a}], weight_device: [{path: /dev/a, weight: 1}], weight: 10}
    develop: {watch: [{initial_sync: true, ignore: [a], include: [b], target: /t, action: sync, path: src}]}
    build: {privileged: true, platforms: [linux/amd64], tags: [t], shm_size: 1k, secrets: [token], extra_hosts: ["h:10.0.0.1"],
            pull: true, additional_contexts: {c: ../c}, no_cache_filter: [s], no_cache: true, cache_to: [c], ssh: [default, k=key],
            sbom: true, provenance: false, entitlements: [network.host], dockerfile_inline: FROM scratch}
    attach: false
    annotations: [a=b]
