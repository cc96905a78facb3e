# The keys and values that only stack files may have.
services:
  job:
    image: job
    cgroupns_mode: host
    credential_spec: {file: spec.json}
    command:
    deploy:
    volumes: [{type: cluster, source: csi, target: /csi, cluster: {}}]
    networks: [pool]
networks:
  pool:
    enable_ipv6: true
    labels: {a: b}
    internal: true
    ipam:
      options: {n: 1}
      config: [{subnet: 10.2.0.0/24, gateway: 10.2.0.1, ip_range: 10.2.0.0/25, aux_addresses: {a: 10.2.0.9}}]
      driver: default
