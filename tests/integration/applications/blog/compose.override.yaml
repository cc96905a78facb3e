# For development.
services:
  nginx:
    ports:
      - "8001:80"
  db:
    volumes:
      - /docker-entrypoint-initdb.d # without the dump
    healthcheck:
      retries: 60
