"""Writes and reads numbers with librdkafka. See ../driver.ts."""
import os
import sys
from threading import Thread

from confluent_kafka import Consumer, Producer, libversion

servers, name, of_producer, of_consumer = sys.argv[1:]


def say(line):
    # The lines of print() from several threads would be mixed.
    os.write(1, f"{line}\n".encode())


def report(word, error, message):
    say(f"error {error}" if error else f"{word} {message.value().decode()}")


def settings(lines):
    return {"bootstrap.servers": servers, **dict(line.split("=") for line in lines.split())}


def deliver():
    while True:
        producer.poll(1)


def consume():
    consumer = Consumer({**settings(of_consumer), "group.id": name, "auto.offset.reset": "earliest"})
    consumer.subscribe([name])
    while True:
        message = consumer.poll()
        report("read", message.error(), message)


say(f"version {libversion()[0]}")
producer = Producer({**settings(of_producer), "on_delivery": lambda *result: report("acknowledged", *result)})
Thread(target=deliver, daemon=True).start()
for words in map(str.split, sys.stdin):
    if words[0] == "join":
        Thread(target=consume, daemon=True).start()
    else:
        producer.produce(name, words[2], partition=int(words[1]))
os._exit(0)
