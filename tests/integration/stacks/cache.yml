# A database with a cache. The cache saves its keys in its image's VOLUME, and the file says nothing about that.
services:
  db:
    image: sql:1
    environment: [RELEASE]
    volumes: [data:/var/lib/sql/data]
  cache:
    image: cache:1
    environment: [RELEASE]
volumes:
  data:
