# The keys that both formats have, mostly in short form and in reverse order of the output.
version: "3.8"
x-common: &common {stop_signal: SIGINT, init: no}
configs:
  page: {file: ./page.html, template_driver: golang, labels: [a=b], name: page-1}
  inline.conf: {name: inline, content: text}
secrets:
  token: {environment: SET}
  old: {external: {name: legacy}}
  vault: {driver_opts: {ttl: 5}, driver: vault}
volumes:
  data: {labels: {b: 1, a: true}, driver_opts: {size: 1.50}, driver: local}
  shared: {external: true}
networks:
  front:
  back:
    enable_ipv6: false
    labels: [tier=back]
    attachable: on
    internal: true
    ipam:
      options: {n: 1}
      config: [{subnet: 10.1.0.0/24, gateway: 10.1.0.1, ip_range: 10.1.0.0/25, aux_addresses: {a: 10.1.0.9}}]
      driver: default
    driver: overlay
services:
  web:
    <<: *common
    working_dir: /srv
    volumes:
      - data:/data:nocopy
      - ./site:/site/:ro,z,rshared
      - ~/cache:/cache
      - {type: volume, source: shared, target: /shared, volume: {subpath: a}, consistency: cached}
      - {type: bind, source: /etc, target: /host, bind: {selinux: Z, propagation: slave, create_host_path: false}}
      - {type: tmpfs, target: /scratch, tmpfs: {size: 1k, mode: 0755}}
    userns_mode: host
    user: "${NUM}"
    ulimits: {nproc: 3, nofile: {hard: 2, soft: 1}}
    tty: ${YES}
    tmpfs: /run
    sysctls: [net.core.somaxconn=1024]
    stop_grace_period: 90s
    stdin_open: true
    shm_size: 64m
    security_opt: [no-new-privileges]
    secrets: [token, old, {mode: 0440, gid: "2", uid: "1", target: key, source: vault}]
    restart: always
    read_only: true
    pull_policy: always
    privileged: false
    ports: [80, "9-10:9-10/udp", "127.0.0.1:8080:81", {target: 82, published: "8082", mode: host, name: n, app_protocol: http}]
    platform: linux/amd64
    pid: host
    oom_score_adj: 5
    networks:
      front:
      back: {ipv6_address: "fd00::2", ipv4_address: 10.1.0.2, driver_opts: {mtu: 1400}, aliases: [w]}
    mac_address: 02:42:ac:11:00:02
    logging: {options: {max-file: 3}, driver: json-file}
    links: ["db:database"]
    labels: {version: 1.50, empty: }
    isolation: default
    ipc: private
    image: nginx:1
    healthcheck: {start_interval: 1s, start_period: 2s, retries: 3, interval: 60s, timeout: 5s, test: curl localhost}
    hostname: web
    extra_hosts: {z: 10.0.0.2, a: 10.0.0.1}
    external_links: [other]
    expose: [3000]
    env_file: web.env
    environment: [B=own, FROM_CLIENT, UNSET]
    entrypoint: sh -c 'echo "a b"'
    domainname: example.com
    dns_search: example.com
    dns: 10.0.0.53
    devices: [/dev/fuse]
    deploy:
      endpoint_mode: vip
      placement: {max_replicas_per_node: 1, preferences: [{spread: node.labels.zone}], constraints: [node.role==worker]}
      restart_policy: {window: 120s, max_attempts: 0, delay: 5s, condition: any}
      resources:
        reservations: {generic_resources: [{discrete_resource_spec: {value: 1, kind: gpu}}], memory: 8M, cpus: 0.25}
        limits: {pids: 10, memory: 1g, cpus: "0.50"}
      rollback_config: {parallelism: 0}
      update_config: {order: start-first, max_failure_ratio: 0.1, monitor: 1m, failure_action: pause, delay: 1s}
      labels: [tier=web]
      replicas: "2"
      mode: replicated
    depends_on: [db]
    container_name: web1
    configs: [page, inline.conf]
    command: [a, a]
    cgroup_parent: parent
    cap_drop: [ALL]
    cap_add: [CHOWN]
    build: {target: t, network: host, cache_from: [c], labels: [l=1], args: {A: 1}, dockerfile: D, context: web}
  db: {build: ./db, image: db, network_mode: none, healthcheck: {disable: true}, logging: {driver: local, options: {a: b}}}
