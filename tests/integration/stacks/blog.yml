# A content management system and its database, each with a named volume, on port 8080.
services:
  web:
    image: cms:1
    environment: [RELEASE]
    ports: ["8080:80"]
    volumes: [html:/var/www/html]
  db:
    image: sql:1
    environment: [RELEASE]
    volumes: [data:/var/lib/sql/data]
volumes:
  html:
  data:
