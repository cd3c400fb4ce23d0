# One node. Clients connect to localhost:9092 from the host, and to naru:19092 from other services.
# docs/operations/containers.md describes how to build the image.
name: naru

services:
  naru:
    image: ${NARU_IMAGE:-naru:0.10.0}
    read_only: true
    restart: unless-stopped
    stop_grace_period: 30s
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["data:/var/lib/kafka/data"]
    environment:
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,PLAINTEXT://naru:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,PLAINTEXT:PLAINTEXT

volumes:
  data:
